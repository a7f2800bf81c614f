package s3

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/cluster"
)

const (
	undoneWarning = "revocations may be undone"
	unknownKey    = "403 InvalidAccessKeyId"
)

// accountsAreRecovered loses the index. The accounts must come back as the journal has them, without
// their key, and the command must warn that a later removal is undone.
func accountsAreRecovered(t *testing.T, s *suite.Store) {
	j := journaled{s.Maintained(t), t}
	early := j.newAccount("early")
	late := j.newAccount("late")
	j.sync()
	runAccount(t, j.Store, "remove", early.key)
	j.sync()
	require.NotContains(t, j.printRecover(), undoneWarning)
	j.requireSealed(late.secret)

	require.NoError(t, j.Cluster.Maintenance.Stop())
	runAccount(t, j.Store, "remove", late.key)
	late.awaitOutcome(t, unknownKey)
	j.loseMetadata()
	require.Contains(t, j.printRecover("--dry-run"), undoneWarning)

	withoutKey := j.Cluster.Admin(t.Context(), "recover")
	withoutKey.Env = append(withoutKey.Env, "ACCOUNTS_KEY=")
	out, err := withoutKey.CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Contains(t, string(out), undoneWarning)

	late.awaitOutcome(t, "200")
	early.awaitOutcome(t, unknownKey)
	j.requireSealed(late.secret) // this index is what a thief can get from the disks

	runAccount(t, j.Store, "remove", late.key)
	late.awaitOutcome(t, unknownKey)
}

// accountsInSnapshot restores a snapshot with an account that was removed since. The account may
// return only if the operator accepts the rollback.
func accountsInSnapshot(t *testing.T, s *suite.Store) {
	j := journaled{s.Maintained(t), t}
	removed := j.newAccount("removed")
	restore := j.snapshot()
	runAccount(t, j.Store, "remove", removed.key)
	added := j.newAccount("added")
	j.sync()

	require.NoError(t, j.Cluster.Maintenance.Stop())
	restore()
	removed.awaitOutcome(t, "503 ServiceUnavailable")

	// The recovery would discard this change, so the command must not report success.
	out, err := j.Cluster.Admin(t.Context(), "account", "remove", removed.key).CombinedOutput()
	require.Error(t, err, "an outdated index was changed")
	require.Contains(t, string(out), "admin recover")

	first := j.recover()
	require.Contains(t, strings.Join(first.Warnings, "\n"), undoneWarning)
	added.awaitOutcome(t, "200")
	removed.awaitOutcome(t, unknownKey)

	j.elastic("DELETE /"+first.Index, "")
	j.elastic("POST /@-snapshot/_clone/@", `{"settings":{"index.blocks.write":null}}`)
	require.Contains(t, j.printRecover("--accept-rollback"), undoneWarning)
	removed.awaitOutcome(t, "200")
	added.awaitOutcome(t, unknownKey)
}

// accountsAreUndeleted splits the index, and deletes the accounts by hand. --undelete must bring them
// back with a warning, but never replace newer ones.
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
	u.awaitOutcome(t, unknownKey)
	require.Contains(t, j.printRecover("--undelete"), undoneWarning)
	u.awaitOutcome(t, "200")

	runAccount(t, j.Store, "remove", u.key)
	require.NotContains(t, j.printRecover("--undelete"), undoneWarning)
	require.NotContains(t, runAccount(t, j.Store), u.key)
}

// newAccount creates an account with a bucket, and waits until the first API service knows it.
func (j journaled) newAccount(key string) user {
	b := newBucket(j.t, j.Store)

	u := b.owner(j.t, 0)
	u.key = key
	u.secret = runAccount(j.t, j.Store, "set", key, b.name)
	u.awaitOutcome(j.t, "200")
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
