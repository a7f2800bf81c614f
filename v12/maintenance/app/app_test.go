package app

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTablesFitIntoMemory(t *testing.T) {
	const (
		limit      = 1 << 30
		references = 10_000_000 * 40 // bytes
	)

	share := int64(limit / memoryShares)
	require.Less(t, 4*share+references/16, int64(limit), "four walks and a scan do not fit")

	// A full table frees an eighth, in whole partitions.
	firstRange := share*7/8 - references/256
	require.Greater(t, firstRange+share, int64(references), "ten million blobs need a third range")
}
