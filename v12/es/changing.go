package es

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/olivere/elastic/v7"
)

// ErrConflict is returned by Save if another process has changed the document.
var ErrConflict = errors.New("another process has changed the document")

// Document is a document that can change, unlike a version. It is not safe for concurrent use.
type Document struct {
	client    *Client
	index, id string
	seq, term *int64 // of the state that was last loaded or saved; nil if the document did not exist
}

// Maintenance returns a document of the maintenance program, such as its report. These documents have an index of
// their own, which survives if the versions are lost.
func (c *Client) Maintenance(id string) *Document {
	return &Document{client: c, index: c.index + "-maintenance", id: id}
}

// Document returns a document in the index of the versions, so that a snapshot restores them together. The ID must not
// contain "_", and the document must have none of the versionFields. Then nobody takes it for a version.
func (c *Client) Document(id string) *Document { return &Document{client: c, index: c.index, id: id} }

// Load decodes the document into v. If the document does not exist, v stays unchanged.
func (d *Document) Load(ctx context.Context, v any) error {
	if err := d.open(ctx); err != nil {
		return err
	}
	found, err := retryRead(ctx, d.client.es.Get().Index(d.index).Id(d.id).Do)
	if err = convertError("get "+d.id, err); errors.Is(err, ErrNotFound) {
		d.seq, d.term = nil, nil
		return nil
	} else if err != nil {
		return err
	}
	d.seq, d.term = found.SeqNo, found.PrimaryTerm
	return json.Unmarshal(found.Source, v)
}

// Save writes v, or returns ErrConflict if the document has changed since the last Load or Save.
func (d *Document) Save(ctx context.Context, v any) error {
	if err := d.open(ctx); err != nil {
		return err
	}
	request := d.client.es.Index().Index(d.index).Id(d.id).BodyJson(v)
	if d.seq == nil || d.term == nil {
		request.OpType("create")
	} else {
		request.IfSeqNo(*d.seq).IfPrimaryTerm(*d.term)
	}
	saved, err := request.Do(ctx)
	if elastic.IsConflict(err) {
		return ErrConflict
	}
	if err == nil {
		d.seq, d.term = &saved.SeqNo, &saved.PrimaryTerm
	}
	return convertError("save "+d.id, err)
}

// Overwrite writes v, whatever the document contains.
func (d *Document) Overwrite(ctx context.Context, v any) error {
	if err := d.open(ctx); err != nil {
		return err
	}
	_, err := d.client.es.Index().Index(d.index).Id(d.id).BodyJson(v).Do(ctx)
	return convertError("save "+d.id, err)
}

func (d *Document) open(ctx context.Context) error {
	_, err := d.client.Store(ctx)
	if err == nil && d.index != d.client.index {
		_, err = d.client.open(ctx, d.index, "{}")
	}
	return err
}
