package es_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
)

// walkUploads gives each of the sorted uploads count records. It checks that EachRecord returns each
// once and in order, and returns its searches.
func walkUploads(t *testing.T, ids []string, count int64) []walkSearch {
	s, setFault := newServer(t).behindProxy(t)
	uploads := s.client(t).Uploads()

	var want []es.Record
	var bulk strings.Builder
	for _, id := range ids {
		for number := count - 1; number >= 0; number-- {
			want = append(want, es.Record{Upload: id, Number: number})
			fmt.Fprintf(&bulk, `{"index":{"_id":"%s_%d"}}`+"\n", id, number)
			fmt.Fprintf(&bulk, `{"upload":"%s","number":%d}`+"\n", id, number)
		}
	}
	s.load(t, "@-uploads", bulk.String())
	require.NoError(t, uploads.Refresh(t.Context()))

	fault, searches := notingWalk(t)
	setFault(fault)

	var got []es.Record
	err := uploads.EachRecord(t.Context(), func(page []es.Record) error {
		got = append(got, page...)
		return nil
	})
	require.NoError(t, err)
	require.Equal(t, want, got)

	require.LessOrEqual(t, len(searches()), 2*len(want)/250+1, "a page needs more than two searches")
	return searches()
}

// TestEachRecordNarrows checks that a page does not visit all uploads. The IDs are binary, so that
// few records need prefixes of several lengths.
func TestEachRecordNarrows(t *testing.T) {
	ids := make([]string, 1024)
	for i := range ids {
		ids[i] = fmt.Sprintf("%010b", i)
	}

	visited := 0
	for _, search := range walkUploads(t, ids, 4) {
		bounds := search.Query.Range.Upload
		for _, id := range ids {
			if id >= bounds.Gte && (id < bounds.Lt || bounds.Lt == "") {
				visited++
			}
		}
	}

	const pages = 17
	require.Less(t, visited, pages*len(ids)/2)
}

// TestEachRecordWithAnyID has uploads of more than a page, with IDs that are not hashes. If the
// walk missed the last record of one, the collector would misjudge whether it has ended.
func TestEachRecordWithAnyID(t *testing.T) {
	walkUploads(t, []string{"", "a", "ab", "b", "é", "\U0010FFFF"}, 510)
}
