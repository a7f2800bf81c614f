package main

import (
	"os"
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

// TestOnlySavedSecretsArePrinted checks that each new secret is printed once, and none if the file
// cannot be written.
func TestOnlySavedSecretsArePrinted(t *testing.T) {
	unwritable := filepath.Join(t.TempDir(), "missing", "accounts.json")
	output, err := runAndCapture(t, unwritable, "set", "alice", "photos")
	require.ErrorIs(t, err, os.ErrNotExist)
	require.Empty(t, output, "a secret was printed, but not saved")

	file := filepath.Join(t.TempDir(), "accounts.json")
	for _, args := range [][]string{{"set", "alice", "photos"}, {"rotate", "alice"}} {
		output, err := runAndCapture(t, file, args...)
		require.NoError(t, err)

		list, err := accounts.Read(file)
		require.NoError(t, err)
		require.Equal(t, "secret: "+list[0].Secret+"\n", output)
	}

	output, err = runAndCapture(t, file, "set", "alice", "backup")
	require.NoError(t, err)
	require.Empty(t, output, "a secret was printed, although only the rights have changed")
}

// runAndCapture calls run, and returns what it has printed together with its error.
func runAndCapture(t *testing.T, file string, args ...string) (string, error) {
	capture, err := os.Create(filepath.Join(t.TempDir(), "stdout"))
	require.NoError(t, err)

	stdout := os.Stdout
	os.Stdout = capture
	runErr := run(file, args)
	os.Stdout = stdout
	require.NoError(t, capture.Close())

	output, err := os.ReadFile(capture.Name())
	require.NoError(t, err)
	return string(output), runErr
}
