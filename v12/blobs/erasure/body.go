package erasure

import (
	"io"
	"sync"

	"gostore/chapter12/internal/buffers"
	"gostore/chapter12/rs"
)

// bodyReader cuts a body into stripes. It receives and hashes the next one while its caller encodes
// and sends the last.
type bodyReader struct {
	body io.Reader
	left int64 // bytes that no read has begun to receive
	pool *buffers.Pool

	inUse []byte // the last result of next

	// The read in progress sets ahead and err.
	reading sync.WaitGroup
	ahead   []byte
	err     error
}

// newBodyReader begins to read the first stripe of a blob. The caller must close the result.
func (c *Client) newBodyReader(blob rs.Blob, body io.Reader) *bodyReader {
	r := &bodyReader{body: body, left: blob.Size(), pool: c.dataPool}
	r.readAhead()
	return r
}

// next returns the bytes of the next stripe. They are valid until the next call.
func (r *bodyReader) next() ([]byte, error) {
	r.reading.Wait()
	if r.err != nil {
		return nil, r.err
	}

	r.inUse, r.ahead = r.ahead, r.inUse
	r.readAhead()
	return r.inUse, nil
}

// readAhead begins to read a stripe into r.ahead, unless there is none left.
func (r *bodyReader) readAhead() {
	length := min(r.left, rs.StripeSize)
	if length == 0 {
		return
	}
	r.left -= length

	if r.ahead == nil {
		r.ahead = r.pool.Get(int(length)) // no later stripe is longer
	}
	r.ahead = r.ahead[:length]
	r.reading.Go(func() { _, r.err = io.ReadFull(r.body, r.ahead) })
}

// close waits for the read in progress, and releases the buffers.
func (r *bodyReader) close() {
	r.reading.Wait()
	r.pool.Put(r.inUse)
	r.pool.Put(r.ahead)
}
