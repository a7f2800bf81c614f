package es

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"time"

	"gostore/common/httpd"
)

// A read does not prove that a document will stay. Elasticsearch writes to the primary copy of the
// index first, and shows the document immediately. If that node is cut off, a replica takes over
// without the document. Only an acknowledged write has reached all copies. So before we report
// success because of a document that we have only read, we write it again, unchanged.

// errUnconfirmed means that a document is missing, or is not the expected one.
var errUnconfirmed = httpd.Unavailable("an earlier write could not be confirmed: try again")

// Confirm returns nil if a version of the named object, which the caller has read, is durable.
func (c *Client) Confirm(ctx context.Context, name string, version Metadata) error {
	c.listReadPermits <- struct{}{}
	defer func() { <-c.listReadPermits }()

	return c.confirm(ctx, c.index, versionID(name, version.Version), func(source []byte) bool {
		var stored Metadata
		if err := json.Unmarshal(source, &stored); err != nil {
			return false
		}
		if stored.Removed { // perhaps since the caller has read it
			return stored.Upload == version.Upload && stored.Added == version.Added
		}
		return stored.Is(version)
	})
}

// Confirm returns nil if a record, which the caller has read, is durable.
func (u Uploads) Confirm(ctx context.Context, record Record) error {
	if record.Number == 0 {
		return nil // no client learns the upload's URL before this record is acknowledged
	}

	id := recordID(record.Upload, record.Number)
	return u.client.confirm(ctx, u.client.uploadsIndex(), id, func(source []byte) bool {
		var stored Record
		if err := json.Unmarshal(source, &stored); err != nil {
			return false
		}
		return reflect.DeepEqual(stored, record)
	})
}

// confirm returns nil if a document is durable, and isExpected accepts its JSON. All errors are 503s.
func (c *Client) confirm(ctx context.Context, index, id string, isExpected func([]byte) bool) error {
	ctx, cancel := WithAddTimeout(ctx)
	defer cancel()

	for pause := firstPause; ; pause = min(2*pause, maxPause) {
		err := c.rewrite(ctx, index, id, isExpected)
		if errors.Is(err, ErrNotFound) {
			return fmt.Errorf("document %q is missing: %w", id, errUnconfirmed)
		}
		if !errors.Is(err, ErrExists) {
			return err // success, or a real error
		}

		// Another request may be confirming it too. If ctx ends meanwhile, the next read fails.
		time.Sleep(pause)
	}
}

// rewrite reads a document and writes it back. It returns ErrExists if the document has changed in
// between: the sequence number and the primary term together identify its last write.
func (c *Client) rewrite(ctx context.Context, index, id string, isExpected func([]byte) bool) error {
	found, err := retryRead(ctx, c.es.Get().Index(index).Id(id).Do)
	if err != nil {
		return convertError("get "+id, err)
	}
	if !isExpected(found.Source) {
		return fmt.Errorf("document %q has changed: %w", id, errUnconfirmed)
	}

	request := c.es.Index().Index(index).Id(id).BodyString(string(found.Source))
	request.IfSeqNo(*found.SeqNo).IfPrimaryTerm(*found.PrimaryTerm)

	_, err = request.Do(ctx)
	return convertError("confirm "+id, err)
}
