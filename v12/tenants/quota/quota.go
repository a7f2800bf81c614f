// Package quota limits the bytes in a bucket. A quota is a soft limit, because no request writes a
// shared counter:
//
//   - The operator sets the Limits.
//   - Maintenance counts the bytes of each such bucket every few seconds, and publishes the Count.
//   - Each API service keeps a Ledger of what it has accepted since that count.
//
// A write is refused if the count, the ledger and the write together exceed the limit.
package quota

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"gostore/chapter12/es"
)

const (
	// DocumentID is the ID of the document with the limits. It is in the index of the versions, so
	// the journal has it too.
	DocumentID = "quotas"
	// countID is the ID of the document with the last count, in the maintenance index.
	countID = "quota-count"

	// MaxCountAge is the age from which a count is outdated.
	MaxCountAge = time.Minute
)

// ErrDamaged means that the document with the limits cannot be decoded.
var ErrDamaged = errors.New(`document "` + DocumentID + `" is damaged`)

// Limits has the quotas in bytes, by the name of the bucket. The bucket need not exist.
type Limits map[string]int64

// Count is what the buckets with a quota held at one time.
type Count struct {
	Began time.Time        `json:"began"` // it includes all writes that had ended by then
	Took  time.Duration    `json:"took"`
	Bytes map[string]int64 `json:"bytes"` // by the name of the bucket
}

// Document is the content of the document with the limits.
type Document struct {
	Limits Limits `json:"limits"`
}

// LoadLimits returns the quotas. The error may wrap ErrDamaged.
func LoadLimits(ctx context.Context, metadata *es.Client) (Limits, error) {
	content, err := load(ctx, metadata.Document(DocumentID))
	return content.Limits, err
}

// ChangeLimits calls edit with the quotas, and stores the result. If somebody else has changed them
// meanwhile, it starts again.
func ChangeLimits(ctx context.Context, metadata *es.Client, edit func(Limits) error) error {
	document := metadata.Document(DocumentID)
	for {
		content, err := load(ctx, document)
		if err != nil {
			return err
		}
		if err := edit(content.Limits); err != nil {
			return err
		}

		err = document.Save(ctx, content)
		if !errors.Is(err, es.ErrConflict) {
			return err
		}
	}
}

// load returns the content of the document with the limits.
func load(ctx context.Context, document *es.Document) (Document, error) {
	source := json.RawMessage("{}")
	if err := document.Load(ctx, &source); err != nil {
		return Document{}, err
	}

	var content Document
	if err := json.Unmarshal(source, &content); err != nil {
		return Document{}, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	if content.Limits == nil {
		content.Limits = Limits{}
	}
	return content, nil
}

// LoadCount returns the count that was published last, or the zero value.
func LoadCount(ctx context.Context, metadata *es.Client) (Count, error) {
	var count Count
	if err := metadata.MaintenanceDocument(countID).Load(ctx, &count); err != nil {
		return Count{}, err
	}
	return count, nil
}

// Covers reports whether c has all buckets that have a limit.
func (c Count) Covers(limits Limits) bool {
	for bucket := range limits {
		if _, ok := c.Bytes[bucket]; !ok {
			return false
		}
	}
	return true
}

// Publish gives a count to the API services. Call it as soon as the count has ended.
func (c Count) Publish(ctx context.Context, metadata *es.Client) error {
	return metadata.MaintenanceDocument(countID).Overwrite(ctx, c)
}
