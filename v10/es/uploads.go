package es

import (
	"context"
	"encoding/json"
	"fmt"
)

// Uploads stores the records of resumable uploads.
type Uploads struct{ client *Client }

// Uploads returns the part of the client that stores the records of resumable uploads.
func (c *Client) Uploads() Uploads { return Uploads{client: c} }

// Record is one step of an upload: its start, a piece, the version it tries to add, or its end. Records are numbered
// from 0 and created like versions: if two API services continue the same upload, one gets the next number and the
// other fails.
type Record struct {
	Upload string `json:"upload"` // ID of the upload
	Number int64  `json:"number"`
	Time   int64  `json:"time"` // milliseconds since 1970

	Blob Blob `json:"blob,omitzero"` // of a piece

	RemovedBlob Blob `json:"removedBlob,omitzero"` // see Release

	*Piece
	Object   *Metadata `json:"object,omitempty"`   // record 0: as described by the client; later: the version to add
	Metadata string    `json:"metadata,omitempty"` // record 0: as sent by the client
	Ended    bool      `json:"ended,omitempty"`    // no more records can follow
}

// Piece says where in the object a piece belongs.
type Piece struct {
	Offset int64  `json:"offset"` // of the first byte
	Before int64  `json:"before"` // number of the previous piece's record, or 0
	Count  int    `json:"count"`  // of the pieces up to this one
	Sum    []byte `json:"sum"`    // SHA-256 state of the object up to the end of the piece
}

// recordFields are the fields of records that searches can use.
const recordFields = `{
	"upload": {"type": "keyword"}, "number": {"type": "long"}, "time": {"type": "long"}, "blob": {"type": "keyword"},
	"removedBlob": {"type": "keyword"}
}`

func (c *Client) uploads() string { return c.index + "-uploads" }

// BeginUpload creates record 0 of an upload, and the index if necessary.
func (u Uploads) BeginUpload(ctx context.Context, r Record) error {
	if _, err := u.client.Store(ctx); err != nil { // the index of the versions comes first
		return err
	}
	if err := u.client.openUploads(ctx); err != nil {
		return err
	}
	return u.AddRecord(ctx, r)
}

// AddRecord creates record r.Number, or returns ErrExists.
func (u Uploads) AddRecord(ctx context.Context, r Record) error {
	id := recordID(r.Upload, r.Number)
	_, err := u.client.es.Index().Index(u.client.uploads()).Id(id).OpType("create").BodyJson(r).Do(ctx)
	return convertError("create "+id, err)
}

func recordID(upload string, number int64) string { return fmt.Sprintf("%s_%d", upload, number) }

// Records returns the records with these numbers, in order, skipping those that do not exist.
func (u Uploads) Records(ctx context.Context, upload string, numbers ...int64) (found []Record, err error) {
	docs, err := u.client.getAll(ctx, u.client.uploads(), numbers, func(number int64) string { return recordID(upload, number) })
	for _, doc := range docs {
		var r Record
		if err := json.Unmarshal(doc.Source, &r); err != nil {
			return nil, fmt.Errorf("document %q: %w", doc.Id, err)
		}
		found = append(found, r)
	}
	return found, err
}

// FirstAndLast returns the first and the last record of an upload, or ErrNotFound. Each request asks for the records 1,
// 2, 4, 8, … places after the last known one. If none of them exists, the last known one is the last.
func (u Uploads) FirstAndLast(ctx context.Context, upload string) (first, last Record, err error) {
	last.Number = -1
	for {
		var later []int64
		for step := int64(1); step <= 1<<20; step *= 2 {
			later = append(later, last.Number+step)
		}
		found, err := u.Records(ctx, upload, later...)
		if err != nil {
			return first, last, err
		}
		if len(found) == 0 {
			break
		}
		if last.Number < 0 {
			first = found[0]
		}
		last = found[len(found)-1]
	}
	if last.Number < 0 || first.Number > 0 { // or maintenance has begun to remove the records
		return first, last, ErrNotFound
	}
	return first, last, nil
}

// prepareUploads creates the index, so that the first upload need not wait for it. A failure must not stop the service,
// which can still read objects.
func (c *Client) prepareUploads(ctx context.Context) {
	if err := c.openUploads(ctx); err != nil {
		c.log.WarnContext(ctx, "cannot create the index for uploads: the first upload will try again", "error", err)
	}
}

// openUploads returns nil if the index for uploads can be used. It creates the index if it has never existed.
func (c *Client) openUploads(ctx context.Context) error {
	_, err := c.open(ctx, c.uploads(), recordFields)
	return err
}
