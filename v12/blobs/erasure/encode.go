package erasure

import (
	"bytes"
	"context"
	"io"
	"iter"

	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/rs"
	"gostore/common/budget"
)

// Stripes iterates over the encoded stripes of a blob, in order. The caller must stop at the first
// error.
// A stripe is up to 512 KiB of the blob, stored as six blocks: one in each shard.
type Stripes = iter.Seq2[*rs.Stripe, error]

// EncodeStripes returns the encoded stripes of the blob in body. If the blob is already stored at
// locations, they have its encoding, because blocks from different compressor versions cannot be
// decoded together. The stored table shows whether ours is the same, so normally no block is read.
//
// It reads body one stripe ahead, in another goroutine, but only until the iteration returns.
func (c *Client) EncodeStripes(
	ctx context.Context, blob rs.Blob, body io.Reader, locations placement.Locations,
) Stripes {
	return func(yield func(*rs.Stripe, error) bool) {
		reader := c.newBodyReader(blob, body)
		defer reader.close()

		stored := c.OpenRange(ctx, blob, locations, 0, blob.Size())
		defer stored.Close()
		stored.mayBeNew = true
		encoder := newEncoder(stored)

		for number := range blob.Stripes() {
			data, err := reader.next()
			if err != nil {
				yield(nil, err)
				return
			}

			if !yield(encoder.encode(number, data)) {
				return
			}
		}
	}
}

// encoder encodes the stripes of a blob as they are stored.
type encoder struct {
	stored *Reader
	table  *rs.Table // the encoding to keep; nil if there is none
}

// newEncoder reads the table of the stored blob.
func newEncoder(stored *Reader) *encoder {
	freePermit := budget.TakePermit(stored.ctx)
	defer freePermit()

	_ = stored.findTable() // without a table, the blob is new or unreadable
	return &encoder{stored: stored, table: stored.table}
}

// encode returns the stripe with this number and data. It is valid until the next call.
func (e *encoder) encode(number int64, data []byte) (*rs.Stripe, error) {
	stripe, err := e.compress(number, data)
	if err != nil {
		return nil, err
	}
	if e.table == nil || e.table.Matches(stripe) {
		return stripe, nil
	}

	e.stored.nextStripe = number
	stripe, err = e.stored.NextStripe()
	if err == nil && bytes.Equal(stripe.Data(), data) {
		return stripe, nil
	}

	// The stored stripe is unreadable, or it or the body is wrong. The new shards will have another
	// table anyway, so the other stripes need not match.
	e.table = nil
	return e.compress(number, data)
}

// compress encodes a stripe with our own compressor, in the memory of the reader.
func (e *encoder) compress(number int64, data []byte) (*rs.Stripe, error) {
	freePermit := budget.TakePermit(e.stored.ctx)
	defer freePermit()

	stripe := e.stored.stripe
	stripe.Borrow(number, data)
	if err := e.stored.client.coder.Encode(stripe); err != nil {
		return nil, err
	}
	return stripe, nil
}
