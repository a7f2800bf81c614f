package accounts

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/common/metrics"
	"gostore/tools/stack/elastic"
)

// newTestVault returns a Vault whose index runs in this process.
func newTestVault(t *testing.T) *Vault {
	index, err := elastic.Listen("127.0.0.1:0", t.TempDir())
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, index.Close()) })

	config := es.Config{URL: index.URL(), Index: "metadata"}
	metadata, err := es.New(config, metrics.New(), slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	t.Cleanup(metadata.Close)

	key, err := parseKey(strings.Repeat("5e", keySize))
	require.NoError(t, err)
	return NewVault(metadata, Config{Keys: Keys{key}, Root: Account{Key: "root"}})
}

// TestLifeOfAccount checks that each command takes away the secrets and rights that it should, and
// no others.
func TestLifeOfAccount(t *testing.T) {
	ctx := t.Context()
	vault := newTestVault(t)
	set := func(account Account) string {
		secret, err := vault.Set(ctx, account)
		require.NoError(t, err)
		return secret
	}
	requireStored := func(want ...Account) {
		t.Helper()
		got, err := vault.Load(ctx)
		require.NoError(t, err)
		require.Equal(t, want, got)
	}

	first := set(Account{Key: "alice", Admin: []string{All}})
	bob := Account{Key: "bob", Secret: "of bob"}
	require.Empty(t, set(bob))

	second, err := vault.Rotate(ctx, "alice")
	require.NoError(t, err)
	_, err = vault.Rotate(ctx, "alice")
	require.Error(t, err, "a secret that is in use is dropped")

	set(Account{Key: "alice"})
	requireStored(Account{Key: "alice", Secret: second, OldSecret: first}, bob)

	require.NoError(t, vault.Revoke(ctx, "alice"))
	requireStored(Account{Key: "alice", Secret: second}, bob)

	_, err = vault.Rotate(ctx, "bob")
	require.NoError(t, err)
	set(bob)
	require.NoError(t, vault.Remove(ctx, "alice"))
	requireStored(bob)

	_, err = vault.Set(ctx, Account{Key: "root"})
	require.Error(t, err)
	require.Error(t, vault.Revoke(ctx, "bob"))
	require.Error(t, vault.Remove(ctx, "alice"))
	require.Error(t, vault.Reset(ctx))
	requireStored(bob)
}
