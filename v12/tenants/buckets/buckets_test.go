package buckets

import (
	"errors"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/common/embedded/elastic"
	"gostore/common/metrics"
	"gostore/tools/gate"
)

// startIndex returns the URL of an empty index, which runs in this process.
func startIndex(t *testing.T) string {
	index, err := elastic.Listen("127.0.0.1:0", t.TempDir())
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, index.Close()) })
	return index.URL()
}

func newStore(t *testing.T, indexURL string) *Store {
	metadata, err := es.New(es.Config{URL: indexURL, Index: "metadata"}, metrics.New(), slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	t.Cleanup(metadata.Close)
	return &Store{Metadata: metadata}
}

func setOwner(t *testing.T, store *Store, name, owner string) {
	err := store.Change(t.Context(), func(all map[string]Bucket) error {
		all[name] = Bucket{Created: time.Now(), Owner: owner}
		return nil
	})
	require.NoError(t, err)
}

// TestSameBucket checks that a request can tell its bucket from a later one with the same name.
func TestSameBucket(t *testing.T) {
	now := time.Now()

	for _, test := range []struct {
		current, earlier Bucket
		want             bool
	}{
		{Bucket{ID: "a", Created: now, Public: true}, Bucket{ID: "a", Created: now}, true},
		{Bucket{ID: "b", Created: now}, Bucket{ID: "a", Created: now}, false},
		{Bucket{Created: now}, Bucket{Created: now}, true},
		{Bucket{}, Bucket{Created: now}, false},
		{Bucket{}, Bucket{}, false},
	} {
		assert.Equal(t, test.want, test.current.Is(test.earlier), "%+v", test)
	}
}

// TestCachedSettings checks how long old settings count, such as those that made a bucket public.
func TestCachedSettings(t *testing.T) {
	store := newStore(t, startIndex(t))
	other := &Store{Metadata: store.Metadata}
	const fresh = -time.Hour // however slow the test is

	for _, test := range []struct {
		name    string
		changer *Store
		bucket  string
		age     time.Duration
		want    string
	}{
		{"fresh cache", other, "photos", fresh, "old"},
		{"expired cache", other, "photos", time.Second, "new"},
		{"new bucket", other, "films", fresh, "new"},
		{"own change", store, "photos", 0, "new"},
	} {
		setOwner(t, other, "photos", "old")
		current, err := store.Current(t.Context(), "photos")
		require.NoError(t, err)
		require.Equal(t, "old", current.Owner, "Current uses the cache")

		setOwner(t, test.changer, test.bucket, "new")
		store.cachedAt = store.cachedAt.Add(-test.age)

		cached, err := store.Cached(t.Context(), test.bucket)
		require.NoError(t, err)
		assert.Equal(t, test.want, cached.Owner, test.name)
	}
}

// TestChangeLosesNothing checks that a change keeps a concurrent one, and that a refused change
// leaves no trace.
func TestChangeLosesNothing(t *testing.T) {
	store := newStore(t, startIndex(t))
	err := store.Change(t.Context(), func(all map[string]Bucket) error {
		if len(all) == 0 {
			setOwner(t, &Store{Metadata: store.Metadata}, "films", "bob")
		}
		all["photos"] = Bucket{Created: time.Now()}
		return nil
	})
	require.NoError(t, err)

	refused := errors.New("refused")
	err = store.Change(t.Context(), func(all map[string]Bucket) error {
		clear(all)
		return refused
	})
	require.ErrorIs(t, err, refused)

	all, err := store.All(t.Context())
	require.NoError(t, err)
	assert.Len(t, all, 2)
}

// TestOwnChangeIsNotLoaded checks that a store does not fetch the document that it has just written,
// but still notices a later change by another.
func TestOwnChangeIsNotLoaded(t *testing.T) {
	indexURL := startIndex(t)
	proxyURL, setFault := gate.HTTP(t, indexURL)
	store := newStore(t, proxyURL)
	setOwner(t, store, "photos", "alice")

	var loads atomic.Int64
	setFault(func(r *http.Request, _ string) (int, string) {
		if strings.HasSuffix(r.URL.RequestURI(), "/_doc/"+DocumentID) {
			loads.Add(1)
		}
		return 0, ""
	})

	setOwner(t, store, "photos", "bob")
	bucket, err := store.Current(t.Context(), "photos")
	require.NoError(t, err)
	assert.Equal(t, "bob", bucket.Owner)
	assert.Zero(t, loads.Load())

	setOwner(t, store, "photos", "carol")
	setOwner(t, newStore(t, indexURL), "photos", "dave")
	bucket, err = store.Cached(t.Context(), "photos")
	require.NoError(t, err)
	assert.Equal(t, "dave", bucket.Owner)
	assert.EqualValues(t, 1, loads.Load())
}

// TestCheckName checks that no name reaches into another bucket, or looks like a pattern of rights.
func TestCheckName(t *testing.T) {
	for _, name := range []string{"abc", "a-b.c", "1.2.3", strings.Repeat("a", 63)} {
		assert.NoError(t, CheckName(name))
	}

	for _, name := range []string{
		"ab", strings.Repeat("a", 64), "abc/def", "abc*", "\x00parts", "Abc", "a_b",
		"a..b", "-ab", "a-.b", "10.0.0.1", "xn--a", "a-s3alias",
	} {
		assert.Error(t, CheckName(name), name)
	}
}

// TestNamesOfUploads checks that maintenance finds the bucket of an upload, and the upload of a
// part. It removes parts that have none.
func TestNamesOfUploads(t *testing.T) {
	uploads := UploadsOf("photos", Bucket{ID: "FIRST"})
	assert.Equal(t, "\x00uploads/photosFIRST", uploads)

	prefix, key, id := SplitUploadName(uploads + "/a/b\x00\x00id")
	assert.Equal(t, []string{uploads, "a/b", "id"}, []string{prefix, key, id})

	assert.Equal(t, "\x00parts/id/00007", PartName("id", 7))
	assert.Equal(t, "id", UploadIDOfPart(PartName("id", 7)))
}
