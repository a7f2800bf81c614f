package journal

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tests/s3"
	"gostore/tests/suite"
	"gostore/tools/cluster"
)

const (
	undoneWarning = "revocations may be undone"
	unknownKey    = "403 InvalidAccessKeyId"
)

// accountsAreRecovered loses the index just after an account was removed. The others must come back,
// without their key, and that one must not.
func accountsAreRecovered(t *testing.T, s *suite.Store) {
	j := journaled{s.Maintained(t), t}
	removed := j.newAccount("removed")
	kept := j.newAccount("kept")
	j.sync()
	j.requireSealed(kept.Secret)

	s3.RunAccount(t, j.Store, "remove", removed.Key)
	j.Cluster.Maintenance.Whole().Kill()
	j.loseMetadata()

	withoutKey := j.Cluster.Admin(t.Context(), "recover")
	if !suite.IsServer() { // all its commands need the key
		withoutKey.Env = append(withoutKey.Env, "ACCOUNTS_KEY=")
	}
	out, err := withoutKey.CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.NotContains(t, string(out), undoneWarning)
	j.startStoppedServer()

	kept.AwaitOutcome(t, "200")
	removed.AwaitOutcome(t, unknownKey)
	j.requireSealed(kept.Secret) // this index is what a thief can get from the disks
}

// withdrawalNeedsJournal takes keys and rights away while maintenance is down. Each change must take
// effect, and each command must fail and say why. A new account needs no journal.
func withdrawalNeedsJournal(t *testing.T, s *suite.Store) {
	const missing = "has taken effect, but the journal does not have it"
	j := journaled{s.Maintained(t), t}
	require.NoError(t, j.Cluster.Maintenance.Stop())
	old := j.newAccount("alice")
	u := old
	u.Secret = s3.RunAccount(t, j.Store, "rotate", u.Key)

	require.Contains(t, j.failAccount("revoke", u.Key), missing)
	old.Want(t, "403 SignatureDoesNotMatch", "GET ", "")
	require.Contains(t, j.failAccount("set", u.Key, "another-bucket"), missing)
	u.Want(t, "403 AccessDenied", "GET ", "")
	require.Contains(t, j.failAccount("remove", u.Key), missing)
	u.Want(t, unknownKey, "GET ", "")

	// The operator does what the message says.
	require.Contains(t, j.failAccount("remove", u.Key), "the journal")
	require.NoError(t, j.Cluster.Maintenance.Start())
	j.sync()
	require.NotContains(t, j.failAccount("remove", u.Key), "the journal")
}

// failAccount runs the command account, which must fail, and returns all that it prints.
func (j journaled) failAccount(args ...string) string {
	out, err := j.Cluster.AccountCommand(j.t.Context(), args...).CombinedOutput()
	require.Error(j.t, err, "%s", out)
	return string(out)
}

// accountsInSnapshot restores a snapshot with an account that was removed since. The account may
// return only if the operator accepts the rollback.
func accountsInSnapshot(t *testing.T, s *suite.Store) {
	j := journaled{s.Maintained(t), t}
	removed := j.newAccount("removed")
	j.sync() // saves the first counter, without which only the disks can reveal a restore
	restore := j.snapshot()
	s3.RunAccount(t, j.Store, "remove", removed.Key)
	added := j.newAccount("added")
	j.sync()

	require.NoError(t, j.Cluster.Maintenance.Whole().Stop())
	restore()
	removed.AwaitOutcome(t, "503 ServiceUnavailable")

	// The recovery would discard this change, so the command must not report success.
	out, err := j.Cluster.Admin(t.Context(), "account", "remove", removed.Key).CombinedOutput()
	require.Error(t, err, "an outdated index was changed")
	require.Contains(t, string(out), j.Cluster.AdminName()+" recover")

	first := j.recover()
	require.NotContains(t, strings.Join(first.Warnings, "\n"), undoneWarning)
	added.AwaitOutcome(t, "200")
	removed.AwaitOutcome(t, unknownKey)

	if suite.IsServer() {
		restore()
	} else {
		j.elastic("DELETE /"+first.Index, "")
		j.elastic("POST /@-snapshot/_clone/@", `{"settings":{"index.blocks.write":null}}`)
	}
	require.Contains(t, j.printRecover("--accept-rollback"), undoneWarning)
	removed.AwaitOutcome(t, "200")
	added.AwaitOutcome(t, unknownKey)
}

// accountsAreUndeleted splits the index, and deletes the accounts by hand. --undelete must bring them
// back, but never replace newer ones.
func accountsAreUndeleted(t *testing.T, s *suite.Store) {
	j := journaled{s.Maintained(t), t}
	u := j.newAccount("alice")
	j.elastic("PUT /@/_block/write", "")
	j.elastic("POST /@/_split/@-split-4", `{"settings":{"index.number_of_shards":4,"index.blocks.write":null}}`)
	j.elastic("POST /_aliases",
		`{"actions":[{"remove_index":{"index":"@"}},{"add":{"index":"@-split-4","alias":"@"}}]}`)
	j.sync()
	j.Cluster.Maintenance.Kill()

	j.deleteDocuments("accounts")
	u.AwaitOutcome(t, unknownKey)
	j.printRecover("--undelete")
	u.AwaitOutcome(t, "200")

	j.failAccount("remove", u.Key) // so the journal still has the account
	j.printRecover("--undelete")
	require.NotContains(t, s3.RunAccount(t, j.Store), u.Key)
}

// newAccount creates an account with a bucket, and waits until the first API service knows it.
func (j journaled) newAccount(key string) s3.User {
	b := s3.NewBucket(j.t, j.Store)

	u := b.Owner(j.t, 0)
	u.Key = key
	u.Secret = s3.RunAccount(j.t, j.Store, "set", key, b.Name)
	u.AwaitOutcome(j.t, "200")
	return u
}

// requireSealed checks that the index does not show an account's secret, the root's, or the key.
func (j journaled) requireSealed(secret string) {
	j.elastic("POST /@/_refresh", "")
	visible := j.elastic("POST /@/_search", `{"size":1000}`)
	require.Contains(j.t, visible, `"sealed"`)

	// Base64 alone would hide a secret from the search for its text.
	var document map[string]json.RawMessage
	require.NoError(j.t, json.Unmarshal([]byte(j.elastic("GET /@/_doc/accounts", "")), &document))
	var source struct{ Sealed []byte }
	require.NoError(j.t, json.Unmarshal(document["_source"], &source))
	visible += string(source.Sealed)

	root, err := j.Cluster.Account()
	require.NoError(j.t, err)
	for _, hidden := range []string{secret, root.Secret, cluster.AccountsKey} {
		require.NotContains(j.t, visible, hidden)
	}
}
