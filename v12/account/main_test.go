package main

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/apiservice/accounts"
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

// TestRotate checks that no order of commands takes away a secret that the operator has not given up.
func TestRotate(t *testing.T) {
	file := filepath.Join(t.TempDir(), "accounts.json")
	do := func(args ...string) accounts.Account {
		require.NoError(t, run(file, args))
		list, err := accounts.Read(file)
		require.NoError(t, err)
		return list[0]
	}
	first := do("set", "alice", "photos")
	require.ErrorContains(t, run(file, []string{"revoke", "alice"}), "only one secret")
	both := do("rotate", "alice")
	require.Equal(t, first.Secret, both.OldSecret)
	require.NotEqual(t, first.Secret, both.Secret)
	require.ErrorContains(t, run(file, []string{"rotate", "alice"}), "revoke the older one")
	require.Equal(t, first.Secret, do("set", "alice", "photos:admin", "backup").OldSecret)
	want := accounts.Account{Key: "alice", Secret: both.Secret, Write: []string{"backup"}, Admin: []string{"photos"}}
	require.Equal(t, want, do("revoke", "alice"))
}
