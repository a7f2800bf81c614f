package es_test

import (
	"net/http"
	"path"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/tools/stack"
)

// TestCheckWritable checks that a block is noticed before any write has failed, that the refusal
// ends with the block, and that the probe writes nothing.
func TestCheckWritable(t *testing.T) {
	for _, block := range []string{"write", "read_only", "read_only_allow_delete"} {
		t.Run(block, func(t *testing.T) {
			s := newServer(t)
			isEmbedded := strings.Contains(s.send(t, http.MethodGet, "/_nodes/_local", ""), stack.EmbeddedFlavor)
			if isEmbedded && block != "write" {
				t.Skip("the embedded Elasticsearch has only one kind of block")
			}
			client := s.client(t)
			addVersion(t, client, es.Metadata{Name: "old"})

			s.send(t, http.MethodPut, "/@/_settings", `{"index.blocks.`+block+`":true}`)
			require.NoError(t, client.Ready(t.Context()))
			require.ErrorContains(t, client.CheckWritable(t.Context(), "old"), "blocked")
			require.ErrorContains(t, client.CheckWritable(t.Context(), "new"), "blocked")

			s.send(t, http.MethodPut, "/@/_settings", `{"index.blocks.`+block+`":null}`)
			require.NoError(t, client.CheckWritable(t.Context(), "old"))
			require.NoError(t, client.CheckWritable(t.Context(), "new"))

			require.Len(t, listVersions(t, client, ""), 1)
			require.EqualValues(t, 2, addVersion(t, client, es.Metadata{Name: "old"}))
			require.EqualValues(t, 1, addVersion(t, client, es.Metadata{Name: "new"}))
		})
	}
}

// TestProbeOfNewName acts as if the shard with one name were unavailable. A new name in another
// shard can still be written then, so it must not be refused.
func TestProbeOfNewName(t *testing.T) {
	s, setFault := newServer(t).behindProxy(t)
	client := s.client(t)
	addVersion(t, client, es.Metadata{Name: "old"})

	setFault(func(r *http.Request, _ string) (int, string) {
		switch path.Base(r.URL.Path) {
		case "_bulk", "_mget", "_search", "old_1", "old_2":
			return http.StatusServiceUnavailable, "{}"
		}
		return 0, ""
	})
	require.Error(t, client.Create(t.Context(), es.Metadata{Name: "old", Version: 2}))

	require.Error(t, client.CheckWritable(t.Context(), "old"))
	require.NoError(t, client.CheckWritable(t.Context(), "new"))
	require.EqualValues(t, 1, addVersion(t, client, es.Metadata{Name: "new"}))
}
