package es

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/olivere/elastic/v7"
)

// Indices reads, creates and replaces whole indices.
type Indices struct{ client *Client }

// Indices returns the part of the client that reads, creates and replaces whole indices.
func (c *Client) Indices() Indices { return Indices{client: c} }

// Each shard of an index numbers its writes, and a document carries the number of its last write, _seq_no. So a search
// finds all documents that have changed since some number. It does not find deleted ones, so we never delete any.

// Pages and bulk requests end at this many documents, or after this many bytes.
const maxChanges, maxBytes = 1000, 2 << 20

// Change is the new state of a document. A version without pieces lacks its list, which follows from its hash.
type Change struct {
	ID     string          `json:"id"`
	Source json.RawMessage `json:"source"`
}

// Changes returns a page of the documents in a shard with after < _seq_no ≤ upTo, and the last of these numbers. The
// page is empty if there are none. Call RefreshVersions first.
func (s State) Changes(ctx context.Context, shard int, after, upTo int64) (page []Change, last int64, err error) {
	if near := after + 4*maxChanges; near < min(upTo, s.Highest[shard]) { // or each page would sort all later documents
		if page, last, err = s.Changes(ctx, shard, after, near); err != nil || len(page) > 0 {
			return page, last, err
		}
	}
	c := s.client
	search := c.es.Search(c.index).Query(elastic.NewRangeQuery("_seq_no").Gt(after).Lte(upTo)).
		Preference(fmt.Sprintf("_shards:%d|_only_nodes:%s", shard, s.primaries[shard])). // a replica may be behind
		Sort("_seq_no", true).SeqNoAndPrimaryTerm(true).Size(maxChanges).TrackTotalHits(false).
		FetchSourceContext(withoutList().Exclude("writer"))
	found, err := c.find(ctx, search)
	if errors.Is(err, ErrUnreachable) { // Elasticsearch takes too long to unpack hundreds of the longest lists
		found, err = c.find(ctx, search.Size(maxChanges/20))
	}
	if err != nil {
		return nil, 0, err
	}
	var withLists []*elastic.MultiGetItem // a thousand lists may have 2.5 GB, so read them once their length is known
	for i, size := 0, 0; i < len(found.Hits.Hits) && size < maxBytes; i++ {
		var d struct{ Pieces, RemovedPieces, RemovedAt int64 }
		hit := found.Hits.Hits[i]
		if json.Unmarshal(hit.Source, &d) != nil || d.Pieces > 0 || d.RemovedAt > 0 {
			withLists = append(withLists, elastic.NewMultiGetItem().Index(c.index).Id(hit.Id))
		} else {
			page = append(page, Change{hit.Id, hit.Source})
		}
		last, size = *hit.SeqNo, size+len(hit.Source)+75*int(d.Pieces+d.RemovedPieces)
	}
	docs, err := c.multiGet(ctx, withLists)
	for _, doc := range docs {
		page = append(page, Change{doc.Id, doc.Source})
	}
	return page, last, err
}

// State says how far an index has got.
type State struct {
	IndexMeta
	Name              string   // of the index itself, not of its alias
	Histories         []string // by shard; _seq_no means something only within one. A split or a restore begins new ones
	GlobalCheckpoints []int64  // by shard: all writes up to this _seq_no are done. Elasticsearch's "global checkpoint"
	Highest           []int64  // by shard

	primaries []string // by shard: the ID of a node
	client    *Client
}

// IndexMeta is what the store notes in the mapping of an index.
type IndexMeta struct {
	Store    string `json:"store"`
	Epoch    int64  `json:"epoch,omitempty"`    // rises with every recovery
	Outdated bool   `json:"outdated,omitempty"` // it has gone back in time, and must not be used
	Accepted bool   `json:"accepted,omitempty"` // this epoch began with a rollback that the operator has accepted
	Staging  bool   `json:"draft,omitempty"`    // a recovery is filling it
}

// State returns the state of the index, even if the index is outdated. The error wraps ErrLost if there is none.
func (ix Indices) State(ctx context.Context) (s State, err error) {
	var stats struct {
		Indices map[string]struct{ Shards map[int][]shardStats }
	}
	indices, err := ix.client.describe(ctx, ix.client.index)
	if err = cmp.Or(err, ix.client.request(ctx, http.MethodGet, ix.client.index+"/_stats/docs?level=shards", &stats)); err != nil {
		return s, convertError("show the index "+ix.client.index, err)
	}
	for name, found := range indices {
		s.Name, s.IndexMeta, s.client = name, found.Mappings.Meta, ix.WithIndex(name)
		for n := range found.Settings.Index.Shards {
			for _, shard := range stats.Indices[name].Shards[n] {
				if shard.Routing.Primary && shard.Commit.Data["history_uuid"] != "" && len(s.Histories) == n {
					s.Histories = append(s.Histories, shard.Commit.Data["history_uuid"])
					s.GlobalCheckpoints = append(s.GlobalCheckpoints, shard.Seq["global_checkpoint"])
					s.Highest, s.primaries = append(s.Highest, shard.Seq["max_seq_no"]), append(s.primaries, shard.Routing.Node)
				}
			}
		}
	}
	if len(indices) != 1 {
		return s, unusable("%s is an alias of %d indices: it must have exactly one", ix.client.index, len(indices))
	}
	if len(s.Histories) != indices[s.Name].Settings.Index.Shards {
		return s, fmt.Errorf("%w: if a shard of %s is lost for good, delete that index and recover", errPartial, s.Name)
	}
	return s, nil
}

type shardStats struct {
	Routing struct {
		Primary bool
		Node    string
	}
	Seq    map[string]int64 `json:"seq_no"`
	Commit struct {
		Data map[string]string `json:"user_data"`
	}
}

// SetMeta replaces the label of the index.
func (ix Indices) SetMeta(ctx context.Context, l IndexMeta) error {
	_, err := ix.client.es.PutMapping().Index(ix.client.index).BodyJson(map[string]any{"_meta": l}).Do(ctx)
	return convertError("label the index "+ix.client.index, err)
}

// Segments returns a client of the index that names the segments of the journal. Call OpenSegments before using it.
func (ix Indices) Segments() *Client { return ix.WithIndex(ix.client.index + "-journal") }

// OpenSegments creates that index if it is missing, or left over from another store. The journal fills it again.
func (ix Indices) OpenSegments(ctx context.Context) error {
	store, err := ix.client.Store(ctx)
	if err != nil {
		return err
	}
	return ix.client.ensure(ctx, ix.Segments().index, versionFields, store)
}

// AddTombstone adds a tombstone that belongs to no version. It tells the collector that some blobs were given up on purpose.
func (ix Indices) AddTombstone(ctx context.Context, id string, blobs []Blob) error {
	return ix.client.Document(id).Overwrite(ctx, newTombstone(Metadata{}, blobs))
}
