package s3

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/buckets"
	"gostore/chapter12/es"
	"gostore/tools/gate"
)

// TestListingReadsLittleOfWhatItSkips lists a key with many versions, and large folders. Only the
// first of them may cost a whole page.
func TestListingReadsLittleOfWhatItSkips(t *testing.T) {
	indexURL := startIndex(t)
	proxyURL, setFault := gate.HTTP(t, indexURL)
	store := newTestStoreAt(t, proxyURL)

	var bulk strings.Builder
	for _, key := range []string{"a", "b/x", "c/x"} {
		for number := 1; number <= buckets.PageSize+10; number++ {
			fmt.Fprintf(&bulk, `{"create":{"_id":"photos/%s_%d"}}`+"\n", key, number)
			fmt.Fprintf(&bulk, `{"name":"photos/%s","version":%d,"hash":"any"}`+"\n", key, number)
		}
	}
	response, err := http.Post(indexURL+"/metadata/_bulk", "application/json", strings.NewReader(bulk.String()))
	require.NoError(t, err)
	require.NoError(t, response.Body.Close())

	var requested atomic.Int64
	setFault(func(_ *http.Request, body string) (int, string) {
		var search struct{ Size int64 }
		if json.Unmarshal([]byte(body), &search) == nil && strings.Contains(body, "docvalue_fields") {
			requested.Add(search.Size)
		}
		return 0, ""
	})

	query := listing{bucket: "photos", delimiter: "/", limit: maxKeys, onlyCurrent: true}
	items, _, err := store.listPage(t.Context(), query, es.Position{})
	require.NoError(t, err)
	require.Len(t, items, 3)
	require.Less(t, requested.Load(), int64(2*buckets.PageSize))
}
