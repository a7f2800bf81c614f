package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tools/cluster"
)

// TestKeys checks that each directory keeps a sealing key of its own, and that no setting is ignored.
func TestKeys(t *testing.T) {
	for _, name := range []string{"ACCOUNTS_KEY", "S3_ROOT_KEY", "S3_ROOT_SECRET", "S3_ACCOUNTS"} {
		t.Setenv(name, "")
	}
	cfg := cluster.Config{Chapter: "../../v12"}
	keyOf := func(dir string) string {
		cfg.Dir = dir
		require.NoError(t, setKeys(&cfg))
		return cfg.AccountsKey
	}

	dir := t.TempDir()
	own := keyOf(dir)
	require.NotEqual(t, own, keyOf(t.TempDir()))
	t.Setenv("ACCOUNTS_KEY", "given")
	require.Equal(t, "given", keyOf(dir))
	t.Setenv("ACCOUNTS_KEY", "")
	require.Equal(t, own, keyOf(dir))

	t.Setenv("S3_ROOT_SECRET", "her-secret")
	require.ErrorContains(t, setKeys(&cfg), "set both")
	t.Setenv("S3_ROOT_KEY", "alice")
	require.NoError(t, setKeys(&cfg))
	require.Equal(t, "alice:her-secret", cfg.RootKey+":"+cfg.RootSecret)

	t.Setenv("S3_ACCOUNTS", "accounts.json")
	require.ErrorContains(t, setKeys(&cfg), "S3_ACCOUNTS is not supported")
}

// TestChapterWithoutAccounts checks that chapter 10 gets the root key, but no sealing key.
func TestChapterWithoutAccounts(t *testing.T) {
	t.Setenv("S3_ROOT_KEY", "alice")
	t.Setenv("S3_ROOT_SECRET", "her-secret")

	cfg := cluster.Config{Chapter: "../../v10", Dir: t.TempDir()}
	require.NoError(t, setKeys(&cfg))
	require.Equal(t, "alice", cfg.RootKey)
	require.Empty(t, cfg.AccountsKey)
}

// TestChapterWithoutS3 checks that a chapter does not ignore a key, and so seem to be protected by it.
func TestChapterWithoutS3(t *testing.T) {
	for _, name := range []string{"S3_ROOT_KEY", "S3_ROOT_SECRET", "S3_BUCKETS"} {
		t.Run(name, func(t *testing.T) {
			t.Setenv(name, "photos")
			require.ErrorContains(t, setKeys(&cluster.Config{Chapter: "../../v9"}), "S3 begins in chapter 10")
		})
	}
}
