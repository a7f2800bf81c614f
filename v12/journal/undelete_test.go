package journal

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/chapter12/tenants/buckets"
)

// Most of these tests have no index, so a write to it panics.

// TestUndeleteIntoBucket checks that no version appears in a later bucket with the same name.
func TestUndeleteIntoBucket(t *testing.T) {
	ofS3 := map[string]string{"Last-Modified": "some time"}

	for name, tt := range map[string]struct {
		version                  es.Metadata
		public, keepPublic, want bool
	}{
		"its own bucket":      {es.Metadata{Added: 100, Headers: ofS3}, true, false, true},
		"a newer bucket":      {es.Metadata{Added: 99, Headers: ofS3}, false, true, false},
		"no time, private":    {es.Metadata{Headers: ofS3}, false, false, true},
		"no time, public":     {es.Metadata{Headers: ofS3}, true, false, false},
		"native, private":     {es.Metadata{Added: 99}, false, false, true},
		"native, public":      {es.Metadata{Added: 99}, true, false, false},
		"native, kept public": {es.Metadata{Added: 99}, true, true, true},
	} {
		u := undeletion{Recovery: &Recovery{options: Options{KeepPublic: tt.keepPublic}}}
		bucket := buckets.Bucket{Created: time.UnixMilli(100), Public: tt.public}
		require.Equal(t, tt.want, u.conflictWith(bucket, tt.version) == "", name)
	}
}

// TestUndeleteOverwritesNothing also checks that each conflict is reported once.
func TestUndeleteOverwritesNothing(t *testing.T) {
	const (
		version   = `{"name":"x","version":1,"added":90}`
		other     = `{"name":"x","version":1,"added":95}`
		tombstone = `{"version":1,"added":90,"removed":true}`
	)

	for name, tt := range map[string]struct {
		journaled, existing string
		losses              int
	}{
		"still there":              {version, version, 0},
		"removed since":            {version, tombstone, 0},
		"its number is reused":     {version, other, 1},
		"damaged":                  {version, `{}`, 1},
		"only a tombstone is lost": {tombstone, other, 0},
	} {
		u := undeletion{Recovery: &Recovery{}}
		u.existing = map[string]es.Change{"x_1": {ID: "x_1", Source: []byte(tt.existing)}}

		change := es.Change{ID: "x_1", Source: []byte(tt.journaled)}
		journaled, ok := change.Version()
		require.True(t, ok, name)

		for range 2 {
			require.NoError(t, u.restoreVersion(t.Context(), change, journaled), name)
		}
		require.Len(t, u.Losses, tt.losses, name)
	}
}

// An old counter would make the index look outdated, and old settings could publish a bucket.
func TestUndeleteSkipsDocuments(t *testing.T) {
	u := undeletion{Recovery: &Recovery{}, existing: map[string]es.Change{"buckets": {}}}
	for _, id := range []string{"buckets", "damaged_1", es.CounterID, es.MarkerPrefix, unnamedPrefix, absorbedPrefix} {
		require.NoError(t, u.restoreSettings(t.Context(), es.Change{ID: id}), id)
	}
}

// TestUndeleteDistrustsSegments checks that Undelete brings back nothing that a lost segment or a
// recovery may have removed.
func TestUndeleteDistrustsSegments(t *testing.T) {
	for name, tt := range map[string]struct {
		lost       []int64
		acceptLoss bool
		want       string
	}{
		"a lost segment":   {[]int64{2}, false, "incomplete"},
		"an earlier epoch": {nil, false, "segment 2 is older than the last recovery"},
		"an accepted loss": {[]int64{2}, true, "segment 1 is older than the last recovery"},
	} {
		r := &Recovery{disks: disksWithout(tt.lost...), newest: segment{Head: headOf(2), Earlier: blobsOf(1)}}
		r.options = Options{AcceptLoss: tt.acceptLoss, Progress: t.Logf}
		r.old.Epoch = counterStep

		u := undeletion{Recovery: r}
		require.ErrorContains(t, u.restoreAll(t.Context()), tt.want, name)
	}
}

// TestUndeleteMissingVersion checks that a version from the time 90 comes back only if that does no
// harm.
func TestUndeleteMissingVersion(t *testing.T) {
	metadata := newWriter(t).Metadata
	require.NoError(t, metadata.Indices().Apply(t.Context(), []es.Change{
		{ID: "older_1", Source: []byte(`{"name":"older","version":1,"added":80}`)},
		{ID: "newer_1", Source: []byte(`{"name":"newer","version":1,"added":95}`)},
		{ID: "damaged_1", Source: []byte(`{}`)},
		{ID: "buckets", Source: []byte(`{"buckets":{"public":{"Public":true,"Created":"2020-01-01T00:00:00Z"}}}`)},
	}))

	for name, undeleted := range map[string]int{"older": 1, "newer": 0, "damaged": 0, "public/x": 0} {
		u := undeletion{
			Recovery: &Recovery{metadata: metadata},
			store:    &buckets.Store{Metadata: metadata},
			existing: map[string]es.Change{},
		}
		change := es.Change{ID: name + "_2", Source: []byte(`{"name":"` + name + `","version":2,"added":90}`)}
		version, _ := change.Version()

		require.NoError(t, u.restoreVersion(t.Context(), change, version), name)
		require.Equal(t, undeleted, u.Undeleted, name)
		require.Len(t, u.Losses, 1-undeleted, name)
	}
}
