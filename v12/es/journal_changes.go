package es

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/olivere/elastic/v7"
)

// Elasticsearch divides an index into shards. Each shard numbers its writes, and a document carries
// the number of its last write, _seq_no. So a search finds all documents that have changed since
// some number. It does not find deleted ones, so we never delete any.

const (
	maxChanges    = 1000    // documents in a page or a bulk request
	maxPageBytes  = 2 << 20 // a page ends when it has reached this size
	bytesPerPiece = 75      // the approximate size of an entry in a list of pieces

	firstWindow = 4 * maxChanges // sequence numbers that the first search for a page covers
	maxWindow   = 256 * firstWindow

	firstLimit  = 4 // documents that the first search for a page asks for
	limitGrowth = 8 // a later search asks for at most this many times the documents so far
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
//
// Elasticsearch sorts all documents in the range of a search, however few it returns. So a search
// covers only a window of numbers. The window grows where later writes have left few documents.
func (s State) Changes(ctx context.Context, shard int, after, upTo int64) (changes []Change, last int64, err error) {
	var page changePage
	window := int64(firstWindow)

	for after < upTo && !page.isFull() {
		end := min(after+window, upTo)
		if end >= s.Highest[shard] {
			end = upTo // this adds only the writes since s was read
		}

		limit := page.nextLimit()
		hits, err := s.searchChanges(ctx, shard, after, end, limit)
		if errors.Is(err, ErrUnreachable) && len(page.changes) > 0 {
			break // it may have met hundreds of long lists, and the next page asks for fewer
		}
		if err != nil {
			return nil, 0, err
		}
		if err := s.fillPage(ctx, &page, hits); err != nil {
			return nil, 0, err
		}

		if len(hits) == limit {
			after = page.last
		} else {
			after = end
			window = min(2*window, maxWindow)
		}
	}
	return page.changes, page.last, nil
}

// changePage is what Changes has found so far.
type changePage struct {
	changes []Change
	last    int64 // the highest _seq_no
	bytes   int   // an estimate, with the lists of blobs
}

func (p *changePage) isFull() bool {
	return len(p.changes) >= maxChanges || p.bytes >= maxPageBytes
}

// nextLimit returns how many documents the next search asks for. Elasticsearch unpacks the list of
// every hit, even of those that do not fit into the page. So the first search asks for few, and
// their size predicts how many more will fit.
func (p *changePage) nextLimit() int {
	count := len(p.changes)
	if count == 0 {
		return firstLimit
	}

	averageBytes := p.bytes/count + 1
	fitting := (maxPageBytes-p.bytes)/averageBytes + 1
	return min(fitting, limitGrowth*count, maxChanges-count)
}

// searchChanges returns the first limit documents in a shard with after < _seq_no ≤ upTo.
func (s State) searchChanges(
	ctx context.Context, shard int, after, upTo int64, limit int,
) ([]*elastic.SearchHit, error) {
	search := s.client.es.Search(s.client.index).
		Query(rangeQuery{Field: "_seq_no", Above: after, AtMost: upTo}).
		Preference(s.onlyPrimary(shard)).
		Sort("_seq_no", ascending).
		SeqNoAndPrimaryTerm(true).
		FetchSourceContext(withoutBlobLists().Exclude("writer")).
		Size(limit)

	found, err := s.client.runSearch(ctx, search)
	if err != nil {
		return nil, err
	}
	return found.Hits.Hits, nil
}

// onlyPrimary returns the preference that sends a search to the primary copy of one shard. A replica
// may be behind.
func (s State) onlyPrimary(shard int) string {
	return fmt.Sprintf("_shards:%d|_only_nodes:%s", shard, s.primaryNodes[shard])
}

// fillPage adds hits to a page until it is full.
//
// The hits lack their lists of blobs, because a thousand lists may have 2.5 GB. But they say how
// long the lists are, so fillPage reads only those that fit.
func (s State) fillPage(ctx context.Context, page *changePage, hits []*elastic.SearchHit) error {
	var withLists []*elastic.MultiGetItem
	for _, hit := range hits {
		var doc struct{ Pieces, RemovedPieces, RemovedAt int64 }
		err := json.Unmarshal(hit.Source, &doc)

		hasList := doc.Pieces > 0 || doc.RemovedAt > 0
		if hasList || err != nil { // a damaged document may have a list too
			withLists = append(withLists, elastic.NewMultiGetItem().Index(s.client.index).Id(hit.Id))
		} else {
			page.changes = append(page.changes, Change{ID: hit.Id, Source: hit.Source})
		}
		page.last = *hit.SeqNo

		pieces := max(doc.Pieces+doc.RemovedPieces, 0) // a damaged document may have any number
		page.bytes += len(hit.Source) + bytesPerPiece*int(min(pieces, maxPageBytes))
		if page.isFull() {
			break
		}
	}

	docs, err := s.client.multiGet(ctx, withLists)
	if err != nil {
		return err
	}
	for _, doc := range docs {
		page.changes = append(page.changes, Change{ID: doc.Id, Source: doc.Source})
	}
	return nil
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

// Equal reports whether nothing has happened to the index between two states.
func (s State) Equal(other State) bool {
	isSameIndex := s.Name == other.Name && s.IndexMeta == other.IndexMeta
	return isSameIndex &&
		slices.Equal(s.Histories, other.Histories) &&
		slices.Equal(s.GlobalCheckpoints, other.GlobalCheckpoints) &&
		slices.Equal(s.Highest, other.Highest)
}

// IndexMeta is what the store notes in the mapping of an index.
type IndexMeta struct {
	Store    string `json:"store"`              // the identity of the store
	Format   int    `json:"format,omitempty"`   // 0 stands for format.First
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
			// Usually a node is only restarting.
			return State{}, fmt.Errorf("%w: shard %d of %s is not available: start all Elasticsearch nodes. "+
				`If it stays so, see "A shard of the index is lost" in docs/operations.md`, errPartial, shard, realName)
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
