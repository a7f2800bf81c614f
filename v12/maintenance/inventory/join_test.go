package inventory

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/chapter12/rs"
	"gostore/common/hash"
)

var errInjected = errors.New("injected fault")

// joinedStore has data services that each hold shard 0 of the same blobs.
type joinedStore struct {
	onDisk     []hash.Hash
	referenced []hash.Hash
	removed    []hash.Hash

	maxBlobs    int // of a table
	hangUpAfter int // bytes of each list, if not 0
	badTable    int // the number of the one that fails
	numTables   int
}

// spread returns n sorted hashes, in 200 partitions.
func spread(n int) []hash.Hash {
	var hashes []hash.Hash
	for i := range n {
		hashes = append(hashes, hash.Hash{byte(i * 200 / n), byte(i >> 8), byte(i)})
	}
	return hashes
}

func (s *joinedStore) List(_ context.Context, address, after string) (io.ReadCloser, error) {
	if address == "late" && after == Start {
		return nil, errInjected
	}

	var names bytes.Buffer
	for _, blobHash := range s.onDisk {
		if name := rs.Name(blobHash, 0); name > after {
			fmt.Fprintln(&names, name)
		}
	}
	if s.hangUpAfter == 0 || names.Len() < s.hangUpAfter {
		return io.NopCloser(&names), nil
	}

	names.Truncate(s.hangUpAfter)
	return io.NopCloser(io.MultiReader(&names, iotest.ErrReader(io.ErrUnexpectedEOF))), nil
}

func (s *joinedStore) ReadTable(_ context.Context, scope es.Scope) (*es.ReferenceTable, error) {
	s.numTables++
	if s.numTables == s.badTable {
		return nil, errInjected
	}

	table := es.NewReferenceTable(scope, s.maxBlobs)
	for _, blobHash := range s.referenced {
		table.Add(es.InVersion, es.Blob{Hash: blobHash})
	}
	for _, blobHash := range s.removed {
		table.Add(es.RemovedVersion, es.Blob{Hash: blobHash})
	}
	table.Sort()
	return table, nil
}

// walk returns all pages, and checks that they leave no gap.
func (s *joinedStore) walk(t *testing.T) ([]Page, error) {
	var pages []Page
	next := Start
	for page, err := range Walk(t.Context(), s, []string{"late", "up"}, s, es.Scope{From: Start, To: End}) {
		if err != nil {
			return nil, err
		}
		require.Equal(t, next, page.From)
		require.Equal(t, []string{"up"}, page.Addresses)

		next = page.To
		pages = append(pages, page)
	}

	require.Equal(t, End, next)
	return pages, nil
}

// TestWalkInRanges checks that the limit on memory changes only the number of tables.
func TestWalkInRanges(t *testing.T) {
	all := spread(600)
	for maxBlobs, wantTables := range map[int]int{1200: 1, 400: 3} {
		s := &joinedStore{onDisk: all[100:], referenced: all[:400], removed: all[:500], maxBlobs: maxBlobs}
		pages, err := s.walk(t)
		require.NoError(t, err)
		require.Equal(t, wantTables, s.numTables)

		var seen, referenced, removed []hash.Hash
		for _, page := range pages {
			for _, held := range page.WithMissing() {
				seen = append(seen, held.Hash)
				if page.Referenced.Has(held.Hash) {
					referenced = append(referenced, held.Hash)
				}
				if page.Removed.Has(held.Hash) {
					removed = append(removed, held.Hash)
				}
			}
		}
		require.Equal(t, all, seen)
		require.Equal(t, all[:400], referenced)
		require.Equal(t, all[100:500], removed)
	}
}

func TestWalkNeedsEveryTable(t *testing.T) {
	s := &joinedStore{referenced: spread(600), maxBlobs: 400, badTable: 2}
	_, err := s.walk(t)
	require.ErrorIs(t, err, errInjected)
}

// TestPagesOfMissingBlobs checks that empty disks do not put all references on one page.
func TestPagesOfMissingBlobs(t *testing.T) {
	s := &joinedStore{referenced: spread(PageSize + 100), maxBlobs: 2 * PageSize}
	pages, err := s.walk(t)
	require.NoError(t, err)
	require.Len(t, pages, 2)
	require.Len(t, pages[0].Referenced, PageSize)
	require.Len(t, pages[1].Referenced, 100)
}

// TestListIsResumed has a data service that keeps hanging up, at each place in a line. It must not
// look dead, and each shard must come once.
func TestListIsResumed(t *testing.T) {
	for hangUpAfter := 200; hangUpAfter < 270; hangUpAfter++ {
		s := &joinedStore{onDisk: spread(10), hangUpAfter: hangUpAfter}
		pages, err := s.walk(t)
		require.NoError(t, err)

		require.Equal(t, s.onDisk, pages[0].Hashes())
		for _, held := range pages[0].Blobs {
			require.Len(t, held.Shards, 1)
		}
	}
}
