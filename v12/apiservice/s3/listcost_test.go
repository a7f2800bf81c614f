package s3

import (
	"encoding/json"
	"encoding/xml"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/chapter12/tenants/buckets"
	"gostore/tools/gate"
)

// bulkLoad gives each name versions of these kinds, the oldest first.
func bulkLoad(t *testing.T, indexURL, history string, names ...string) {
	var bulk strings.Builder
	for _, name := range names {
		for i, kind := range strings.Fields(history) {
			version := versionOfKind(kind)
			version.Name = name
			version.Version = int64(i + 1)
			document, err := json.Marshal(version)
			require.NoError(t, err)

			fmt.Fprintf(&bulk, `{"create":{"_id":"%s_%d"}}`+"\n%s\n", name, version.Version, document)
		}
	}
	sendBulk(t, indexURL, bulk.String())
}

func sendBulk(t *testing.T, indexURL, lines string) {
	response, err := http.Post(indexURL+"/metadata/_bulk", "application/json", strings.NewReader(lines))
	require.NoError(t, err)
	require.NoError(t, response.Body.Close())
	require.Equal(t, http.StatusOK, response.StatusCode)
}

// namesInFolders returns the names of a bucket's keys.
func namesInFolders(bucket string, folders, keysEach int) []string {
	var names []string
	for i := range folders * keysEach {
		names = append(names, fmt.Sprintf("%s/%03d/%04d", bucket, i/keysEach, i%keysEach))
	}
	return names
}

// listCost counts what a client asks Elasticsearch for.
type listCost struct{ skims, outlines, documents atomic.Int64 }

func (c *listCost) count(_ *http.Request, body string) (int, string) {
	var request struct {
		Size   int64
		Stored string `json:"stored_fields"`
	}
	_ = json.Unmarshal([]byte(body), &request) // other requests cost nothing

	if request.Stored == "_none_" {
		c.skims.Add(1)
		c.outlines.Add(request.Size)
	} else {
		c.documents.Add(request.Size)
	}
	return 0, ""
}

// TestListingFetchesWhatItReturns checks that a page costs one document for each key, and one that
// shows whether there are more. A folder costs one only if it begins with a delete marker.
func TestListingFetchesWhatItReturns(t *testing.T) {
	indexURL := startIndex(t)
	proxyURL, setFault := gate.HTTP(t, indexURL)
	store := newTestStoreAt(t, proxyURL)

	bulkLoad(t, indexURL, "null", namesInFolders("photos", 30, 100)...)
	bulkLoad(t, indexURL, "numbered marker", namesInFolders("backups", 10, 150)...)
	bulkLoad(t, indexURL, "null hiding", namesInFolders("unswept", 10, 150)...)
	bulkLoad(t, indexURL, "numbered", "backups/005/live", "backups/x", "backups/y", "unswept/x")

	for _, test := range []struct {
		listing          listing
		items, documents int
	}{
		{listing{bucket: "photos", limit: maxKeys, onlyCurrent: true}, 1000, 1001},
		{listing{bucket: "photos", limit: 1, onlyCurrent: true}, 1, 2},
		{listing{bucket: "photos", delimiter: "/", limit: maxKeys, onlyCurrent: true}, 30, 0},
		{listing{bucket: "photos", delimiter: "/", limit: maxKeys}, 30, 0},
		{listing{bucket: "backups", limit: maxKeys, onlyCurrent: true}, 3, 3},
		{listing{bucket: "backups", limit: 1, onlyCurrent: true}, 1, 2},
		{listing{bucket: "backups", delimiter: "/", limit: maxKeys, onlyCurrent: true}, 3, 2},
		{listing{bucket: "backups", delimiter: "/", limit: maxKeys}, 12, 12},
		{listing{bucket: "backups", limit: 1}, 1, 2},
		{listing{bucket: "unswept", delimiter: "/", limit: maxKeys, onlyCurrent: true}, 1, 1},
	} {
		var cost listCost
		setFault(cost.count)

		items, _, err := store.listPage(t.Context(), test.listing, es.Position{})
		require.NoError(t, err)
		assert.Equal(t, test.items, len(items), "%+v", test.listing)
		assert.EqualValues(t, test.documents, cost.documents.Load(), "%+v", test.listing)
		assert.LessOrEqual(t, cost.skims.Load(), int64(4), "%+v", test.listing)
	}
}

// TestListingReadsLittleOfWhatItSkips lists a key with many versions, and large folders. Together
// they may cost one page of the largest size, after the first page.
func TestListingReadsLittleOfWhatItSkips(t *testing.T) {
	indexURL := startIndex(t)
	proxyURL, setFault := gate.HTTP(t, indexURL)
	store := newTestStoreAt(t, proxyURL)

	manyVersions := strings.Repeat("numbered ", 4*buckets.PageSize+10)
	bulkLoad(t, indexURL, manyVersions, "photos/a", "photos/b/x", "photos/c/x", "photos/d/x")

	var cost listCost
	setFault(cost.count)

	query := listing{bucket: "photos", delimiter: "/", limit: maxKeys, onlyCurrent: true}
	items, _, err := store.listPage(t.Context(), query, es.Position{})
	require.NoError(t, err)
	require.Len(t, items, 4)
	require.EqualValues(t, 1, cost.documents.Load())
	require.Less(t, cost.outlines.Load(), int64(maxKeys+5*buckets.PageSize))
}

// TestListingSkipsFoldersOfSomeHundredKeys has folders of which several fit into one page of
// outlines. Reading them all would make a listing as slow as the bucket is large.
func TestListingSkipsFoldersOfSomeHundredKeys(t *testing.T) {
	const folders, keysEach = 16, 400
	indexURL := startIndex(t)
	proxyURL, setFault := gate.HTTP(t, indexURL)
	store := newTestStoreAt(t, proxyURL)
	bulkLoad(t, indexURL, "null", namesInFolders("photos", folders, keysEach)...)

	var cost listCost
	setFault(cost.count)
	all := listing{bucket: "photos", delimiter: "/", limit: maxKeys, onlyCurrent: true}
	items, _, err := store.listPage(t.Context(), all, es.Position{})

	require.NoError(t, err)
	require.Len(t, items, folders)
	require.Less(t, cost.outlines.Load(), int64(folders*keysEach/2))
}

// TestListingFetchesNoEndedUploads checks that the uploads since the last sweep cost no documents,
// and that skipping them hides no open upload, whichever version a page ends with.
func TestListingFetchesNoEndedUploads(t *testing.T) {
	proxyURL, setFault := gate.HTTP(t, startIndex(t))
	store := newTestStoreAt(t, proxyURL)
	bucket := store.newBucket("photos", buckets.Bucket{}, "")
	uploads := buckets.UploadsOf(bucket, store.settingsOf(bucket))

	for _, key := range strings.Fields("a b/1 b/2 c/1 d") {
		store.addVersions(uploads+"/"+key+buckets.IDSeparator+"1", "null-marker hiding")
		store.addVersions(uploads+"/"+key+buckets.IDSeparator+"3", "null-marker hiding hiding")
	}
	for _, key := range strings.Fields("a b/2 d") {
		store.addVersions(uploads+"/"+key+buckets.IDSeparator+"2", "null-marker")
	}

	for _, test := range []struct {
		query     string
		want      string
		documents int
	}{
		{"", "a b/2 d", 3},
		{"&delimiter=/", "a d b/", 3},
		{"&max-uploads=1", "a", 2},
		{"&max-uploads=2", "a b/2", 3},
		{"&key-marker=a&upload-id-marker=1", "a b/2 d", 3},
		{"&prefix=c", "", 0},
	} {
		var cost listCost
		setFault(cost.count)

		require.Equal(t, allowed, store.send("reader", "GET /"+bucket+"?uploads"+test.query))
		var result struct {
			Keys    []string `xml:"Upload>Key"`
			Folders []string `xml:"CommonPrefixes>Prefix"`
		}
		require.NoError(t, xml.Unmarshal(store.response.Body.Bytes(), &result))

		listed := slices.Concat(result.Keys, result.Folders)
		assert.Equal(t, test.want, strings.Join(listed, " "), test.query)
		assert.EqualValues(t, test.documents, cost.documents.Load(), test.query)
	}
}

// TestRepeatedWriteAddsNoSecondVersion lets Elasticsearch repeat the write of a new upload, and
// reads it back from a replica that lacks it. A second version would look like the upload's end, so
// the client would get an upload that no list shows.
func TestRepeatedWriteAddsNoSecondVersion(t *testing.T) {
	proxyURL, setFault := gate.HTTP(t, startIndex(t))
	store := newTestStoreAt(t, proxyURL)
	bucket := store.newBucket("photos", buckets.Bucket{}, "")

	setFault(func(r *http.Request, _ string) (int, string) {
		switch {
		case !strings.Contains(r.URL.Path, "/_doc/~uploads/"):
			return 0, ""
		case r.Method == http.MethodPut:
			return gate.Twice, ""
		}
		return http.StatusNotFound, `{"found":false}`
	})
	assert.Equal(t, "ServiceUnavailable", store.send("writer", "POST /"+bucket+"/cat?uploads"))

	setFault(nil)
	require.Equal(t, allowed, store.send("reader", "GET /"+bucket+"?uploads"))
	assert.Equal(t, 1, strings.Count(store.response.Body.String(), "<Upload>"))
}
