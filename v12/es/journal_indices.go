package es

import (
	"context"

	"github.com/olivere/elastic/v7"
)

// Indices works on a client's index as a whole, and on the indices beside it. The journal, a log of
// the index's changes, reads them through Indices. A recovery uses Indices to build a new index
// from that log. No request handler needs Indices. It is safe for concurrent use.
type Indices struct {
	client *Client
}

// Indices returns the methods that work on whole indices.
func (c *Client) Indices() Indices {
	return Indices{client: c}
}

// Name returns the name of the client's index, which may be an alias.
func (ix Indices) Name() string {
	return ix.client.index
}

// WithIndex returns a client of another index with versions, which it neither creates nor checks.
// The new client shares the connections of this one, and needs no Close.
func (ix Indices) WithIndex(index string) *Client {
	other := &Client{
		index:            index,
		role:             trustsIndex,
		upgrades:         true, // the shared transport checks the format of the store's index
		log:              ix.client.log,
		cluster:          ix.client.cluster,
		httpClient:       ix.client.httpClient,
		es:               ix.client.es,
		slow:             ix.client.slow,
		listings:         ix.client.listings,
		maxTableBlobs:    ix.client.maxTableBlobs,
		listReadPermits:  ix.client.listReadPermits,
		listWritePermits: ix.client.listWritePermits,
		highestNumbers:   ix.client.highestNumbers,
	}
	other.storeID.Store("") // so that it never asks the index for the store's identity
	return other
}

// SetMeta replaces what the store has noted in the mapping of the index.
func (ix Indices) SetMeta(ctx context.Context, meta IndexMeta) error {
	mapping := map[string]any{"_meta": meta}
	_, err := ix.client.es.PutMapping().Index(ix.Name()).BodyJson(mapping).Do(ctx)
	return convertError("label the index "+ix.Name(), err)
}

// AddTombstone adds a tombstone, a document like those that replace removed versions, but without a
// version. It tells the garbage collector that these blobs were given up on purpose.
func (ix Indices) AddTombstone(ctx context.Context, id string, blobs []Blob) error {
	doc := newTombstone(Metadata{}, blobs)
	return ix.client.Document(id).Overwrite(ctx, doc)
}

// Segments returns a client of the index whose versions refer to the segments, the blobs in which
// the journal is stored. Call OpenSegments before using it.
func (ix Indices) Segments() *Client {
	segments := ix.WithIndex(ix.client.segmentsIndex())
	segments.unsplitIndex.Store(&segments.index) // OpenSegments gives it one shard
	return segments
}

func (c *Client) segmentsIndex() string {
	return c.index + "-journal"
}

// OpenSegments creates the index of the journal's segments if it is missing, or left over from
// another store. The journal fills it again.
func (ix Indices) OpenSegments(ctx context.Context) error {
	storeID, err := ix.client.StoreID(ctx)
	if err != nil {
		return err
	}
	return ix.ensureIndex(ctx, ix.client.segmentsIndex(), versionFields, storeID)
}

// EnsureAuxiliary creates empty indices for uploads and for maintenance if they are lost. Their
// documents are not in the journal.
func (ix Indices) EnsureAuxiliary(ctx context.Context) error {
	const anyStore = ""

	if err := ix.ensureIndex(ctx, ix.client.uploadsIndex(), recordFields, anyStore); err != nil {
		return err
	}
	return ix.ensureIndex(ctx, ix.client.maintenanceIndex(), noFields, anyStore)
}

// ensureIndex creates an index if it is missing, even if it has existed before. It replaces one
// that a write has created in an empty Elasticsearch, with a guessed mapping. Unless storeID is "",
// it also replaces one that belongs to another store.
func (ix Indices) ensureIndex(ctx context.Context, name, fields, storeID string) error {
	indices, err := ix.client.describeIndices(ctx, name)
	isMissing := elastic.IsNotFound(err)
	if err != nil && !isMissing {
		return convertError("show the index "+name, err)
	}

	if !isMissing {
		info, ok := indices[name]
		if !ok {
			return nil // the name is an alias
		}

		mappingIsGuessed := info.Mappings.Dynamic == nil
		ofOtherStore := storeID != "" && info.Mappings.Meta.Store != storeID
		if !mappingIsGuessed && !ofOtherStore {
			return nil
		}
		_, _ = ix.client.es.DeleteIndex(name).Do(ctx) // fails if another process is faster
	}

	const numShards = 1
	if err := ix.client.createIndex(ctx, name, fields, IndexMeta{Store: storeID}, numShards); err != nil {
		return convertError("create the index "+name, err)
	}
	ix.client.prepareIndex(ctx, name)
	return nil
}
