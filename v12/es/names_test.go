package es_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/common/names"
)

// TestLongNames uses keys of S3 that do not fit into an ID. Some differ only at the end, or are cut within a character.
func TestLongNames(t *testing.T) {
	c := newServer(t).client(t)
	native, chinese := strings.Repeat("n", names.MaxBytes), strings.Repeat("对", 340)
	for _, name := range []string{native, native + "a", native + "b", chinese, "a" + chinese, "ab" + chinese} {
		require.EqualValues(t, 1, addVersion(t, c, es.Metadata{Name: name}))
		require.EqualValues(t, 2, addVersion(t, c, es.Metadata{Name: name}))
		require.NoError(t, c.RemoveVersions(t.Context(), numbered(name, 2, 2)...))
		requireNewest(t, c, name, 1, 2)
		require.Equal(t, numbered(name, 1, 1), listVersions(t, c, name))
	}
}
