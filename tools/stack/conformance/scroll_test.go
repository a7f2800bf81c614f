package conformance

import (
	"encoding/json"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"
)

// unsortedPage is a response to a search in the order of the index.
type unsortedPage struct {
	ID   string `json:"_scroll_id"`
	Hits struct {
		Total struct{ Value int }
		Hits  []struct {
			Source  json.RawMessage `json:"_source"`
			Matched []string        `json:"matched_queries"`
		}
	}
}

// references sends the searches with which chapter 12 reads the references to blobs.
func references(t *testing.T, e *elasticsearch) {
	const byDoc = `"sort":[{"_doc":{"order":"asc"}}]`
	const next = `POST /_search/scroll {"scroll":"15m","scroll_id":%q}`
	search := func(format string, args ...any) (page unsortedPage) {
		require.NoError(t, json.Unmarshal(e.must(t, format, args...), &page))
		return page
	}

	e.must(t, `PUT /@a {"mappings":{"properties":{"blobs":{"type":"keyword"},"size":{"type":"long"},`+
		`"removedAt":{"type":"long"},"summary":{"type":"binary","doc_values":true}}}}`)
	for id, source := range []string{
		`{"blobs":["a:1","b:1"],"size":2}`, `{"blobs":"c:1"}`,
		`{"blobs":"d:9","size":9}`, `{"blobs":"e:1","summary":"e30="}`, `{}`, `{"removedAt":1}`, `{"removedAt":2}`,
	} {
		e.must(t, "PUT /@a/_doc/%d %s", id, source)
	}
	e.must(t, "POST /@a/_refresh")

	named := search(`POST /@a/_search {%s,"size":9,"_source":false,"query":{"bool":{"should":[`+
		`{"prefix":{"blobs":{"value":"a","_name":"A"}}},{"prefix":{"blobs":{"value":"b","_name":"B"}}},`+
		`{"prefix":{"blobs":{"value":"x","_name":"X"}}}]}}}`, byDoc)
	require.Len(t, named.Hits.Hits, 1)
	require.ElementsMatch(t, []string{"A", "B"}, named.Hits.Hits[0].Matched)

	old := search(`POST /@a/_search {%s,"size":9,"query":{"range":{"removedAt":{"lt":2}}}}`, byDoc)
	require.Len(t, old.Hits.Hits, 1)

	first := search(`POST /@a/_search?scroll=15m {%s,"size":1,"track_total_hits":true,`+
		`"_source":{"includes":["blobs"]},`+
		`"query":{"bool":{"filter":{"exists":{"field":"blobs"}},"must_not":{"bool":{"should":[`+
		`{"exists":{"field":"summary"}},{"range":{"size":{"gte":9}}}]}}}}}`, byDoc)
	require.Equal(t, 2, first.Hits.Total.Value)

	// A scroll does not see later changes.
	e.must(t, "PUT /@a/_doc/0 {}")
	e.must(t, "PUT /@a/_doc/1 {}")
	e.must(t, "POST /@a/_refresh")
	second := search(next, first.ID)
	require.ElementsMatch(t, []string{`{"blobs":["a:1","b:1"]}`, `{"blobs":"c:1"}`},
		[]string{string(first.Hits.Hits[0].Source), string(second.Hits.Hits[0].Source)})
	require.Empty(t, search(next, second.ID).Hits.Hits)

	e.must(t, `DELETE /_search/scroll {"scroll_id":%q}`, second.ID)
	status, _ := e.send(t, `POST /_search/scroll {"scroll_id":"`+second.ID+`"}`)
	require.Equal(t, http.StatusNotFound, status)
}
