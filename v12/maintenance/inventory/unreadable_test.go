package inventory

import (
	"context"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/rs"
	"gostore/common/hash"
)

// fixedLists has the list of each data service.
type fixedLists map[string]string

func (f fixedLists) List(_ context.Context, address, _ string) (io.ReadCloser, error) {
	return io.NopCloser(strings.NewReader(f[address])), nil
}

// TestListGoesOnAfterUnreadablePartition checks that a page knows what its lists have left out,
// even if none of its blobs comes after that.
func TestListGoesOnAfterUnreadablePartition(t *testing.T) {
	name := rs.Name(hash.Hash{0x10}, 0)
	lists := openLists(t.Context(), fixedLists{
		"a":   "unreadable 00\n" + name + "\nunreadable 11\nunreadable ff\n",
		"b":   name + "\n",
		"cut": "unreadable 1",
	}, []string{"a", "b", "cut"}, Start)
	defer closeLists(lists)

	page := takePage(lists, Start, "12")
	require.Equal(t, []string{"a", "b"}, page.Addresses)
	require.Len(t, page.Blobs[0].Shards, 2)

	require.True(t, page.Unreadable.Hides("a", hash.Hash{0x00, 1}))
	require.True(t, page.Unreadable.Hides("a", hash.Hash{0x11}))
	require.False(t, page.Unreadable.Hides("a", hash.Hash{0x10}))
	require.False(t, page.Unreadable.Hides("b", hash.Hash{0x11}))
}
