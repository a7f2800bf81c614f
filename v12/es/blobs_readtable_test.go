package es_test

import (
	"net/http"
	"strconv"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/tools/gate"
)

// threePages is a number of documents that may have long lists.
const threePages = 40

// withSummary returns the source of a version with pieces.
func withSummary(i int) string {
	return `{"summary":"e30=","blobs":[` + entryOf(strconv.Itoa(i)) + `]}`
}

func opensScroll(r *http.Request) bool {
	return r.URL.Query().Has("scroll")
}

func continuesScroll(r *http.Request) bool {
	return r.Method == http.MethodPost && r.URL.Path == "/_search/scroll"
}

// TestTableIsCompleteOrFails loses the second page of a scroll. No check would notice the
// missing references, so a count would call their blobs safe.
func TestTableIsCompleteOrFails(t *testing.T) {
	s, setFault := newServer(t).behindProxy(t)
	references := referencesOf(t, s.client(t))
	s.putDocuments(t, "x", threePages, withSummary)

	for _, response := range []struct {
		status int
		body   string
	}{
		{gate.Twice, ""},
		{gate.Lost, ""},
		{http.StatusNotFound, `{"error":{"type":"search_phase_execution_exception"},"status":404}`},
		{http.StatusServiceUnavailable, `{"error":{"type":"exception"},"status":503}`},
		{http.StatusOK, `{"_shards":{"total":2,"failed":1},"hits":{"hits":[{}]}}`},
		{http.StatusOK, `{"hits":{"hits":[]}}`},
	} {
		var numPages atomic.Int64
		setFault(func(r *http.Request, _ string) (int, string) {
			if continuesScroll(r) && numPages.Add(1) == 1 {
				return response.status, response.body
			}
			return passOn, ""
		})

		requireUnavailable(t, errorOf(references.ReadTable(t.Context(), everything())), "")
	}

	var numCleared atomic.Int64
	setFault(func(r *http.Request, _ string) (int, string) {
		if r.Method == http.MethodDelete {
			numCleared.Add(1)
		}
		return passOn, ""
	})
	referenced, _ := tableOf(t, references, everything())
	require.Len(t, referenced, threePages)
	require.NotZero(t, numCleared.Load(), "the scrolls stay open")
}

func TestPartialTable(t *testing.T) {
	requireNoPartialResult(t, func(c *es.Client) error {
		if err := c.References().Refresh(t.Context()); err != nil {
			return err
		}
		return errorOf(c.References().ReadTable(t.Context(), everything()))
	})
}

// TestTableOfRewrittenDocuments writes all documents again before each page, as Confirm does.
// That gives them new sequence numbers, and new places in the index.
func TestTableOfRewrittenDocuments(t *testing.T) {
	s, setFault := newServer(t).behindProxy(t)
	references := referencesOf(t, s.client(t))
	s.putDocuments(t, "x", threePages, withSummary)

	setFault(func(r *http.Request, _ string) (int, string) {
		if continuesScroll(r) {
			s.putDocuments(t, "x", threePages, withSummary)
			s.send(t, http.MethodPost, "/@/_refresh", "")
		}
		return passOn, ""
	})
	referenced, _ := tableOf(t, references, everything())
	require.Len(t, referenced, threePages)
}

// TestTableFollowsMovingBlobs passes a piece from its upload to a version before each scroll of
// a table, and a part to its object before the last. All these blobs are needed the whole time.
func TestTableFollowsMovingBlobs(t *testing.T) {
	ctx := t.Context()
	direct := newServer(t)
	client := direct.client(t)

	pieces := []string{"a", "b", "c", "d", "last"}
	for _, piece := range pieces {
		addRecords(t, client, piece, es.Record{Blob: blobOf(piece)})
	}
	addVersion(t, client, whole("part", "part"))

	s, setFault := direct.behindProxy(t)
	references := referencesOf(t, s.client(t))

	var numScrolls atomic.Int64
	setFault(func(r *http.Request, _ string) (int, string) {
		if !opensScroll(r) {
			return passOn, ""
		}

		// The release becomes visible before the version does.
		piece := pieces[numScrolls.Add(1)-1]
		addVersion(t, client, whole(piece, piece))
		assert.NoError(t, client.Uploads().Release(ctx, []es.Record{{Upload: piece, Number: 1}}))
		assert.NoError(t, client.Uploads().Refresh(ctx))

		if piece == "last" {
			addVersion(t, client, inPieces("assembled", "part", "part"))
			direct.send(t, http.MethodPut, "/@/_doc/part_1", `{"version":1,"removed":true}`)
			assert.NoError(t, client.RefreshVersions(ctx))
		}
		return passOn, ""
	})

	referenced, _ := tableOf(t, references, everything())
	require.Equal(t, sizesOf(append(pieces, "part")...), sizesIn(referenced))
}

// TestTableFollowsBlobsBetweenVersions passes one blob from a long list to a short one, and
// another the other way. It tries that before each scroll.
func TestTableFollowsBlobsBetweenVersions(t *testing.T) {
	direct := newServer(t)
	s, setFault := direct.behindProxy(t)
	references := referencesOf(t, s.client(t))

	store := func(long int) {
		direct.putDocuments(t, "x", 2, func(i int) string {
			if i == long {
				return withSummary(i)
			}
			return `{"blobs":[` + entryOf(strconv.Itoa(i)) + `]}`
		})
		direct.send(t, http.MethodPost, "/@/_refresh", "")
	}

	for scroll := range int64(5) {
		store(0)

		var numScrolls atomic.Int64
		setFault(func(r *http.Request, _ string) (int, string) {
			if opensScroll(r) && numScrolls.Add(1) == scroll+1 {
				store(1)
			}
			return passOn, ""
		})

		referenced, _ := tableOf(t, references, everything())
		require.Equal(t, sizesOf("0", "1"), sizesIn(referenced), "scroll %d", scroll)
	}
}

// TestTableOfReadOnlyIndex checks that counts go on while the disk of Elasticsearch is full, and
// that "ok-to-stop" gets no evidence.
func TestTableOfReadOnlyIndex(t *testing.T) {
	s := newServer(t)
	client := s.client(t)
	references := referencesOf(t, client)
	addVersion(t, client, whole("x", "a"))
	s.send(t, http.MethodPut, "/@/_block/write", "")

	scope := everything()
	referenced, _ := tableOf(t, references, scope)
	require.Equal(t, sizesOf("a"), sizesIn(referenced))

	scope.Fresh = true
	require.Error(t, errorOf(references.ReadTable(t.Context(), scope)))
}

// TestLongListsComeInShortPages counts the pages after the first. Thousands of the longest lists in
// one response would exhaust the heap of Elasticsearch.
func TestLongListsComeInShortPages(t *testing.T) {
	s, setFault := newServer(t).behindProxy(t)
	references := referencesOf(t, s.client(t))

	var numPages atomic.Int64
	setFault(func(r *http.Request, _ string) (int, string) {
		if continuesScroll(r) {
			numPages.Add(1)
		}
		return passOn, ""
	})

	list := "[" + entryOf("a") + "]"
	for source, wantPages := range map[string]int64{
		`{"size":1,"blobs":` + list + `}`:                  0,
		`{"size":1,"summary":"e30=","blobs":` + list + `}`: 4,
		`{"size":9000000000,"blobs":` + list + `}`:         4,
		`{"removed":true}`:                                 0,
	} {
		s.putDocuments(t, "x", threePages, func(int) string { return source })
		tableOf(t, references, es.Scope{From: "0", To: "g", Removed: true})
		require.Equal(t, wantPages, numPages.Swap(0), source)
	}
}

// TestTombstonesComeByLength counts the responses with lists. Short lists share one, but long ones
// and those of unknown length come four at a time.
func TestTombstonesComeByLength(t *testing.T) {
	s, setFault := newServer(t).behindProxy(t)
	references := referencesOf(t, s.client(t))

	var numReads atomic.Int64
	setFault(func(r *http.Request, _ string) (int, string) {
		if continuesScroll(r) || r.URL.Path == "/_mget" {
			numReads.Add(1)
		}
		return passOn, ""
	})

	for length, wantReads := range map[string]int64{`"removedPieces":1,`: 1, `"removedPieces":32768,`: 10, "": 10} {
		s.putDocuments(t, "x", 40, func(i int) string {
			return `{"removed":true,` + length + `"removedBlobs":[` + entryOf(strconv.Itoa(i)) + `]}`
		})

		_, found := tableOf(t, references, es.Scope{From: "0", To: "g", Removed: true})
		require.Len(t, found, 40)
		require.Equal(t, wantReads, numReads.Swap(0), length)
	}
}
