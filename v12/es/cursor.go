package es

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/olivere/elastic/v7"
)

// maxChangedNames limits the names that EachChanged holds in memory, to 32 MB.
const maxChangedNames = 32 << 10

// Cursor marks a moment in the writes to an index, so that a later search can find what has changed
// since. It can be stored as JSON. The zero value belongs to no index.
type Cursor struct {
	Epoch       int64    `json:"epoch"`
	Histories   []string `json:"histories"`   // by shard; see State
	Checkpoints []int64  `json:"checkpoints"` // by shard: all writes up to this _seq_no were done
}

// Cursor returns the moment at which s was read. A search after a later refresh sees all writes
// before that moment.
func (s State) Cursor() Cursor {
	return Cursor{Epoch: s.Epoch, Histories: s.Histories, Checkpoints: s.GlobalCheckpoints}
}

// WritesSince returns how many writes the index has had since a cursor. ok is false if the cursor
// means nothing here: it belongs to another index, or the index has gone back in time.
func (s State) WritesSince(cursor Cursor) (writes int64, ok bool) {
	isSameIndex := cursor.Epoch == s.Epoch && slices.Equal(cursor.Histories, s.Histories)
	if !isSameIndex || len(cursor.Checkpoints) != len(s.Highest) {
		return 0, false
	}

	for shard, highest := range s.Highest {
		checkpoint := cursor.Checkpoints[shard]
		if checkpoint < -1 || checkpoint > highest { // -1 is before the first write
			return 0, false
		}
		writes += highest - checkpoint
	}
	return writes, true
}

// checkpointIn returns the _seq_no of a shard in a cursor. If the cursor means nothing here, it
// returns the number before the first write.
func (s State) checkpointIn(cursor Cursor, shard int) int64 {
	if _, ok := s.WritesSince(cursor); !ok {
		return -1
	}
	return cursor.Checkpoints[shard]
}

// EachChanged calls do with the names of the objects that have had a version added, removed or
// written again between a cursor and s. WritesSince must accept the cursor. Each call gets sorted
// names, at least one. A name may occur in several calls.
//
// It misses a document that has changed again since s was read. That change comes after s.Cursor.
func (s State) EachChanged(ctx context.Context, since Cursor, do func(names []string) error) error {
	if err := s.client.refresh(ctx, s.client.index); err != nil {
		return err
	}

	names := map[string]bool{}
	for shard, highest := range s.Highest {
		for after := since.Checkpoints[shard]; after < highest; after += pageSize {
			if err := s.addChanged(ctx, names, shard, after, min(after+pageSize, highest)); err != nil {
				return err
			}
			if len(names) < maxChangedNames {
				continue
			}

			if err := do(slices.Sorted(maps.Keys(names))); err != nil {
				return err
			}
			clear(names)
		}
	}

	if len(names) == 0 {
		return nil
	}
	return do(slices.Sorted(maps.Keys(names)))
}

// addChanged adds the names of a shard's versions and tombstones with after < _seq_no ≤ upTo. These
// must fit into one page.
func (s State) addChanged(ctx context.Context, names map[string]bool, shard int, after, upTo int64) error {
	search := s.client.slow.Search(s.client.index).
		Query(rangeQuery{Field: "_seq_no", Above: after, AtMost: upTo}).
		Preference(s.onlyPrimary(shard)).
		Sort("_seq_no", ascending).
		FetchSourceContext(elastic.NewFetchSourceContext(true).Include("name", "removed", "removedName")).
		Size(pageSize)

	found, err := s.client.runSearch(ctx, search)
	if err != nil {
		return err
	}

	for _, hit := range found.Hits.Hits {
		if name := objectOf(hit); name != "" {
			names[name] = true
		}
	}
	return nil
}

// objectOf returns the name of the object that a version or a tombstone belongs to, or "" for any
// other document.
func objectOf(hit *elastic.SearchHit) string {
	var doc struct {
		Name        string
		Removed     bool
		RemovedName string
	}
	_ = json.Unmarshal(hit.Source, &doc) // a damaged document may have no name

	if doc.RemovedName != "" {
		return doc.RemovedName
	}
	if separator := strings.LastIndex(hit.Id, "_"); doc.Removed && separator > 0 {
		return hit.Id[:separator]
	}
	return doc.Name
}

// CountVersions returns how many versions the index had at its last refresh, without tombstones.
func (c *Client) CountVersions(ctx context.Context) (int64, error) {
	search := c.slow.Search(c.index).
		Query(elastic.NewExistsQuery("name")).
		AllowPartialSearchResults(false).
		TrackTotalHits(true).
		Size(0)

	found, err := retryRead(ctx, search.Do)
	if err != nil {
		return 0, convertError("count the versions", err)
	}
	return found.TotalHits(), nil
}

// CountDocuments returns how many documents the index had at its last refresh. Nearly all are versions
// and tombstones. Unlike CountVersions, it visits none of them.
func (c *Client) CountDocuments(ctx context.Context) (int64, error) {
	count, err := c.slow.Count(c.index).Do(ctx)
	return count, convertError("count the documents", err)
}

// Cursors has a Cursor for each index that lists blobs, by the index's name.
type Cursors map[string]Cursor

// RemovedSince reports whether a blob may have been given up since some cursors: by removing a
// version or a segment, or by releasing a piece of an upload. That is true for cursors that mean
// nothing here, such as nil. It also returns the cursors for the next call. Call Refresh first,
// which checks that the indices exist.
func (r References) RemovedSince(ctx context.Context, since Cursors) (removed bool, now Cursors, err error) {
	now = Cursors{}
	for origin := RemovedUpload; origin < numOrigins; origin++ {
		field := r.fieldOf(origin)

		state, err := r.client.Indices().WithIndex(field.index).Indices().State(ctx)
		if err != nil {
			return false, nil, err
		}
		now[field.index] = state.Cursor()

		hasField, err := state.hasWritten(ctx, field.name, since[field.index])
		if err != nil {
			return false, nil, err
		}
		removed = removed || hasField
	}
	return removed, now, nil
}

// hasWritten reports whether a document with a field may have been written since a cursor.
func (s State) hasWritten(ctx context.Context, field string, since Cursor) (bool, error) {
	if _, ok := s.WritesSince(since); !ok {
		return true, nil
	}
	if err := s.client.refresh(ctx, s.client.index); err != nil {
		return false, err
	}

	for shard, after := range since.Checkpoints {
		isNew := rangeQuery{Field: "_seq_no", Above: after}
		search := s.client.slow.Search(s.client.index).
			Query(elastic.NewBoolQuery().Filter(isNew, elastic.NewExistsQuery(field))).
			Preference(s.onlyPrimary(shard)).
			Sort("_seq_no", ascending).
			FetchSource(false).
			Size(1)

		found, err := s.client.runSearch(ctx, search)
		if err != nil {
			return false, err
		}
		if len(found.Hits.Hits) > 0 {
			return true, nil
		}
	}
	return false, nil
}
