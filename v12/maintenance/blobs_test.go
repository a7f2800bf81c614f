package main

import (
	"context"
	"fmt"
	"io"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/rs"
)

// breaking cuts the list of one data service in the middle of a name on the second page.
type breaking struct{ *store }

func (s breaking) List(ctx context.Context, address, after string) (io.ReadCloser, error) {
	body, err := s.store.List(ctx, address, after)
	if address == "3" {
		cut := iotest.ErrReader(fmt.Errorf("the connection broke: %w", io.EOF))
		body = io.NopCloser(io.MultiReader(io.LimitReader(body, (pageSize+10)*67+30), cut))
	}
	return body, err
}

// TestBrokenListIsNotComplete checks that pages have no gaps, and that a broken list is not taken for a short one.
func TestBrokenListIsNotComplete(t *testing.T) {
	s := newStore(pageSize + 100)
	var pages []page
	for p, err := range blobs(t.Context(), breaking{s}, []string{"0", "1", "2", "3", "4", "5"}, "0") {
		require.NoError(t, err)
		pages = append(pages, p)
	}
	require.Len(t, pages, 2)
	first, second := pages[0], pages[1]
	require.Equal(t, []string{"0", second.blobs[0].hash.Hex(), "g"}, []string{first.from, second.from, second.to})
	require.Equal(t, first.to, second.from)
	require.Len(t, first.addresses, rs.Shards)
	require.Len(t, first.blobs[pageSize-1].shards, rs.Shards)
	require.Len(t, second.blobs, 100)
	require.NotContains(t, second.addresses, "3")
}
