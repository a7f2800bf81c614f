package journal

import (
	"encoding/json"
	"errors"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tests/s3"
	"gostore/tests/suite"
)

type comparison struct {
	JournalWins, IndexStays []undone
	AddedAgain              int
	Doubts                  []string
	Recommended             string
}

type undone struct {
	Kind    string
	Count   int
	Names   []string
	Certain bool
}

// everyKind is a bucket and an account, to which a test makes a change of every kind.
type everyKind struct {
	journaled
	bucket  *s3.Bucket
	owner   s3.User
	account s3.User
	removed string // ID of a version
}

func (j journaled) prepareEveryKind() everyKind {
	j.AwaitMaintenance(j.t, func(m suite.Maintenance) error {
		if m.Passes == 0 {
			return errors.New("the first pass, which would write to the lifecycle rules, has not ended")
		}
		return nil
	})

	e := everyKind{journaled: j, bucket: s3.NewVersionedBucket(j.t, j.Store)}
	e.owner = e.bucket.Owner(j.t, 0)
	e.account = j.newAccount("revoked")

	e.owner.Want(j.t, "200", "PUT /deleted", "body")
	e.removed = s3.IDOf(e.owner.Want(j.t, "200", "PUT /removed", "body"))
	e.owner.Want(j.t, "200", "PUT ?lifecycle", s3.Configuration(s3.Rule("logs/", s3.AfterADay)))
	j.AwaitSix(j.t)
	j.sync()
	return e
}

// change makes the changes, and returns what a choice without them would undo, except the new
// version.
func (e everyKind) change() []undone {
	e.owner.Want(e.t, "200", "PUT /added", "body")
	e.owner.Want(e.t, "204", "DELETE /removed?versionId="+e.removed, "")
	e.owner.Want(e.t, "204", "DELETE ?lifecycle", "")
	e.owner.Want(e.t, "204", "PUT ?tagging", s3.OneTag)
	_ = e.Cluster.AccountCommand(e.t.Context(), "remove", e.account.Key).Run() // fails without maintenance
	e.account.Want(e.t, unknownKey, "GET ", "")
	s3.SetQuota(e.t, e.Store, e.bucket.Name, 1<<30)

	return []undone{
		{"deletions", 1, []string{e.bucket.Name + "/removed"}, true},
		{"rules", 1, []string{e.bucket.Name}, true},
		{"buckets", 1, []string{e.bucket.Name}, true},
		{"accounts", 1, nil, true},
		{"quotas", 1, []string{e.bucket.Name}, true},
	}
}

// requireChanged checks that a recovery has undone none of the changes.
func (e everyKind) requireChanged() {
	e.bucket.RequireBody(e.t, "added", "body")
	e.owner.Want(e.t, "404 NoSuchKey", "GET /removed", "")
	e.owner.Want(e.t, "404 NoSuchLifecycleConfiguration", "GET ?lifecycle", "")
	e.account.AwaitOutcome(e.t, unknownKey)
	require.EqualValues(e.t, 1<<30, s3.Quotas(e.t, e.Store)[e.bucket.Name].Limit)
}

// choiceOfNewerIndex moves an index that has changes from after the journal's end. recover must
// name all that the journal would undo, and recommend the index.
func choiceOfNewerIndex(t *testing.T, s *suite.Store) {
	e := journaled{s.Maintained(t), t}.prepareEveryKind()
	require.NoError(t, e.Cluster.Maintenance.Stop())
	want := e.change()
	restore := e.snapshot()
	restore()

	got := e.requireQuestion("may be newer than the journal")
	require.ElementsMatch(t, want, got.JournalWins)
	require.Equal(t, 1, got.AddedAgain)
	require.Empty(t, got.IndexStays)
	require.Contains(t, e.printRecover("--dry-run"), "recommended: gostore-admin recover --accept-rollback\n")

	e.recover("--accept-rollback")
	e.requireChanged()
}

// choiceOfOlderIndex restores an old snapshot. The dry run must name all that a rollback would undo.
func choiceOfOlderIndex(t *testing.T, s *suite.Store) {
	e := journaled{s.Maintained(t), t}.prepareEveryKind()
	restore := e.snapshot()
	want := e.change()
	e.sync()
	require.NoError(t, e.Cluster.Maintenance.Whole().Stop())
	restore()

	got := e.compare("--dry-run")
	want = append(want, undone{"versions", 1, []string{e.bucket.Name + "/added"}, true})
	require.ElementsMatch(t, want, got.IndexStays)
	require.Empty(t, got.JournalWins)

	out := e.printRecover("--dry-run")
	require.Contains(t, out, `it loses versions: 1, such as "`+e.bucket.Name+`/added"`)
	require.Contains(t, out, "on purpose: "+e.Cluster.AdminName()+" recover\n")

	e.recover()
	e.requireChanged()
}

// choiceAfterLostWrites has an index with the newest counter that lacks documents, as after the
// loss of a shard. recover must recommend the journal, but only while that undoes nothing.
func choiceAfterLostWrites(t *testing.T, s *suite.Store) {
	e := journaled{s.Maintained(t), t}.prepareEveryKind()
	e.owner.Want(t, "204", "DELETE /deleted", "")
	e.sync()
	require.NoError(t, e.Cluster.Maintenance.Stop())
	e.deleteDocuments(e.bucket.Name+"/removed_1", e.bucket.Name+"/deleted_2")
	restore := e.snapshot()
	restore()

	got := e.requireQuestion("may be newer than the journal")
	require.ElementsMatch(t, []undone{
		{"versions", 1, []string{e.bucket.Name + "/removed"}, true},
		{"deletions", 1, []string{e.bucket.Name + "/deleted"}, true},
	}, got.IndexStays)
	require.Contains(t, e.printRecover("--dry-run"), "on purpose: gostore-admin recover --accept-loss --only-if-complete\n")
	require.Contains(t, e.printRecover("--dry-run", "--keep-public"), "--only-if-complete --keep-public\n")

	e.elastic("PUT /@/_doc/accounts", `{"sealed":"bGF0ZXI="}`)
	got = e.compare("--dry-run")
	require.Equal(t, []undone{{"accounts", 1, nil, true}}, got.JournalWins)
	require.Empty(t, got.Recommended)

	e.recover("--accept-loss", "--only-if-complete")
	e.bucket.RequireBody(t, "removed", "body")
	e.owner.Want(t, "404 NoSuchKey", "GET /deleted", "")
}

// choiceWithLostSegment has an index that lacks only what an unreadable segment has. So no
// difference shows, but recover must recommend nothing, and must not retire the index.
func choiceWithLostSegment(t *testing.T, s *suite.Store) {
	j, _ := withObject(t, s.Maintained(t))
	restore := j.snapshot()
	j.Put(t, "lost", suite.NewBody(10))
	j.sync()

	require.NoError(t, j.Cluster.Maintenance.Whole().Stop())
	j.destroy(j.pointer())
	restore()

	got := j.requireQuestion("the journal is incomplete")
	require.NotEmpty(t, got.Doubts)
	require.Empty(t, got.Recommended)
	require.Contains(t, j.printRecover("--dry-run"), "no recommendation")

	_, err := j.tryRecover("--accept-loss", "--only-if-complete")
	require.ErrorContains(t, err, "the journal is incomplete")
}

// rollbackFillsGaps keeps a split index that has version 2 of an object, but has lost version 1. A
// PUT must not take that number, where version 2 would hide it.
func rollbackFillsGaps(t *testing.T, s *suite.Store) {
	j, _ := withObject(t, s.Maintained(t))
	j.Put(t, "name", suite.NewBody(10))
	require.NoError(t, j.Cluster.Maintenance.Stop())

	j.deleteDocuments("name_1")
	j.elastic("PUT /@/_block/write", "")
	j.elastic("POST /@/_split/@-split-4", `{"settings":{"index.number_of_shards":4,"index.blocks.write":null}}`)
	j.elastic("PUT /@-split-4/_doc/counter", "{}")
	j.elastic("POST /_aliases",
		`{"actions":[{"remove_index":{"index":"@"}},{"add":{"index":"@-split-4","alias":"@"}}]}`)
	j.restart(j.Cluster.API[0]) // so that it forgets the highest number

	require.Equal(t, 1, j.recover("--accept-rollback").Gaps)
	body := suite.NewBody(10)
	j.Put(t, "name", body)
	j.RequireObject(t, "name", body)
}

// requireQuestion checks that recover stops for a reason, and returns its comparison. The dry run
// must show the same, and neither may change the index or leave another one.
func (j journaled) requireQuestion(reason string) comparison {
	j.t.Helper()
	before := j.describeIndices()

	_, err := j.tryRecover()
	require.ErrorContains(j.t, err, reason)
	got := j.compare()
	require.Equal(j.t, got, j.compare("--dry-run"))

	require.Equal(j.t, before, j.describeIndices())
	return got
}

// describeIndices returns the mapping and the settings of the index, the number of its last write,
// and the indices that a recovery has created.
func (j journaled) describeIndices() []any {
	var stats struct {
		Indices map[string]struct {
			Shards map[string][]struct {
				SeqNo struct {
					Highest int `json:"max_seq_no"`
				} `json:"seq_no"`
			}
		}
	}
	require.NoError(j.t, json.Unmarshal([]byte(j.elastic("GET /@/_stats/docs?level=shards", "")), &stats))

	old := j.Send(j.t, http.MethodGet, j.IndexURL()+"-old-*", nil)
	return []any{j.elastic("GET /@", ""), stats, j.elastic("GET /@-recovered-*", ""), string(old.Body)}
}

// compare returns the comparison that recover prints, whatever its exit code.
func (j journaled) compare(flags ...string) comparison {
	j.t.Helper()
	out, _ := j.Cluster.Admin(j.t.Context(), append([]string{"recover", "--json"}, flags...)...).Output()

	var result struct{ Comparison *comparison }
	require.NoError(j.t, json.Unmarshal(out, &result), "%s", out)
	require.NotNil(j.t, result.Comparison, "%s", out)
	return *result.Comparison
}
