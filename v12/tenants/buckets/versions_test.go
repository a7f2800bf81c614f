package buckets

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/chapter12/lock"
	"gostore/common/hash"
	"gostore/tools/gate"
)

// kinds returns a version of each kind.
func kinds() map[string]es.Metadata {
	const date = "Wed, 01 Jan 2020 00:00:00 GMT"

	return map[string]es.Metadata{
		"numbered":      {Hash: "any", Headers: map[string]string{"Last-Modified": date}},
		"null":          {Hash: "any", Headers: map[string]string{"Last-Modified": date, VersionHeader: NullID}},
		"marker":        NewMarker("", Bucket{Versioning: "Enabled"}),
		"null-marker":   NewMarker("", Bucket{Versioning: "Suspended"}),
		"hiding":        NewMarker("", Bucket{}),
		"end-of-upload": {Headers: map[string]string{VersionHeader: NullID}},
		"native":        {Hash: "any"},
		"native-marker": {},
	}
}

// addHistory adds versions of these kinds, the oldest first, and returns them.
func addHistory(t *testing.T, store *Store, name, history string) []es.Metadata {
	var versions []es.Metadata
	for i, kind := range strings.Fields(history) {
		version := kinds()[kind]
		version.Name = name
		version.Version = int64(i + 1)
		require.NoError(t, store.Metadata.Create(t.Context(), version))
		versions = append(versions, version)
	}
	return versions
}

// listed returns the numbers of the versions that clients see, with a * after the latest.
func listed(t *testing.T, store *Store, prefix string, after es.Position) string {
	require.NoError(t, store.RefreshListings(t.Context()))

	var words []string
	for entry, err := range store.Versions(t.Context(), prefix, &after) {
		word := fmt.Sprint(entry.Version)
		if err != nil {
			require.ErrorIs(t, err, es.ErrDamaged)
			word = "damaged"
		} else if entry.IsLatest {
			word += "*"
		}
		words = append(words, word)
	}
	return strings.Join(words, " ")
}

// TestKindsOfVersions checks the predicates by which versions are shown and removed.
func TestKindsOfVersions(t *testing.T) {
	const nulls = "null null-marker hiding end-of-upload"
	null := kinds()["null"]

	for _, test := range []struct {
		name      string
		predicate func(es.Metadata) bool
		want      string
	}{
		{"IsNull", IsNull, nulls},
		{"IsMarker", IsMarker, "marker null-marker native-marker"},
		{"HidesObject", HidesObject, "hiding end-of-upload"},
		{"IsNative", IsNative, "native native-marker"},
		{"has the ID null", func(version es.Metadata) bool { return IDOf(version) == "null" }, nulls},
		{"replaces null", func(version es.Metadata) bool { return Replaces(version, null) }, nulls},
		{"is replaced by null", func(version es.Metadata) bool { return Replaces(null, version) }, nulls},
	} {
		var got []string
		for kind, version := range kinds() {
			if test.predicate(version) {
				got = append(got, kind)
			}
		}
		assert.ElementsMatch(t, strings.Fields(test.want), got, test.name)
	}
}

// TestVersionIDs checks that the IDs which clients have stored keep naming the same versions.
func TestVersionIDs(t *testing.T) {
	for kind, hashed := range map[string]string{"numbered": "any 1577836800", "native": "any 0"} {
		version := kinds()[kind]
		version.Version = 12
		assert.Equal(t, "12-"+hash.Of([]byte(hashed)).Hex()[:16], IDOf(version))
	}

	for id, want := range map[string]int64{"12-34": 12, "null": 0, "-1": 0, "99999999999999999999-a": 0} {
		assert.Equal(t, want, NumberOf(id), id)
	}
}

// TestHistory walks through a listing. Maintenance removes what is replaced or invisible.
func TestHistory(t *testing.T) {
	var history History
	for i, step := range []struct {
		name, kind            string
		isReplaced, isVisible bool
	}{
		{"a", "numbered", false, true},
		{"a", "null", false, true},
		{"a", "marker", false, true},
		{"a", "null", true, false},
		{"a", "null-marker", true, false},
		{"b", "null", false, true},
		{"c", "hiding", false, false},
		{"c", "native", false, true},
		{"c", "null", true, false},
	} {
		version := kinds()[step.kind]
		version.Name = step.name

		assert.Equal(t, step.isReplaced, history.IsReplaced(version), "step %d: %+v", i, step)
		assert.Equal(t, step.isVisible, history.IsVisible(version), "step %d: %+v", i, step)
	}
}

// TestVisibleVersions checks that deleted and replaced versions stay invisible, also in a listing
// that goes on after version 3.
func TestVisibleVersions(t *testing.T) {
	store := newStore(t, startIndex(t))

	for _, test := range []struct {
		history, all, afterThird string
		newestErr, nullErr       error
	}{
		{"numbered numbered marker", "3* 2 1", "2 1", nil, es.ErrNotFound},
		{"null null numbered", "3* 2", "2", nil, nil},
		{"null numbered null", "3* 2", "2", nil, nil},
		{"null native hiding", "2", "2", es.ErrNotFound, es.ErrNotFound},
		{"null numbered", "2* 1", "2* 1", nil, nil},
	} {
		name := test.history + "/cat"
		addHistory(t, store, name, test.history)

		assert.Equal(t, test.all, listed(t, store, name, es.Position{}), name)
		assert.Equal(t, test.afterThird, listed(t, store, name, es.Position{Name: name, Version: 3}), name)

		_, err := store.Newest(t.Context(), name)
		assert.ErrorIs(t, err, test.newestErr, name)
		_, err = store.NullVersion(t.Context(), name)
		assert.ErrorIs(t, err, test.nullErr, name)
	}
}

// TestListingSkipsDamagedObject checks that no version below a damaged one passes for the latest.
func TestListingSkipsDamagedObject(t *testing.T) {
	store := newStore(t, startIndex(t))
	addHistory(t, store, "a", "numbered numbered")
	addHistory(t, store, "b", "numbered")
	require.NoError(t, store.Metadata.Document("wrong").Overwrite(t.Context(), es.Metadata{Name: "a", Version: 3}))

	assert.Equal(t, "damaged 1*", listed(t, store, "", es.Position{}))
}

// TestListingAfterInvalidName checks that a listing drops no name that the index sorts after it.
func TestListingAfterInvalidName(t *testing.T) {
	store := newStore(t, startIndex(t))
	addHistory(t, store, "\U0001F408", "numbered")

	assert.Equal(t, "1*", listed(t, store, "", es.Position{Name: "\xff"}))
}

// TestFailedListing checks that a listing that fails does not look empty. The store deletes an
// empty bucket, and the parts of an upload that is not listed.
func TestFailedListing(t *testing.T) {
	store := newStore(t, startIndex(t))
	canceled, cancel := context.WithCancel(t.Context())
	cancel()

	for _, after := range []es.Position{{}, {Name: "cat", Version: 2}} {
		var errs []error
		for _, err := range store.Versions(canceled, "", &after) {
			errs = append(errs, err)
		}
		assert.Error(t, errors.Join(errs...), "%+v", after)
	}
}

// TestRemove checks that a removal takes no other visible version, and uncovers no replaced one.
func TestRemove(t *testing.T) {
	store := newStore(t, startIndex(t))

	for _, test := range []struct {
		history string
		number  int
		want    string
	}{
		{"null numbered numbered", 3, "2* 1"},
		{"null native null null", 4, "2*"},
		{"numbered null null-marker", 3, "1*"},
		{"null null null", 2, "3*"},
	} {
		name := test.history + "/cat"
		versions := addHistory(t, store, name, test.history)

		require.NoError(t, store.Remove(t.Context(), versions[test.number-1], lock.Actor{}))
		assert.Equal(t, test.want, listed(t, store, name, es.Position{}), name)
	}
}

// TestFailedRemoval checks that a version stays while one that it has replaced cannot be removed.
func TestFailedRemoval(t *testing.T) {
	proxyURL, setFault := gate.HTTP(t, startIndex(t))
	store := newStore(t, proxyURL)
	versions := addHistory(t, store, "cat", "null null")
	setFault(func(r *http.Request, body string) (int, string) {
		if strings.HasSuffix(r.URL.Path, "/_bulk") && strings.Contains(body, "cat_1") {
			return http.StatusBadRequest, "{}"
		}
		return 0, ""
	})

	require.Error(t, store.Remove(t.Context(), versions[1], lock.Actor{}))
	assert.Equal(t, "2*", listed(t, store, "cat", es.Position{}))
}

// TestRemoveEachStopsAtError checks that an unreadable version is neither skipped nor removed.
func TestRemoveEachStopsAtError(t *testing.T) {
	unreadable := errors.New("unreadable")
	versions := func(yield func(es.Metadata, error) bool) { yield(es.Metadata{}, unreadable) }

	var store Store
	assert.ErrorIs(t, store.RemoveEach(t.Context(), versions, IsNative), unreadable)
}

// TestEndUpload checks that an ended upload is no longer listed.
func TestEndUpload(t *testing.T) {
	store := newStore(t, startIndex(t))
	addHistory(t, store, "upload", "null-marker")

	require.NoError(t, store.EndUpload(t.Context(), "upload"))
	assert.Empty(t, listed(t, store, "upload", es.Position{}))
}

// TestMoreVersionsThanOnePage checks that no version is missed between two pages or two batches.
func TestMoreVersionsThanOnePage(t *testing.T) {
	const count = PageSize + 2
	indexURL := startIndex(t)
	store := newStore(t, indexURL)

	var bulk bytes.Buffer // one request is much faster than one for each version
	for number := 1; number <= count; number++ {
		fmt.Fprintf(&bulk, `{"index":{"_id":"cat_%d"}}`+"\n", number)
		fmt.Fprintf(&bulk, `{"name":"cat","version":%d}`+"\n", number)
	}
	response, err := http.Post(indexURL+"/metadata/_bulk", "application/x-ndjson", &bulk)
	require.NoError(t, err)
	require.NoError(t, response.Body.Close())
	require.NoError(t, store.RefreshListings(t.Context()))

	next := int64(count)
	isOld := func(version es.Metadata) bool {
		require.Equal(t, next, version.Version)
		next--
		return version.Version < count
	}
	versions := store.AllVersions(t.Context(), "cat", &es.Position{})
	require.NoError(t, store.RemoveEach(t.Context(), versions, isOld))
	assert.Equal(t, fmt.Sprint(count, "*"), listed(t, store, "cat", es.Position{}))
}
