package compat

import (
	"cmp"
	"encoding/json"
	"net/http"
	"slices"

	"github.com/stretchr/testify/require"
)

// savedIndex is an index of one shard. The journal and the counter compare its history and its
// sequence numbers with those on the disks, so these are part of the store too.
type savedIndex struct {
	Aliases   json.RawMessage `json:"aliases"`
	Mappings  json.RawMessage `json:"mappings"`
	History   string          `json:"history"`
	LastWrite int64           `json:"lastWrite"` // the highest sequence number
	Documents []document      `json:"documents"` // in the order of their last writes
}

type document struct {
	ID     string          `json:"_id"`
	SeqNo  int64           `json:"_seq_no"`
	Source json.RawMessage `json:"_source"`
}

// readIndices returns all indices of a stopped store, by their real names.
func (s store) readIndices() map[string]savedIndex {
	var indices map[string]savedIndex
	s.decode(s.askElasticsearch(http.MethodGet, "/"+index+"*", ""), &indices)

	for name, saved := range indices {
		saved.History, saved.LastWrite = s.position(name)
		saved.Documents = s.documents(name)
		indices[name] = saved
	}
	return indices
}

// position returns the ID of an index's history, and the sequence number of its last write.
func (s store) position(name string) (history string, lastWrite int64) {
	stats := jsonFacts(s.t, s.askElasticsearch(http.MethodGet, "/"+name+"/_stats/docs?level=shards", ""))
	shard := ".indices." + name + ".shards.0"

	s.decode([]byte(stats[shard+".seq_no.max_seq_no"]), &lastWrite)
	return stats[shard+".commit.user_data.history_uuid"], lastWrite
}

// documents returns all documents of an index, in the order of their last writes.
func (s store) documents(name string) []document {
	s.askElasticsearch(http.MethodPost, "/"+name+"/_refresh", "")

	var found struct{ Hits struct{ Hits []document } }
	search := "/" + name + "/_search?seq_no_primary_term=true"
	s.decode(s.askElasticsearch(http.MethodPost, search, `{"size": 1000}`), &found)

	documents := found.Hits.Hits
	require.Less(s.t, len(documents), 1000, "the search may have left out documents")
	slices.SortFunc(documents, func(a, b document) int { return cmp.Compare(a.SeqNo, b.SeqNo) })
	return documents
}

// askElasticsearch sends a request that has to succeed, and returns the body of the response.
func (s store) askElasticsearch(method, path, body string) []byte {
	header := http.Header{"Content-Type": {"application/json"}}
	got := s.SendWith(s.t, method, s.Servers.URLs().Elasticsearch+path, header, []byte(body))
	require.Equal(s.t, http.StatusOK, got.Status, "%s %s: %.500s", method, path, got.Body)
	return got.Body
}

func (s store) decode(content []byte, into any) {
	require.NoError(s.t, json.Unmarshal(content, into), "%.500s", content)
}
