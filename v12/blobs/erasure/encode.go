package erasure

import (
	"context"
	"io"
	"iter"

	"gostore/chapter12/rs"
	"gostore/common/budget"
)

// Stripes iterates over the encoded stripes of a blob, in order. The caller must stop at the first
// error.
// A stripe is up to 512 KiB of the blob, stored as six blocks: one in each shard.
type Stripes = iter.Seq2[*rs.Stripe, error]

// EncodeStripes returns the encoded stripes of the blob in body. If the blob may be stored already,
// pass them to WriteOver.
//
// It reads body one stripe ahead, in another goroutine, but only until the iteration returns.
func (c *Client) EncodeStripes(ctx context.Context, blob rs.Blob, body io.Reader) Stripes {
	return func(yield func(*rs.Stripe, error) bool) {
		reader := c.newBodyReader(blob, body)
		defer reader.close()

		stripe := c.newStripe(blob)
		defer c.recycle(stripe)

		for number := range blob.Stripes() {
			data, err := reader.next()
			if err != nil {
				yield(nil, err)
				return
			}

			stripe.Borrow(number, data)
			err = c.encode(ctx, stripe)
			if !yield(stripe, err) {
				return
			}
		}
	}
}

// encode compresses a stripe and computes its parity. It first waits for a permit.
func (c *Client) encode(ctx context.Context, stripe *rs.Stripe) error {
	freePermit := budget.TakePermit(ctx)
	defer freePermit()

	return c.coder.Encode(stripe)
}
