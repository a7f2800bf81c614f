package esreply_test

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/common/esreply"
)

func TestExplain(t *testing.T) {
	const hint = "check the disk"

	causedBy := map[string]any{"reason": "Search rejected due to missing shards\n[[x][0]]"}
	text := esreply.Explain(errors.New("Error 503"), causedBy)
	require.Contains(t, text, `Error 503: "Search rejected due to missing shards\n[[x][0]]"`)
	require.Contains(t, text, hint)

	require.Contains(t, esreply.Explain(errors.New("[type=index_create_block_exception]"), nil), hint)
	require.Equal(t, "busy", esreply.Explain(errors.New("busy"), map[string]any{"reason": nil}))
}

// TestIndexHealth checks that an index is used while it starts, or has some of its shards.
func TestIndexHealth(t *testing.T) {
	require.ErrorContains(t, esreply.IndexHealth{Status: "red"}.Check("x"), "check the disk")
	require.NoError(t, esreply.IndexHealth{Status: "red", ActiveShards: 1}.Check("x"))
	require.NoError(t, esreply.IndexHealth{Status: "yellow"}.Check("x"))
}
