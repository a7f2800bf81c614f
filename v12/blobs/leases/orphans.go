package leases

import (
	"context"
	"errors"
	"fmt"

	"gostore/chapter12/es"
)

// A write that fails after it has stored its blob leaves an orphan. The collector cannot tell that
// from an object whose metadata is lost, so it keeps it for a day, and stops if there are many.
// But often we know that no document was created, as when a conditional PUT has lost its race. Then
// we note that the blob was given up, and the collector treats it like that of a deleted object.
//
// We never remove shards here: another object may have the same content.

// WithOrphan adds to the error of a write that it may have left shards of a blob behind. Only the
// log shows that. The manual searches the log for it, to tell failed uploads from lost metadata.
func WithOrphan(err error, blob es.Blob) error {
	return &orphanError{cause: err, blob: blob}
}

// HasOrphan reports whether WithOrphan has marked err, and NoteOrphan has not given up its blob.
func HasOrphan(err error) bool {
	_, ok := errors.AsType[*orphanError](err)
	return ok
}

type orphanError struct {
	cause error
	blob  es.Blob
}

func (e *orphanError) Error() string {
	return fmt.Sprintf("%v (orphan=%s)", e.cause, e.blob.Hash.Hex())
}

func (e *orphanError) Unwrap() error { return e.cause }

// NoteOrphan gives up the blob of a failed write, if both WithOrphan and NotAdded have marked err.
// It returns the error to respond with.
func (c *Client) NoteOrphan(ctx context.Context, err error) error {
	orphan, ok := errors.AsType[*orphanError](err)
	if !ok || !IsNotAdded(err) {
		return err
	}

	ctx = context.WithoutCancel(ctx) // the write may have failed because its client has left
	if noteErr := c.esClient.Uploads().GiveUp(ctx, orphan.blob); noteErr != nil {
		// Only the text, so that err still decides the status.
		return fmt.Errorf("%w; cannot tell the collector: %s", err, noteErr.Error())
	}
	return orphan.cause
}

// NotAdded marks the error of a write that has certainly not created its document, and never will.
// The text of the error stays the same.
func NotAdded(err error) error {
	return notAddedError{err}
}

// IsNotAdded reports whether NotAdded has marked an error. After any other error, such as a timeout,
// the document may exist.
func IsNotAdded(err error) bool {
	_, ok := errors.AsType[notAddedError](err)
	return ok
}

type notAddedError struct{ error }

func (e notAddedError) Unwrap() error { return e.error }
