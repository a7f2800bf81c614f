package conformance

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/common/embedded/elastic"
)

// must sends a request that has to succeed, and returns the response.
func (e *elasticsearch) must(t *testing.T, format string, args ...any) []byte {
	status, answer := e.send(t, fmt.Sprintf(format, args...))
	require.Less(t, status, http.StatusMultipleChoices, answer)
	return []byte(answer)
}

type shard struct {
	Routing struct {
		Primary bool
		Node    string
	}
	Commit struct {
		Data struct {
			History string `json:"history_uuid"`
		} `json:"user_data"`
	}
	Seq struct {
		Max int64 `json:"max_seq_no"`
	} `json:"seq_no"`
}

// follow reads an index as the journal does. It returns the histories of its shards, and the IDs of its documents.
func (e *elasticsearch) follow(t *testing.T, index string) (histories, ids []string) {
	var stats struct {
		Indices map[string]struct{ Shards map[int][]shard }
	}
	require.NoError(t, json.Unmarshal(e.must(t, "GET /%s/_stats/docs?level=shards", index), &stats))
	all := stats.Indices[index].Shards
	require.Contains(t, string(e.must(t, "GET /%s", index)), fmt.Sprintf(`"number_of_shards":"%d"`, len(all)))
	e.must(t, "POST /%s/_refresh", index)
	for n := range len(all) {
		require.True(t, all[n][0].Routing.Primary)
		histories = append(histories, all[n][0].Commit.Data.History)
		var found struct {
			Hits struct{ Hits []map[string]any }
		}
		require.NoError(t, json.Unmarshal(e.must(t, `POST /%s/_search?preference=_shards:%d%%7C_only_nodes:%s {"size":1000,`+
			`"query":{"range":{"_seq_no":{"lte":%d}}}}`,
			index, n, all[n][0].Routing.Node, all[n][0].Seq.Max), &found))
		require.NotEmpty(t, found.Hits.Hits)
		for _, hit := range found.Hits.Hits {
			ids = append(ids, hit["_id"].(string))

			var routed struct{ Shards [][]struct{ Shard int } }
			require.NoError(t, json.Unmarshal(e.must(t, "POST /%s/_search_shards?routing=%s", index, hit["_id"]), &routed))
			require.Len(t, routed.Shards, 1)
			require.Equal(t, n, routed.Shards[0][0].Shard)
		}
	}
	return histories, ids
}

// shards checks that each document is in one shard after a split, and that every copy has a new history.
func shards(t *testing.T, e *elasticsearch) {
	var want []string
	for i := range 20 {
		want = append(want, strconv.Itoa(i))
		e.must(t, "PUT /@a/_doc/%d {}", i)
	}
	old, _ := e.follow(t, "@a")
	e.must(t, "PUT /@a/_block/write")
	e.must(t, `POST /@a/_split/@b {"settings":{"index.number_of_shards":2}}`)
	e.must(t, "DELETE /@a")
	e.must(t, `POST /@b/_clone/@a {"settings":{"index.blocks.write":null}}`)
	e.must(t, "PUT /@a/_doc/late {}")
	for index, want := range map[string][]string{"@b": want, "@a": append(want, "late")} {
		histories, ids := e.follow(t, index)
		require.ElementsMatch(t, want, ids)
		require.Len(t, histories, 2)
		require.NotContains(t, old, histories[0])
		old = append(old, histories...)
	}
}

// TestCopySurvivesRestart checks the history too: a new one would look like a restored snapshot.
func TestCopySurvivesRestart(t *testing.T) {
	dir := t.TempDir()
	var histories, ids [2][]string
	for run := range 2 {
		server, err := elastic.Listen("127.0.0.1:0", dir)
		require.NoError(t, err)
		e := &elasticsearch{server.URL(), "restart-"}
		if run == 0 {
			shards(t, e)
		}
		histories[run], ids[run] = e.follow(t, "@a")
		require.NoError(t, server.Close())
	}
	require.Equal(t, histories[0], histories[1])
	require.Equal(t, ids[0], ids[1])
}
