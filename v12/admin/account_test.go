package main

import (
	"errors"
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

// TestSecretIsPrintedOnce checks that a list has no secrets, and that a secret is printed only if it was saved.
func TestSecretIsPrintedOnce(t *testing.T) {
	file := filepath.Join(t.TempDir(), "accounts.json")
	out, err := execute("account", "-f", file, "set", "alice", "photos")
	require.NoError(t, err)
	list, err := accounts.Read(file)
	require.NoError(t, err)
	require.Equal(t, "secret: "+list[0].Secret+"\n", out)
	for _, args := range [][]string{{}, {"--json"}, {"--json", "set", "alice", "backup"}} {
		out, _ = execute(append([]string{"account", "-f", file}, args...)...)
		require.Contains(t, out, "alice")
		require.NotContains(t, out, list[0].Secret)
	}
	out, err = execute("account", "-f", file+".missing/file", "set", "alice", "photos")
	require.Error(t, err)
	require.NotContains(t, out, "secret:")
}

func run(file string, args []string) error {
	if out, err := execute(append([]string{"account", "-f", file}, args...)...); err != nil {
		return errors.New(out)
	}
	return nil
}
