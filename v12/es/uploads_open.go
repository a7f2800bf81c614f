package es

import (
	"context"
	"encoding/json"

	"github.com/olivere/elastic/v7"
)

// OpenUploads finds the uploads that have stored bytes and have not ended. Records stay for a day,
// so it reads only those that are new since its last call. It is not safe for concurrent use.
type OpenUploads struct {
	client     *Client
	cursor     Cursor
	lastPieces map[string]Record // by the ID of an upload that may be open
}

// State returns the state of the index of the uploads.
func (u Uploads) State(ctx context.Context) (State, error) {
	return u.client.Indices().WithIndex(u.client.uploadsIndex()).Indices().State(ctx)
}

// Open returns an OpenUploads that has read nothing yet.
func (u Uploads) Open() *OpenUploads {
	return &OpenUploads{client: u.client, lastPieces: map[string]Record{}}
}

// Each calls do for each open upload, with the name of its object and the bytes that it has stored.
func (o *OpenUploads) Each(ctx context.Context, do func(name string, stored int64)) error {
	if err := o.readNewPieces(ctx); err != nil {
		return err
	}

	// An upload's first record has its name. The one after its last piece says whether it has ended.
	var ids []string
	for upload, last := range o.lastPieces {
		ids = append(ids, recordID(upload, 0), recordID(upload, last.Number+1))
	}
	byID, err := o.readRecords(ctx, ids)
	if err != nil {
		return err
	}

	for upload, last := range o.lastPieces {
		first := byID[recordID(upload, 0)]
		next, hasNext := byID[recordID(upload, last.Number+1)]

		hasEnded := hasNext && next.Blob == Blob{}
		if hasEnded || first.Object == nil {
			delete(o.lastPieces, upload)
			continue
		}
		do(first.Object.Name, last.Offset+last.Blob.Size)
	}
	return nil
}

// readNewPieces brings o.lastPieces up to date with the records since o.cursor.
func (o *OpenUploads) readNewPieces(ctx context.Context) error {
	state, err := o.client.Indices().WithIndex(o.client.uploadsIndex()).Indices().State(ctx)
	if err != nil {
		return err
	}
	if err := o.client.Uploads().Refresh(ctx); err != nil {
		return err
	}

	if _, isKnown := state.WritesSince(o.cursor); !isKnown {
		clear(o.lastPieces)
	}
	for shard, highest := range state.Highest {
		for after := state.checkpointIn(o.cursor, shard); after < highest; {
			changes, last, err := state.Changes(ctx, shard, after, highest)
			if err != nil {
				return err
			}
			if len(changes) == 0 {
				break
			}

			o.noteRecords(changes)
			after = last
		}
	}

	o.cursor = state.Cursor()
	return nil
}

// noteRecords remembers the last piece of each upload, and forgets the uploads that have ended.
func (o *OpenUploads) noteRecords(changes []Change) {
	for _, change := range changes {
		var record Record
		_ = json.Unmarshal(change.Source, &record) // a damaged document must not hide the others

		if record.Number <= o.lastPieces[record.Upload].Number {
			continue
		}
		if record.Piece != nil && record.Blob != (Blob{}) {
			o.lastPieces[record.Upload] = record
		} else {
			delete(o.lastPieces, record.Upload)
		}
	}
}

// readRecords returns those of some records that exist, by their IDs.
func (o *OpenUploads) readRecords(ctx context.Context, ids []string) (map[string]Record, error) {
	items := make([]*elastic.MultiGetItem, len(ids))
	for i, id := range ids {
		items[i] = elastic.NewMultiGetItem().Index(o.client.uploadsIndex()).Id(id)
	}

	docs, err := o.client.multiGet(ctx, items)
	if err != nil {
		return nil, err
	}

	byID := map[string]Record{}
	for _, doc := range docs {
		var record Record
		_ = json.Unmarshal(doc.Source, &record) // a damaged document must not hide the others
		byID[doc.Id] = record
	}
	return byID, nil
}
