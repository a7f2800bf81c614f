package es

import (
	"context"
	"encoding/json"
)

// CreateScratch creates an empty index into which the journal can be replayed for a comparison, and
// returns a client of it. The caller deletes it. If the caller is killed, the next comparison or
// recovery does that. Unlike CreateStaging, CreateScratch disturbs no running recovery.
func (ix Indices) CreateScratch(ctx context.Context, shards int) (*Client, error) {
	prefix := ix.stagingPrefix() + "-scratch"
	name := withRandomSuffix(prefix)
	action := "create the index " + name

	if err := ix.createUnpublished(ctx, name, IndexMeta{}, shards); err != nil {
		return nil, convertError(action, err)
	}

	others, err := ix.client.describeIndices(ctx, prefix+"-*")
	if err != nil {
		return nil, convertError(action, err)
	}
	if err := ix.deleteOtherStaging(ctx, others, name); err != nil {
		return nil, convertError(action, err)
	}
	return ix.WithIndex(name), nil
}

// DeleteScratch deletes an index that CreateScratch has returned.
func (ix Indices) DeleteScratch(ctx context.Context, scratch *Client) error {
	_, err := ix.client.es.DeleteIndex(scratch.index).Do(ctx)
	return convertError("delete the index "+scratch.index, err)
}

// SeqNo returns the number of a document's last write in its shard, or -1 if the document does not
// exist.
func (ix Indices) SeqNo(ctx context.Context, id string) (int64, error) {
	document := ix.client.Document(id)

	var ignored json.RawMessage
	if err := document.Load(ctx, &ignored); err != nil {
		return 0, err
	}
	if document.seqNo == nil {
		return -1, nil
	}
	return *document.seqNo, nil
}
