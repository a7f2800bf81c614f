package es

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"time"

	"gostore/common/hash"
)

// Uploads stores the records of resumable uploads, in an index of their own. It is safe for
// concurrent use.
type Uploads struct {
	client *Client
}

// Uploads returns the methods for the records of uploads.
func (c *Client) Uploads() Uploads {
	return Uploads{client: c}
}

// Record is one step of an upload: its start, a piece of the object's bytes, the version it tries
// to add, or its end. Records are numbered from 0 and created like versions: if two API services
// continue the same upload, one gets the next number and the other fails.
type Record struct {
	Upload string `json:"upload"` // ID of the upload
	Number int64  `json:"number"`
	Time   int64  `json:"time"` // milliseconds since 1970

	Blob Blob `json:"blob,omitzero"` // holds the bytes of a piece

	RemovedBlob Blob `json:"removedBlob,omitzero"` // replaces Blob when the upload gives it up

	*Piece // nil unless the record adds a piece

	// In record 0, Object is what the client has announced. Later it is the version to add.
	Object   *Metadata `json:"object,omitempty"`
	Metadata string    `json:"metadata,omitempty"` // record 0: as sent by the client
	Ended    bool      `json:"ended,omitempty"`    // no more records can follow

	// NotAdded, in the last record, says that a version in an earlier record was never created.
	NotAdded bool `json:"notAdded,omitempty"`
}

// Piece says where in the object a piece belongs.
type Piece struct {
	Offset int64  `json:"offset"` // position of its first byte
	Before int64  `json:"before"` // number of the previous piece's record, or 0
	Count  int    `json:"count"`  // number of pieces up to this one
	Sum    []byte `json:"sum"`    // SHA-256 state of the object up to the end of the piece
}

// recordFields are the fields of records that searches can use.
const recordFields = `{
	"upload": {"type": "keyword"}, "number": {"type": "long"}, "time": {"type": "long"}, "blob": {"type": "keyword"},
	"removedBlob": {"type": "keyword"}
}`

// BeginUpload creates record 0 of an upload, and the index if necessary.
func (u Uploads) BeginUpload(ctx context.Context, record Record) error {
	// StoreID creates the index of the versions. That must come first: a store that has only the
	// index of the uploads looks as if it had lost its versions.
	if _, err := u.client.StoreID(ctx); err != nil {
		return err
	}
	if err := u.openIndex(ctx); err != nil {
		return err
	}

	return u.AddRecord(ctx, record)
}

// GiveUp notes that a write has stored a blob, but has created no document for it. The note is an
// upload that has ended and released its only piece, so every collector understands it.
func (u Uploads) GiveUp(ctx context.Context, blob Blob) error {
	note := Record{
		Upload:      hash.Of([]byte(rand.Text())).Hex(), // EachRecord is fast for such IDs
		Time:        time.Now().UnixMilli(),
		RemovedBlob: blob,
		Ended:       true,
	}
	return u.BeginUpload(ctx, note)
}

// AddRecord creates a record, or returns ErrExists if its number is taken.
func (u Uploads) AddRecord(ctx context.Context, record Record) error {
	index := u.client.uploadsIndex()
	id := recordID(record.Upload, record.Number)

	_, err := u.client.es.Index().Index(index).Id(id).OpType("create").BodyJson(record).Do(ctx)
	err = convertError("create "+id, err)
	noteFailure(ctx, &u.client.recordsFailed, err)
	return err
}

func recordID(uploadID string, number int64) string {
	return fmt.Sprintf("%s_%d", uploadID, number)
}

// Records returns the records with these numbers, in order, skipping those that do not exist.
func (u Uploads) Records(ctx context.Context, uploadID string, numbers ...int64) ([]Record, error) {
	idOf := func(number int64) string { return recordID(uploadID, number) }
	docs, err := u.client.getNumbered(ctx, u.client.uploadsIndex(), numbers, idOf)
	if err != nil {
		return nil, err
	}

	var records []Record
	for _, doc := range docs {
		var record Record
		if err := json.Unmarshal(doc.Source, &record); err != nil {
			return nil, fmt.Errorf("document %q: %w", doc.Id, err)
		}
		records = append(records, record)
	}
	return records, nil
}

// FirstAndLast returns the first and the last record of an upload, or ErrNotFound. Each request
// asks for the records 1, 2, 4, 8, … places after the last known one. If none of them exists, the
// last known one is the last.
func (u Uploads) FirstAndLast(ctx context.Context, uploadID string) (first, last Record, err error) {
	const maxStep = 1 << 20

	last.Number = -1 // no record is known yet
	for {
		var later []int64
		for step := int64(1); step <= maxStep; step *= 2 {
			later = append(later, last.Number+step)
		}

		found, err := u.Records(ctx, uploadID, later...)
		if err != nil {
			return Record{}, Record{}, err
		}
		if len(found) == 0 {
			break
		}

		if last.Number < 0 {
			first = found[0]
		}
		last = found[len(found)-1]
	}

	if last.Number < 0 {
		return Record{}, Record{}, ErrNotFound
	}
	if first.Number > 0 { // maintenance has begun to remove the records
		return Record{}, Record{}, ErrNotFound
	}
	return first, last, nil
}

// Refresh makes all earlier records visible to EachRecord.
func (u Uploads) Refresh(ctx context.Context) error {
	return u.client.refresh(ctx, u.client.uploadsIndex())
}

// createIndexEarly creates the index, so that the first upload need not wait for it. A failure must
// not stop the service, which can still read objects.
func (u Uploads) createIndexEarly(ctx context.Context) {
	if err := u.openIndex(ctx); err != nil {
		u.client.log.WarnContext(ctx, "cannot create the index for uploads: the first upload will try again",
			"error", err)
	}
}

// openIndex checks that the index for uploads can be used, and creates it if it has never existed.
func (u Uploads) openIndex(ctx context.Context) error {
	_, err := u.client.openIndex(ctx, u.client.uploadsIndex(), recordFields)
	return err
}

// uploadsIndex returns the name of the index that holds the records.
func (c *Client) uploadsIndex() string {
	return c.index + "-uploads"
}
