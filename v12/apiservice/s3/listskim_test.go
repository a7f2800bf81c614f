package s3

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/chapter12/tenants/buckets"
	"gostore/tools/gate"
)

// allPages returns the key or the folder of each item, following the markers as a client does.
func (s *testStore) allPages(l listing) []string {
	var listed []string
	var position es.Position
	for {
		items, more, err := s.listPage(s.t.Context(), l, position)
		require.NoError(s.t, err)
		for _, item := range items {
			listed = append(listed, item.keyOrFolder(l.bucket))
		}
		if !more {
			return listed
		}

		last := items[len(items)-1]
		position = l.start(last.keyOrFolder(l.bucket))
		if !l.onlyCurrent && !last.isFolder() {
			position.Version = last.Version
		}
	}
}

// withoutSkimming returns what allPages must return. It reads every document.
func (s *testStore) withoutSkimming(l listing) []string {
	require.NoError(s.t, s.buckets.RefreshListings(s.t.Context()))

	var listed []string
	for entry, err := range s.buckets.Versions(s.t.Context(), l.bucket+"/", &es.Position{}) {
		require.NoError(s.t, err)
		if l.onlyCurrent && (!entry.IsLatest || entry.Hash == "") {
			continue
		}

		folder := l.folderOfName(entry.Name)
		if folder == "" {
			listed = append(listed, entry.Key(l.bucket))
		} else if !slices.Contains(listed, folder) {
			listed = append(listed, folder)
		}
	}
	return listed
}

// kindsOfListings returns listings of objects and of versions, with and without folders.
func kindsOfListings(bucket string) []listing {
	var listings []listing
	for _, limit := range []int{1, 3, maxKeys} {
		for _, delimiter := range []string{"", "/"} {
			listings = append(listings,
				listing{bucket: bucket, delimiter: delimiter, limit: limit},
				listing{bucket: bucket, delimiter: delimiter, limit: limit, onlyCurrent: true})
		}
	}
	return listings
}

// TestSkimmingChangesNoListing lists buckets with random histories.
func TestSkimmingChangesNoListing(t *testing.T) {
	indexURL := startIndex(t)
	store := newTestStoreAt(t, indexURL)
	kinds := []string{"numbered", "null", "null", "marker", "null-marker", "hiding", "hiding"}

	for seed := range uint64(10) {
		random := rand.New(rand.NewPCG(seed, 0))
		bucket := fmt.Sprint("seed", seed)

		for _, key := range strings.Fields("a a/ a/1 a/2 a0 b/1 b/2 b/3 c/1 d e/1 e/2 f") {
			var history []string
			for range 1 + random.IntN(4) {
				history = append(history, kinds[random.IntN(len(kinds))])
			}
			bulkLoad(t, indexURL, strings.Join(history, " "), bucket+"/"+key)
		}

		for _, l := range kindsOfListings(bucket) {
			assert.Equal(t, store.withoutSkimming(l), store.allPages(l), "%+v", l)
		}
	}
}

// TestReplacedVersionHidesNoFolder begins a page at a replaced version. The next key of its folder
// must still make the folder appear.
func TestReplacedVersionHidesNoFolder(t *testing.T) {
	indexURL := startIndex(t)
	store := newTestStoreAt(t, indexURL)
	bulkLoad(t, indexURL, "null null", "b/a/1", "b/a/2")

	l := listing{bucket: "b", delimiter: "/", limit: maxKeys}
	items, _, err := store.listPage(t.Context(), l, es.Position{Name: "b/a/1", Version: 2})
	require.NoError(t, err)
	require.Equal(t, []listedFolder{{Prefix: "a/"}}, l.foldersIn(items))
}

// TestListingBesideSweep overwrites keys and removes their old versions before every request to
// Elasticsearch, and so also between skimming and fetching. A backup would lose a key that is left out.
func TestListingBesideSweep(t *testing.T) {
	indexURL := startIndex(t)
	proxyURL, setFault := gate.HTTP(t, indexURL)
	store := newTestStoreAt(t, proxyURL)
	writer := newTestStoreAt(t, indexURL)

	names := strings.Fields("b/a b/b/1 b/c b/d/1 b/d/2 b/e b/f")
	bulkLoad(t, indexURL, "null", names...)
	bulkLoad(t, indexURL, "numbered marker", "b/b/0", "b/c0/1")

	var mu sync.Mutex
	random := rand.New(rand.NewPCG(1, 0))
	overwrite := func(r *http.Request, _ string) (int, string) {
		mu.Lock()
		defer mu.Unlock()

		version := versionOfKind("null")
		version.Name = names[random.IntN(len(names))]
		if random.IntN(4) > 0 {
			version.Pieces = 0 // without a summary, so that its document must be fetched
		}

		number, err := writer.Metadata.Add(r.Context(), version)
		assert.NoError(t, err)

		version.Version = number
		assert.NoError(t, writer.buckets.RemoveOlder(r.Context(), version, buckets.IsNull))
		assert.NoError(t, writer.Metadata.RefreshVersions(r.Context()))
		return 0, ""
	}
	setFault(overwrite)

	for _, l := range kindsOfListings("b") {
		assert.Equal(t, writer.withoutSkimming(l), store.allPages(l), "%+v", l)
	}
}

// TestListingOfOddDocuments puts an odd document over an intact version, as the only key of its
// folder. A listing must not take damage for a deletion: it fails, or shows the folder.
func TestListingOfOddDocuments(t *testing.T) {
	for fields, want := range map[string]struct {
		err         error
		showsFolder bool // a list of folders does not read the document
	}{
		`"version":2`:                         {nil, false}, // without a hash, it deletes the object
		`"version":2,"hash":null`:             {nil, false},
		`"version":2,"size":"4"`:              {es.ErrDamaged, false},
		`"version":2,"hash":"any","size":"4"`: {es.ErrDamaged, true},
		`"version":2,"hash":["","any"]`:       {es.ErrDamaged, false},
		`"version":2,"hash":7`:                {es.ErrDamaged, true},
		`"version":3,"hash":"any"`:            {es.ErrDamaged, true},
	} {
		indexURL := startIndex(t)
		store := newTestStoreAt(t, indexURL)
		bulkLoad(t, indexURL, "numbered", "b/a/x")
		sendBulk(t, indexURL, `{"create":{"_id":"b/a/x_2"}}`+"\n"+`{"name":"b/a/x",`+fields+"}\n")

		for _, delimiter := range []string{"", "/"} {
			l := listing{bucket: "b", delimiter: delimiter, limit: 1, onlyCurrent: true}
			items, _, err := store.listPage(t.Context(), l, es.Position{})
			if delimiter != "" && want.showsFolder {
				assert.NoError(t, err, fields)
				assert.Equal(t, []listedFolder{{Prefix: "a/"}}, l.foldersIn(items), fields)
				continue
			}

			assert.ErrorIs(t, err, want.err, fields)
			assert.Empty(t, items, fields)
		}
	}
}
