package es_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/tools/gate"
)

// walkSearch is a search of Changes or EachRecord.
type walkSearch struct {
	Size  int
	Query struct {
		Range struct {
			SeqNo  struct{ Gt, Lte int64 } `json:"_seq_no"`
			Upload struct{ Gte, Lt string }
		}
	}
}

// notingWalk returns a fault that only notes searches, and a function that returns those so far.
func notingWalk(t *testing.T) (gate.Fault, func() []walkSearch) {
	var mu sync.Mutex
	var searches []walkSearch

	fault := func(r *http.Request, body string) (int, string) {
		mu.Lock()
		defer mu.Unlock()

		if strings.HasSuffix(r.URL.Path, "/_search") {
			var search walkSearch
			assert.NoError(t, json.Unmarshal([]byte(body), &search))
			searches = append(searches, search)
		}
		return passOn, ""
	}
	return fault, func() []walkSearch {
		mu.Lock()
		defer mu.Unlock()
		return searches
	}
}

// stateAfterWrites writes source under each ID of a new index, so that write i has the _seq_no i.
// Later requests pass through fault.
func stateAfterWrites(t *testing.T, ids []string, source string, fault gate.Fault) es.State {
	s, setFault := newServer(t).behindProxy(t)
	client := s.client(t)

	var bulk strings.Builder
	for _, id := range ids {
		fmt.Fprintf(&bulk, `{"index":{"_id":%q}}`+"\n%s\n", id, source)
	}
	s.load(t, "@", bulk.String())
	require.NoError(t, client.RefreshVersions(t.Context()))

	state, err := client.Indices().State(t.Context())
	require.NoError(t, err)
	setFault(fault)
	return state
}

// TestUnavailableShard hides the primary, as the restart of a node does. The index may have writes
// that the journal lacks, so the error must not tell the operator to delete it.
func TestUnavailableShard(t *testing.T) {
	s, setFault := newServer(t).behindProxy(t)
	client := s.client(t)
	setFault(func(r *http.Request, _ string) (int, string) {
		if strings.HasSuffix(r.URL.Path, "/_stats/docs") {
			return http.StatusOK, `{"indices":{}}`
		}
		return passOn, ""
	})

	_, err := client.Indices().State(t.Context())
	require.ErrorContains(t, err, "start all Elasticsearch nodes")
	require.NotContains(t, err.Error(), "delete")
}

// changedIDs reads all pages of changes up to a _seq_no.
func changedIDs(t *testing.T, state es.State, upTo int64) []string {
	var ids []string
	after := int64(-1)
	for {
		page, last, err := state.Changes(t.Context(), 0, after, upTo)
		require.NoError(t, err)
		require.LessOrEqual(t, len(page), 1000)
		if len(page) == 0 {
			return ids
		}

		for _, change := range page {
			ids = append(ids, change.ID)
		}
		after = last
	}
}

func distinctIDs(count int) []string {
	ids := make([]string, count)
	for i := range ids {
		ids[i] = fmt.Sprint("document-", i)
	}
	return ids
}

// TestChangesCrossGaps has long runs of numbers without a document. They must neither end the walk,
// nor cause a search of all later documents.
func TestChangesCrossGaps(t *testing.T) {
	const gap = 4000 // the whole first window
	const highest = 10_000_000

	ids := distinctIDs(gap + 10)
	for i := range gap {
		ids[i] = ids[gap]
	}
	fault, searches := notingWalk(t)
	state := stateAfterWrites(t, ids, "{}", fault)
	state.Highest[0] = highest

	require.Equal(t, ids[gap:], changedIDs(t, state, highest))
	require.Less(t, len(searches()), 50, "the window does not grow")
	for _, search := range searches() {
		numbers := search.Query.Range.SeqNo
		require.Less(t, numbers.Lte-numbers.Gt, int64(1<<20), "a search of so many numbers may time out")
	}

	require.Equal(t, ids[gap:gap+3], changedIDs(t, state, gap+2))

	state.Highest[0] = 0
	require.Equal(t, ids[gap:], changedIDs(t, state, 1<<62), "the writes since the state was read are missing")
}

// TestChangesFetchWhatFits checks that Elasticsearch does not unpack the same lists for many pages.
func TestChangesFetchWhatFits(t *testing.T) {
	for _, field := range []string{"pieces", "removedPieces"} {
		t.Run(field, func(t *testing.T) {
			ids := distinctIDs(200)
			fault, searches := notingWalk(t)
			state := stateAfterWrites(t, ids, fmt.Sprintf(`{%q:2000}`, field), fault)

			require.Equal(t, ids, changedIDs(t, state, 1<<62))

			requested := 0
			for _, search := range searches() {
				requested += search.Size
			}
			require.Less(t, requested, len(ids)*5/4)
		})
	}
}

// TestChangesNeedFewSearches checks that the small first search does not make all searches small.
func TestChangesNeedFewSearches(t *testing.T) {
	ids := distinctIDs(2000)
	fault, searches := notingWalk(t)
	state := stateAfterWrites(t, ids, "{}", fault)

	require.Equal(t, ids, changedIDs(t, state, 1<<62))
	require.Less(t, len(searches()), 10)
}

// TestChangesOfSlowServer gets no response to large searches. The walk must go on with small ones,
// and a failure must never look like its end.
func TestChangesOfSlowServer(t *testing.T) {
	fault := func(_ *http.Request, body string) (int, string) {
		var search walkSearch
		_ = json.Unmarshal([]byte(body), &search) // other requests have no size
		if search.Size > 50 || search.Query.Range.SeqNo.Lte == 7 {
			return http.StatusOK, `{"hits":` // ErrUnreachable, without waiting for the timeout
		}
		return passOn, ""
	}
	ids := distinctIDs(100)
	state := stateAfterWrites(t, ids, "{}", fault)

	require.Equal(t, ids, changedIDs(t, state, 1<<62))

	_, _, err := state.Changes(t.Context(), 0, -1, 7)
	require.ErrorIs(t, err, es.ErrUnreachable)
}
