package accounts

import (
	"encoding/json"
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/common/embedded/elastic"
	"gostore/common/metrics"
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

	return NewVault(metadata, Config{Keys: Keys{{0x5e}}, Root: Account{Key: "root"}})
}

// TestLifeOfAccount checks that each command takes away the secrets and rights that it should, and
// no others.
func TestLifeOfAccount(t *testing.T) {
	ctx := t.Context()
	vault := newTestVault(t)
	set := func(account Account) string {
		secret, _, err := vault.Set(ctx, account)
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

	_, _, err = vault.Set(ctx, Account{Key: "root"})
	require.Error(t, err)
	require.Error(t, vault.Revoke(ctx, "bob"))
	require.Error(t, vault.Remove(ctx, "alice"))
	_, err = vault.Reset(ctx)
	require.Error(t, err)
	requireStored(bob)
}

// TestResetKeepsCopies resets twice, each time with a wrong key. The first copy must still open.
func TestResetKeepsCopies(t *testing.T) {
	ctx := t.Context()
	vault := newTestVault(t)
	bob := Account{Key: "bob", Secret: "of bob"}
	_, _, err := vault.Set(ctx, bob)
	require.NoError(t, err)

	resetWith := func(key byte) string {
		copyID, err := NewVault(vault.metadata, Config{Keys: Keys{{key}}}).Reset(ctx)
		require.NoError(t, err)
		return copyID
	}
	first := resetWith(0x5f)
	resetWith(0x60)

	var source json.RawMessage
	require.NoError(t, vault.metadata.Document(first).Load(ctx, &source))
	kept, err := vault.keys.open(source)
	require.NoError(t, err)
	require.Equal(t, []Account{bob}, kept)
}

// TestResetSparesLaterFormat checks that a program which is merely too old leaves the accounts alone.
func TestResetSparesLaterFormat(t *testing.T) {
	ctx := t.Context()
	vault := newTestVault(t)
	doc := vault.metadata.Document(DocumentID)
	aead, err := newCipher(vault.keys[0])
	require.NoError(t, err)
	later := document{Sealed: aead.Seal(nil, nil, []byte(`[{"key":"bob","until":1}]`), nil)}
	require.NoError(t, doc.Overwrite(ctx, later))

	_, err = vault.Reset(ctx)
	require.ErrorContains(t, err, "upgrade this machine")

	var stored document
	require.NoError(t, doc.Load(ctx, &stored))
	require.Equal(t, later, stored)
}
