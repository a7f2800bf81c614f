package main

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter11/apiservice/accounts"
)

// TestTypos checks that a mistyped command fails. Otherwise the operator would believe that a key is revoked.
func TestTypos(t *testing.T) {
	file := filepath.Join(t.TempDir(), "accounts.json")
	require.NoError(t, run(file, []string{"set", "alice", "photos"}))
	require.ErrorContains(t, run(file, []string{"remove", "alcie"}), "no account")
	require.Error(t, run(file, []string{"set", "alice", "photos:raed"}))
	require.NoError(t, run(file, []string{"remove", "alice"}))
	left, err := accounts.Read(file)
	require.NoError(t, err)
	require.Empty(t, left)
}
