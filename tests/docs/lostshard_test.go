package docs

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
)

// TestLostShard replaces one of four shards of the index with an empty one, and does what recover
// says. No object may be lost, whether or not that shard has held the counter.
func TestLostShard(t *testing.T) {
	const numShards = 4

	onRealServers(t, []string{"v12"}, func(t *testing.T, s *store) {
		s.run(t, slices.Concat(sessionOf(t, operating, "Growing the metadata")...))
		var names []string
		for i := range 40 {
			names = append(names, fmt.Sprint("object-", i))
			s.put(t, names[i], "1")
		}
		requireObjects := func() {
			require.NoError(t, s.Cluster.Resume(t.Context()))
			for _, name := range names {
				s.requireVersions(t, name, "1")
			}
		}

		t.Log("the journal has everything")
		s.awaitJournal(t)
		s.loseShard(t, (s.shardOf(t, "counter")+1)%numShards)

		out, err := s.Cluster.Admin(t.Context(), "recover").CombinedOutput()
		require.Error(t, err)
		require.Regexp(t, `--accept-loss.*\):\n  it undoes nothing\n`, string(out))
		require.Regexp(t, `--accept-rollback\):\n(  .*\n)*  it loses versions: \d+, such as "object-`, string(out))
		require.Regexp(t, `recommended.*: gostore-admin recover --accept-loss --only-if-complete\n`, string(out))

		out, err = s.Cluster.Admin(t.Context(), "recover", "--accept-loss", "--only-if-complete").CombinedOutput()
		require.NoError(t, err, "%s", out)
		requireObjects()

		t.Log("the counter is lost, and another shard has a removal that the journal lacks")
		s.awaitJournal(t)
		require.NoError(t, s.Cluster.Maintenance.Stop())
		lost := s.shardOf(t, "counter")
		i := slices.IndexFunc(names, func(name string) bool { return s.shardOf(t, name+"_1") != lost })
		got := s.Send(t, http.MethodDelete, suite.ObjectURL(s.API[0], names[i])+"?version=1", nil)
		require.Equal(t, http.StatusNoContent, got.Status)
		s.loseShard(t, lost)

		out, err = s.Cluster.Admin(t.Context(), "recover").CombinedOutput()
		require.Error(t, err)
		require.Contains(t, string(out), fmt.Sprintf("it undoes deletions: 1, such as %q", names[i]))
		require.Contains(t, string(out), "no recommendation")

		out, err = s.Cluster.Admin(t.Context(), "recover", "--accept-loss").CombinedOutput()
		require.NoError(t, err, "%s", out)
		requireObjects()
	})
}

// shardOf returns the shard of the index that holds the document with this ID.
func (s *store) shardOf(t *testing.T, id string) int {
	got := s.Send(t, http.MethodGet, s.IndexURL()+"/_search_shards?routing="+id, nil)

	var found struct{ Shards [][]struct{ Shard int } }
	require.NoError(t, json.Unmarshal(got.Body, &found), "%s", got.Body)
	return found.Shards[0][0].Shard
}

// loseShard replaces a shard of the index with an empty one.
func (s *store) loseShard(t *testing.T, shard int) {
	var found struct {
		Shards [][]struct{ Index, Node string }
	}
	got := s.Send(t, http.MethodGet, s.IndexURL()+"/_search_shards", nil)
	require.NoError(t, json.Unmarshal(got.Body, &found), "%s", got.Body)
	primary := found.Shards[shard][0]

	which := fmt.Sprintf(`"index":%q,"shard":%d,"node":%q`, primary.Index, shard, primary.Node)
	commands := fmt.Appendf(nil, `{"commands":[{"cancel":{%s,"allow_primary":true}},
		{"allocate_empty_primary":{%[1]s,"accept_data_loss":true}}]}`, which)

	server := s.Servers.URLs().Elasticsearch
	header := http.Header{"Content-Type": {"application/json"}}
	got = s.SendWith(t, http.MethodPost, server+"/_cluster/reroute?filter_path=error", header, commands)
	require.Equal(t, http.StatusOK, got.Status, "%s", got.Body)

	health := server + "/_cluster/health/" + primary.Index + "?wait_for_status=green"
	require.Equal(t, http.StatusOK, s.Send(t, http.MethodGet, health, nil).Status)
}
