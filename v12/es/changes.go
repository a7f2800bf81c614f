package es

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/olivere/elastic/v7"
)

// Elasticsearch divides an index into shards. Each shard numbers its writes, and a document carries
// the number of its last write, _seq_no. So a search finds all documents that have changed since
// some number. It does not find deleted ones, so we never delete any.

const (
	maxChanges    = 1000    // documents in a page or a bulk request
	maxPageBytes  = 2 << 20 // a page ends when it has reached this size
	bytesPerPiece = 75      // the approximate size of an entry in a list of pieces

	searchWindow    = 4 * maxChanges  // sequence numbers that Changes searches first
	fallbackChanges = maxChanges / 20 // documents in a page after a search has timed out
)

// Change is the new state of a document. If a version is a single blob and not several pieces,
// Source lacks the list of blobs, which follows from the hash.
type Change struct {
	ID     string          `json:"id"`
	Source json.RawMessage `json:"source"`
}

// TombstoneChange returns the change that Indices.AddTombstone makes.
func TombstoneChange(id string, blobs []Blob) Change {
	source, _ := json.Marshal(newTombstone(Metadata{}, blobs)) // never fails
	return Change{ID: id, Source: source}
}

// Changes returns a page of the documents in a shard with after < _seq_no ≤ upTo, and the highest
// _seq_no in that page. The page is empty if there are none. Call RefreshVersions first.
func (s State) Changes(ctx context.Context, shard int, after, upTo int64) (page []Change, last int64, err error) {
	// Try a narrow range first, or Elasticsearch would sort all later documents for each page.
	windowEnd := after + searchWindow
	if windowEnd < min(upTo, s.Highest[shard]) {
		page, last, err = s.searchChanges(ctx, shard, after, windowEnd)
		if err != nil {
			return nil, 0, err
		}
		if len(page) > 0 {
			return page, last, nil
		}
	}

	return s.searchChanges(ctx, shard, after, upTo)
}

// searchChanges returns the same as Changes, but searches the whole range in one request.
func (s State) searchChanges(
	ctx context.Context, shard int, after, upTo int64,
) (page []Change, last int64, err error) {
	// Ask the primary copy of the shard, because a replica may be behind.
	onlyPrimary := fmt.Sprintf("_shards:%d|_only_nodes:%s", shard, s.primaryNodes[shard])
	search := s.client.es.Search(s.client.index).
		Query(rangeQuery{Field: "_seq_no", Above: after, AtMost: upTo}).
		Preference(onlyPrimary).
		Sort("_seq_no", ascending).
		SeqNoAndPrimaryTerm(true).
		FetchSourceContext(withoutBlobLists().Exclude("writer")).
		Size(maxChanges)

	found, err := s.client.runSearch(ctx, search)
	if errors.Is(err, ErrUnreachable) {
		// Elasticsearch takes too long to unpack hundreds of the longest lists, so ask for fewer.
		search.Size(fallbackChanges)
		found, err = s.client.runSearch(ctx, search)
	}
	if err != nil {
		return nil, 0, err
	}

	return s.fillPage(ctx, found.Hits.Hits)
}

// fillPage turns hits into changes until the page is full. last is the _seq_no of the last hit that
// it has used.
//
// The hits lack their lists of blobs, because a thousand lists may have 2.5 GB. But they say how
// long the lists are, so fillPage reads only those that fit.
func (s State) fillPage(ctx context.Context, hits []*elastic.SearchHit) (page []Change, last int64, err error) {
	var withLists []*elastic.MultiGetItem
	pageBytes := 0
	for _, hit := range hits {
		var doc struct{ Pieces, RemovedPieces, RemovedAt int64 }
		err := json.Unmarshal(hit.Source, &doc)

		hasList := doc.Pieces > 0 || doc.RemovedAt > 0
		if hasList || err != nil { // a damaged document may have a list too
			withLists = append(withLists, elastic.NewMultiGetItem().Index(s.client.index).Id(hit.Id))
		} else {
			page = append(page, Change{ID: hit.Id, Source: hit.Source})
		}
		last = *hit.SeqNo

		pageBytes += len(hit.Source) + bytesPerPiece*int(doc.Pieces+doc.RemovedPieces)
		if pageBytes >= maxPageBytes {
			break
		}
	}

	docs, err := s.client.multiGet(ctx, withLists)
	if err != nil {
		return nil, 0, err
	}
	for _, doc := range docs {
		page = append(page, Change{ID: doc.Id, Source: doc.Source})
	}
	return page, last, nil
}

// State says how far the writes to an index have got. Its slices have one element for each shard.
type State struct {
	IndexMeta
	Name string // the real name of the index, not its alias

	// Histories are the IDs of the shards' sequences of writes. A _seq_no means something only
	// within one history. A split or a restore begins new ones.
	Histories         []string
	GlobalCheckpoints []int64 // all writes up to this _seq_no are done
	Highest           []int64 // the highest _seq_no so far

	primaryNodes []string // the ID of the node with the primary copy
	client       *Client  // uses the real name
}

// IndexMeta is what the store notes in the mapping of an index.
type IndexMeta struct {
	Store    string `json:"store"`              // the identity of the store
	Epoch    int64  `json:"epoch,omitempty"`    // rises with every recovery of the index
	Outdated bool   `json:"outdated,omitempty"` // a recovery has taken it out of service
	Accepted bool   `json:"accepted,omitempty"` // the operator has chosen to keep an outdated index
	Staging  bool   `json:"draft,omitempty"`    // a recovery is filling it
}

// State returns the state of the index, even if the index is outdated. The error wraps ErrLost if
// there is no index.
func (ix Indices) State(ctx context.Context) (State, error) {
	indices, err := ix.client.describeIndices(ctx, ix.Name())
	if err != nil {
		return State{}, convertError("show the index "+ix.Name(), err)
	}

	var stats indexStats
	statsPath := "/" + ix.Name() + "/_stats/docs?level=shards"
	if err := ix.client.requestJSON(ctx, http.MethodGet, statsPath, &stats); err != nil {
		return State{}, convertError("show the index "+ix.Name(), err)
	}

	realName, err := onlyIndex(ix.Name(), indices)
	if err != nil {
		return State{}, err
	}
	info := indices[realName]

	state := State{
		IndexMeta: info.Mappings.Meta,
		Name:      realName,
		client:    ix.WithIndex(realName),
	}
	for shard := range info.Settings.Index.Shards {
		primary, ok := findPrimary(stats.Indices[realName].Shards[shard])
		if !ok {
			return State{}, fmt.Errorf("%w: if a shard of %s is lost for good, delete that index and recover",
				errPartial, realName)
		}

		state.Histories = append(state.Histories, primary.Commit.UserData.History)
		state.GlobalCheckpoints = append(state.GlobalCheckpoints, primary.SeqNo.GlobalCheckpoint)
		state.Highest = append(state.Highest, primary.SeqNo.Highest)
		state.primaryNodes = append(state.primaryNodes, primary.Routing.Node)
	}
	return state, nil
}

// indexStats is Elasticsearch's response to a request for statistics.
type indexStats struct {
	Indices map[string]struct {
		Shards map[int][]shardStats // the copies of each shard
	}
}

// shardStats describes one copy of a shard: the primary or a replica.
type shardStats struct {
	Routing struct {
		Primary bool
		Node    string
	}
	SeqNo struct {
		GlobalCheckpoint int64 `json:"global_checkpoint"`
		Highest          int64 `json:"max_seq_no"`
	} `json:"seq_no"`
	Commit struct {
		UserData struct {
			History string `json:"history_uuid"`
		} `json:"user_data"`
	}
}

// findPrimary returns the primary among the copies of a shard, or false if it is not available.
func findPrimary(copies []shardStats) (shardStats, bool) {
	for _, stats := range copies {
		if stats.Routing.Primary && stats.Commit.UserData.History != "" {
			return stats, true
		}
	}
	return shardStats{}, false
}
