package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestDebugPorts reserves more ports than one block has.
// It must not return an address that is in use already.
func TestDebugPorts(t *testing.T) {
	const n = 30
	var used []string
	for range 3 {
		d, err := reserveDebug(n, used)
		require.NoError(t, err)
		require.Len(t, d.addresses, n)
		for _, address := range d.addresses {
			require.NotContains(t, used, address)
		}

		if used == nil {
			require.NoError(t, d.release()) // they are free again, but still in used
		} else {
			defer func() { require.NoError(t, d.release()) }()
		}
		used = append(used, d.addresses...)
	}
}
