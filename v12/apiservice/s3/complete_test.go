package s3

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/chapter12/tenants/buckets"
	"gostore/common/hash"
	"gostore/common/names"
	"gostore/tools/gate"
)

// completionOf returns the body of a completion for requestFromText.
func completionOf(etag string, numbers ...int) string {
	var parts strings.Builder
	for _, number := range numbers {
		fmt.Fprintf(&parts, "<Part><PartNumber>%d</PartNumber><ETag>%s</ETag></Part>", number, etag)
	}
	return " | <CompleteMultipartUpload>" + parts.String() + "</CompleteMultipartUpload>"
}

// addPart adds a version of a part that is large enough for any place in an object.
func (s *testStore) addPart(id string, number int, etag string) es.Metadata {
	part := versionOfKind("null")
	part.Name = buckets.PartName(id, number)
	part.Headers["Etag"] = etag
	part.Blobs[0].Size = minPartSize
	part.Size = minPartSize + 1

	var err error
	part.Version, err = s.Metadata.Add(s.t.Context(), part)
	require.NoError(s.t, err)
	return part
}

// TestCompletionNeedsNoSearch fails if a completion waits for a refresh again, or sends a request
// for each part.
func TestCompletionNeedsNoSearch(t *testing.T) {
	proxyURL, setFault := gate.HTTP(t, startIndex(t))
	store := newTestStoreAt(t, proxyURL)
	object := store.newBucket("photos", buckets.Bucket{}, "") + "/cat"
	id := store.beginUpload("writer", "POST /"+object+"?uploads")

	var numbers []int
	for number := 2; number <= 100; number++ {
		store.addPart(id, number, "tag")
		numbers = append(numbers, number)
	}

	var searches, readsOfParts atomic.Int64
	setFault(func(r *http.Request, body string) (int, string) {
		if strings.HasSuffix(r.URL.Path, "/_refresh") || strings.HasSuffix(r.URL.Path, "/_search") {
			searches.Add(1)
		}
		if strings.Contains(r.URL.Path+body, "parts/"+id) {
			readsOfParts.Add(1)
		}
		return 0, ""
	})

	require.Equal(t, allowed, store.send("writer", "POST /"+object+"?uploadId="+id+completionOf("tag", numbers...)))
	assert.Zero(t, searches.Load())
	assert.EqualValues(t, 3, readsOfParts.Load(), "the first versions, the missing second ones, and the pieces")
}

// TestCompletionTakesNewestPart fails if an object can get a part that was replaced or removed.
func TestCompletionTakesNewestPart(t *testing.T) {
	indexURL := startIndex(t)
	store := newTestStoreAt(t, indexURL)
	object := store.newBucket("photos", buckets.Bucket{}, "") + "/cat"
	id := store.beginUpload("writer", "POST /"+object+"?uploads")

	complete := func(etag string, numbers ...int) string {
		return store.send("writer", "POST /"+object+"?uploadId="+id+completionOf(etag, numbers...))
	}
	damage := func(part es.Metadata) {
		digest := hash.Of([]byte(part.Name)).Hex() // a name with a NUL has a padded ID
		start := "~" + part.Name[1:]
		padding := strings.Repeat("~", names.MaxBytes+1-len(start)-len(digest))
		sendBulk(t, indexURL, fmt.Sprintf(`{"index":{"_id":"%s_%d"}}`+"\n{}\n", start+padding+digest, part.Version))
	}

	store.addPart(id, 2, "new")

	swept := store.addPart(id, 3, "old")
	replaced := store.addPart(id, 3, "old")
	store.addPart(id, 3, "old")
	store.addPart(id, 3, "new")
	damage(replaced)

	removed := store.addPart(id, 4, "new")
	require.NoError(t, store.Metadata.RemoveVersions(t.Context(), swept, removed))

	store.addPart(id, 5, "old")
	damage(store.addPart(id, 5, "new"))

	assert.Equal(t, "InvalidPart", complete("old", 3))
	assert.Equal(t, "InvalidPart", complete("new", 2, 4))
	assert.Equal(t, "InvalidPart", complete("new", 2, 6))
	assert.Equal(t, "InvalidPartOrder", complete("new", 2, 2))
	assert.Equal(t, "InvalidArgument", complete("new", 2, maxParts+1))
	assert.Equal(t, "InternalError", complete("old", 5))
	assert.Equal(t, allowed, complete("new", 2, 3))
}
