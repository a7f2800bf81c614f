package inventory

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"

	"gostore/chapter10/rs"
)

// breaking lists PageSize+100 blobs, with shard N on the data service "N". It cuts the list of "3"
// in the middle of a name on the second page.
type breaking struct{}

func (breaking) List(_ context.Context, address, _ string) (io.ReadCloser, error) {
	var names bytes.Buffer
	for i := range PageSize + 100 {
		fmt.Fprintf(&names, "%064x.%s\n", i+1, address)
	}
	if address != "3" {
		return io.NopCloser(&names), nil
	}

	const lineLength = 67
	names.Truncate((PageSize+10)*lineLength + 30)
	cut := iotest.ErrReader(fmt.Errorf("the connection broke: %w", io.EOF))
	return io.NopCloser(io.MultiReader(&names, cut)), nil
}

// TestBrokenListIsNotComplete checks that pages have no gaps, and that a broken list is not taken
// for a short one.
func TestBrokenListIsNotComplete(t *testing.T) {
	var pages []Page
	for page, err := range Blobs(t.Context(), breaking{}, []string{"0", "1", "2", "3", "4", "5"}, Start) {
		require.NoError(t, err)
		pages = append(pages, page)
	}
	require.Len(t, pages, 2)

	first := pages[0]
	require.Equal(t, "0", first.From)
	require.Len(t, first.Addresses, rs.Shards)
	require.Len(t, first.Blobs[PageSize-1].Shards, rs.Shards)

	second := pages[1]
	require.Equal(t, first.To, second.From)
	require.Equal(t, second.Blobs[0].Hash.Hex(), second.From)
	require.Equal(t, "g", second.To)
	require.Len(t, second.Blobs, 100)
	require.NotContains(t, second.Addresses, "3")
}
