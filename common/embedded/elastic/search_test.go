package elastic

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// document has the same JSON in a request and in a response.
type document struct {
	Name    string   `json:"name"`
	Version int      `json:"version"`
	Blobs   []string `json:"blobs"`
}

func (d document) String() string {
	text, _ := json.Marshal(d) // never fails
	return string(text)
}

// model is the documents of an index, by ID.
type model map[string]document

// sorted returns the sources by name. order is 1 for ascending versions, and -1 for descending ones.
func (m model) sorted(order int) []string {
	documents := slices.SortedFunc(maps.Values(m), func(a, b document) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), order*cmp.Compare(a.Version, b.Version))
	})

	var sources []string
	for _, d := range documents {
		sources = append(sources, d.String())
	}
	return sources
}

// TestSearchesSeeLastRefresh makes random changes. Searches must see the state of the last refresh,
// and a scroll that of its start, while replaced writes are being removed.
func TestSearchesSeeLastRefresh(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	dir := t.TempDir()
	s := start(t, dir)
	s.must(createIndex)

	current := model{}
	refreshed := model{}
	for round := range 10 {
		scroll := s.search(`POST /i/_search?scroll=15m {"size":1,"sort":[{"_doc":{"order":"asc"}}],` +
			`"query":{"exists":{"field":"blobs"}}}`)
		wantInScroll := refreshed.sorted(1)

		for range 25 {
			s.changeRandomly(random, current)
			if random.IntN(4) == 0 {
				s.must("POST /i/_refresh")
				refreshed = maps.Clone(current)
			}
			s.requireSearches(refreshed)
		}
		require.ElementsMatch(t, wantInScroll, s.readScroll(scroll))

		if round%3 == 0 {
			require.NoError(t, s.Close())
			s = start(t, dir)
			refreshed = maps.Clone(current)
		}
	}
}

// changeRandomly writes or deletes a document. Each ID has versions of its own, so no two sort alike.
func (s testServer) changeRandomly(random *rand.Rand, current model) {
	const ids = 8
	number := random.IntN(ids)
	id := fmt.Sprint(number)

	if random.IntN(4) == 0 {
		s.must("POST /i/_bulk {\"delete\":{\"_id\":%q}}\n", id)
		delete(current, id)
		return
	}

	names := []string{"", "a", "a\x00", "a\x00\x00b", "a\x01", "世"}
	current[id] = document{
		Name:    names[random.IntN(len(names))],
		Version: number + ids*(random.IntN(100)-50),
		Blobs:   []string{fmt.Sprint(random.Int())},
	}
	s.must("PUT /i/_doc/%s %s", id, current[id])
}

func (s testServer) requireSearches(want model) {
	s.t.Helper()

	const sortBy = `"track_total_hits":false,"sort":[{"name":{"order":"asc"}},{"version":{"order":"%s"}}]`
	for word, order := range map[string]int{"asc": 1, "desc": -1} {
		require.Equal(s.t, want.sorted(order), s.readPages(fmt.Sprintf(sortBy, word)), word)
	}

	for _, query := range []string{
		`{"ids":{"values":["0","1","2","3","4","5","6","7"]}}`,
		`{"range":{"blobs":{"gte":"0"}}}`,
		`{"range":{"_seq_no":{"gt":-1}}}`,
	} {
		found := s.search(`POST /i/_search {"query":` + query + `}`)
		require.ElementsMatch(s.t, want.sorted(1), found.sources(), query)
	}
}

// readPages returns the sources of a sorted search, which it reads three at a time.
func (s testServer) readPages(sort string) []string {
	var all []string
	after := ""
	for {
		sources := s.search(`POST /i/_search {"size":3,` + sort + after + `}`).sources()
		if len(sources) == 0 {
			return all
		}
		all = append(all, sources...)

		var last document
		require.NoError(s.t, json.Unmarshal([]byte(all[len(all)-1]), &last))
		position, _ := json.Marshal([]any{last.Name, last.Version}) // never fails
		after = `,"search_after":` + string(position)
	}
}

// readScroll returns the sources of the first page and of all others, and ends the scroll.
func (s testServer) readScroll(first page) []string {
	request := `/_search/scroll {"scroll_id":"` + first.Scroll + `"}`
	defer s.must("DELETE %s", request)

	var all []string
	for next := first; len(next.Hits.Hits) > 0; next = s.search("POST " + request) {
		all = append(all, next.sources()...)
	}
	return all
}
