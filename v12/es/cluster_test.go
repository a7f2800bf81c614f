package es_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/tools/stack"
)

// TestCluster checks that we understand the server's description of its nodes, shards and blocks.
func TestCluster(t *testing.T) {
	s := newServer(t)
	client := s.client(t)
	s.send(t, http.MethodPut, "/@-other", "")
	s.send(t, http.MethodPut, "/@-other/_block/write", "")

	cluster, err := client.Cluster(t.Context())
	require.NoError(t, err)
	require.NotEmpty(t, cluster.Members[cluster.Voters[0]].Address)
	require.NotEmpty(t, cluster.Copies["shard 0 of "+s.index])
	require.Empty(t, cluster.Blocks, "only an index that the store does not use is blocked")

	require.NoError(t, client.Indices().OpenSegments(t.Context()))
	s.send(t, http.MethodPut, "/@/_block/write", "")
	s.send(t, http.MethodPut, "/@-journal/_block/write", "")

	cluster, err = client.Cluster(t.Context())
	require.NoError(t, err)
	require.Equal(t, []es.Block{
		{Reason: s.expand("the index @ is blocked: index write (api)"), StopsPuts: true},
		{Reason: s.expand("the index @-journal is blocked: index write (api)")},
	}, cluster.Blocks)
}

// TestClusterBehindAlias checks that a block is still found after a recovery or a split.
func TestClusterBehindAlias(t *testing.T) {
	s := newServer(t)
	client := s.client(t)
	s.send(t, http.MethodPut, "/@/_block/write", "")
	s.send(t, http.MethodPost, "/@/_split/@-2", `{"settings":{"index.number_of_shards":2}}`)
	s.send(t, http.MethodPost, "/_aliases",
		`{"actions":[{"remove_index":{"index":"@"}},{"add":{"index":"@-2","alias":"@"}}]}`)

	cluster, err := client.Cluster(t.Context())
	require.NoError(t, err)
	require.Contains(t, cluster.Copies, s.expand("shard 1 of @-2"))
	require.Contains(t, cluster.Blocks,
		es.Block{Reason: s.expand("the index @-2 is blocked: index write (api)"), StopsPuts: true})
}

// TestClusterFindsUnsyncedIndex checks each way to set the durability. An index of release 1.3 has
// none, and then the server syncs each write.
func TestClusterFindsUnsyncedIndex(t *testing.T) {
	s := newServer(t)
	client := s.client(t)
	s.send(t, http.MethodPut, "/@-other", `{"settings":{"translog.durability":"async"}}`)

	for value, want := range map[string][]string{
		`null`:      nil,
		`"request"`: nil,
		`"REQUEST"`: nil,
		`"async"`:   {s.index},
		`"ASYNC"`:   {s.index},
	} {
		s.send(t, http.MethodPut, "/@/_settings", `{"index.translog.durability":`+value+`}`)

		cluster, err := client.Cluster(t.Context())
		require.NoError(t, err)
		require.Equal(t, want, cluster.Unsynced, value)
	}
}

// TestClusterReadOnly sets a block that also stops changes of the index itself, as a full disk does.
// It must be reported as a block, and not make the question fail.
func TestClusterReadOnly(t *testing.T) {
	s := newServer(t)
	if strings.Contains(s.send(t, http.MethodGet, "/_nodes/_local", ""), `"build_flavor":"`+stack.EmbeddedFlavor) {
		t.Skip("the embedded Elasticsearch has only one kind of block")
	}

	client := s.client(t)
	s.send(t, http.MethodPut, "/@/_settings", `{"index.blocks.read_only":true}`)
	defer s.send(t, http.MethodPut, "/@/_settings", `{"index.blocks.read_only":null}`)

	cluster, err := client.Cluster(t.Context())
	require.NoError(t, err)
	require.Len(t, cluster.Blocks, 1)
}
