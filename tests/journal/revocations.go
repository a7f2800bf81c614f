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

// accountsAreRecovered loses the index. The accounts must come back as the journal has them, without
// their key, and the command must warn that a later removal is undone.
func accountsAreRecovered(t *testing.T, s *suite.Store) {
	j := journaled{s.Maintained(t), t}
	early := j.newAccount("early")
	late := j.newAccount("late")
	j.sync()
	s3.RunAccount(t, j.Store, "remove", early.Key)
	j.sync()
	require.NotContains(t, j.printRecover(), undoneWarning)
	j.requireSealed(late.Secret)

	require.NoError(t, j.Cluster.Maintenance.Stop())
	s3.RunAccount(t, j.Store, "remove", late.Key)
	late.AwaitOutcome(t, unknownKey)
	j.loseMetadata()
	require.Contains(t, j.printRecover("--dry-run"), undoneWarning)

	withoutKey := j.Cluster.Admin(t.Context(), "recover")
	withoutKey.Env = append(withoutKey.Env, "ACCOUNTS_KEY=")
	out, err := withoutKey.CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Contains(t, string(out), undoneWarning)

	late.AwaitOutcome(t, "200")
	early.AwaitOutcome(t, unknownKey)
	j.requireSealed(late.Secret) // this index is what a thief can get from the disks

	s3.RunAccount(t, j.Store, "remove", late.Key)
	late.AwaitOutcome(t, unknownKey)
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

	require.NoError(t, j.Cluster.Maintenance.Stop())
	restore()
	removed.AwaitOutcome(t, "503 ServiceUnavailable")

	// The recovery would discard this change, so the command must not report success.
	out, err := j.Cluster.Admin(t.Context(), "account", "remove", removed.Key).CombinedOutput()
	require.Error(t, err, "an outdated index was changed")
	require.Contains(t, string(out), "admin recover")

	first := j.recover()
	require.Contains(t, strings.Join(first.Warnings, "\n"), undoneWarning)
	added.AwaitOutcome(t, "200")
	removed.AwaitOutcome(t, unknownKey)

	j.elastic("DELETE /"+first.Index, "")
	j.elastic("POST /@-snapshot/_clone/@", `{"settings":{"index.blocks.write":null}}`)
	require.Contains(t, j.printRecover("--accept-rollback"), undoneWarning)
	removed.AwaitOutcome(t, "200")
	added.AwaitOutcome(t, unknownKey)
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
	u.AwaitOutcome(t, unknownKey)
	require.Contains(t, j.printRecover("--undelete"), undoneWarning)
	u.AwaitOutcome(t, "200")

	s3.RunAccount(t, j.Store, "remove", u.Key)
	require.NotContains(t, j.printRecover("--undelete"), undoneWarning)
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
