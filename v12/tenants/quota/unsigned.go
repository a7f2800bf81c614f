package quota

import (
	"context"
	"io"
)

// Reader returns the same bytes as body, and reserves room for those that the claim does not cover
// yet. If other writes have taken the room for the rest of the body, Read returns an error like that
// of Ledger.Claim. So of two writes that do not fit together, one ends while the other still fits.
func (c *Claim) Reader(body io.Reader) io.Reader {
	if !c.write.Unsigned {
		return body
	}
	return &claimingReader{body: body, claim: c}
}

type claimingReader struct {
	body  io.Reader
	claim *Claim
	err   error // a refusal is final, because it drops bytes of the body
}

func (r *claimingReader) Read(p []byte) (int, error) {
	if r.err != nil {
		return 0, r.err
	}

	n, readErr := r.body.Read(p)

	r.err = r.claim.grow(int64(n))
	if r.err != nil {
		return 0, r.err
	}
	return n, readErr
}

// grow reserves up to size more bytes, if all that the write has not reserved yet still fits.
func (c *Claim) grow(size int64) error {
	c.ledger.check.Continue(context.Background(), MaxAge)

	c.ledger.mu.Lock()
	defer c.ledger.mu.Unlock()

	rest := c.write
	rest.Size -= c.stored + c.left

	size = min(size, rest.Size)
	if size == 0 {
		return nil
	}

	// The pieces that were stored during the count may be in it, and in the ledger too. A write that
	// just fits must not fail halfway because of its own.
	c.pieces.forgetBefore(c.account.countBegan)
	used := c.account.used() - c.pieces.bytesBefore(c.account.countRead)
	if err := c.account.admit(rest, used); err != nil {
		return err
	}

	c.reserve(size)
	return nil
}
