//go:build docker

package docker

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyLocalDaemonPublishesOnLoopback(t *testing.T) {
	for _, local := range []string{"127.0.0.1", "::1"} {
		require.Equal(t, local, publishOn(local).String())
	}
	for _, remote := range []string{"docker", "192.0.2.1"} {
		require.Zero(t, publishOn(remote))
	}
}
