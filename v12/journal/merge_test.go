package journal

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/chapter12/tenants/buckets"
)

// TestVersionOfOldIndex checks that a version which the journal lacks hides no newer one. The last
// segment is from the time 100, in epoch 5. It has a version of the object from the time 102.
func TestVersionOfOldIndex(t *testing.T) {
	for name, tt := range map[string]struct {
		epoch, added, journaled   int64
		isLeftBehind, keepsNumber bool
	}{
		"its number is taken":          {5, 100, 90, false, false},
		"its segment is lost":          {5, 100, es.Gap, false, true},
		"the last round has missed it": {5, 101, es.Gap, false, true},
		"it has reused a lost number":  {5, 103, es.Gap, false, false},
		"from before a recovery":       {4, 100, 0, true, false},
		"written to an older snapshot": {4, 101, 0, false, false},
		"written after a recovery":     {6, 100, 0, false, false},
	} {
		r := Recovery{newest: segment{Head: headOf(7)}}
		r.newest.Epoch = 5
		r.old.Epoch = tt.epoch

		version := es.Metadata{Added: tt.added}
		require.Equal(t, tt.isLeftBehind, r.wasLeftBehind(version), name)

		keepsNumber := r.keepsNumber(version, es.Metadata{Added: tt.journaled}, es.Metadata{Added: 102})
		require.Equal(t, tt.keepsNumber, keepsNumber, name)
	}
}

// TestMergeBucket checks that an old index brings back neither old settings nor a deleted bucket.
func TestMergeBucket(t *testing.T) {
	var none buckets.Bucket
	early := buckets.Bucket{ID: "early", Created: time.UnixMilli(100)}
	late := buckets.Bucket{ID: "late", Created: time.UnixMilli(101)}
	public := buckets.Bucket{ID: "early", Created: early.Created, Public: true}
	retagged := buckets.Bucket{ID: "early", Created: early.Created, Retagged: late.Created}

	for name, tt := range map[string]struct {
		journaled, old buckets.Bucket
		readded        string
		want           buckets.Bucket
		outcome        string
	}{
		"made private since":       {early, public, "b/x", early, "same"},
		"retagged in the index":    {early, retagged, "", retagged, "same"},
		"retagged in the journal":  {retagged, early, "", retagged, "same"},
		"created after the end":    {none, late, "b/x", late, "new"},
		"deleted":                  {none, early, "bb/x", none, "left out"},
		"deleted, but written to":  {none, early, "b/x", early, "mixed"},
		"replaced":                 {early, late, "", early, "left out"},
		"replaced, but written to": {early, late, "b/x", early, "mixed"},
	} {
		r := Recovery{newest: segment{Head: headOf(7)}, Versions: []Readded{{Name: tt.readded}}}
		merged := map[string]buckets.Bucket{"b": tt.journaled}
		needsRules := r.mergeBucket(merged, "b", tt.old)

		require.Equal(t, tt.want, merged["b"], name)
		require.Equal(t, tt.outcome == "new", needsRules, name)
		require.Equal(t, tt.outcome == "mixed", len(r.mixedBuckets) > 0, name)
		require.Equal(t, tt.outcome == "left out", len(r.LeftOutBuckets) > 0, name)
		require.Equal(t, tt.outcome == "new" || tt.outcome == "mixed", len(r.Buckets) > 0, name)
	}
}

// TestMakePrivate checks that a recovery publishes nothing that the operator has not asked for.
func TestMakePrivate(t *testing.T) {
	for name, tt := range map[string]struct {
		keepPublic bool
		mixed      []string
		public     []Access
	}{
		"by default":            {false, nil, nil},
		"kept public":           {true, nil, []Access{{Bucket: "b", ACL: true}, {Bucket: "c", Policy: "{}"}}},
		"with foreign versions": {true, []string{"c"}, []Access{{Bucket: "b", ACL: true}}},
	} {
		all := map[string]buckets.Bucket{"a": {}, "b": {Public: true}, "c": {Policy: "{}"}}
		r := Recovery{options: Options{KeepPublic: tt.keepPublic}, mixedBuckets: tt.mixed}

		private, public := r.makePrivate(all)
		require.Equal(t, tt.public, public, name)
		require.Len(t, private, 2-len(public), name)

		for _, access := range private {
			require.Zero(t, all[access.Bucket], name)
			require.NotZero(t, access.Time, name)
		}
		for _, access := range public {
			require.NotZero(t, all[access.Bucket], name)
		}
	}
}
