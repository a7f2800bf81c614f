package uploads

import (
	"errors"
	"io"
	"sync/atomic"
	"time"

	"gostore/chapter9/apiservice/objects"
	"gostore/chapter9/rs"
)

const (
	// maxBuffers is how many requests can hold a piece in memory at the same time. The others wait.
	maxBuffers = 4
	// slowChunk is how long a request waits for the next 512 KiB of its body before it lets others
	// have its buffer.
	slowChunk = 200 * time.Millisecond
)

// cutter cuts bodies into pieces, each small enough to hold in memory and store as one blob. It is
// safe for concurrent use.
type cutter struct {
	buffers chan struct{} // a semaphore with one permit for each buffer
	slow    chan struct{} // a semaphore: only one slow request at a time waits for a buffer
	waiting atomic.Int64  // number of requests that wait for a buffer
}

func newCutter() *cutter {
	return &cutter{
		buffers: make(chan struct{}, maxBuffers),
		slow:    make(chan struct{}, 1),
	}
}

// cut reads a body and calls store for each piece, which has objects.MaxPiece bytes of capacity. If
// the body breaks off, cut stores what has arrived and returns the error.
//
// Only the last piece is short, unless the client is slow while other requests wait for a buffer. A
// request takes a buffer only when it has a chunk to put there, so slow clients rarely hold one.
func (c *cutter) cut(body io.Reader, store func(piece []byte) error) error {
	var piece []byte // nil while the request has no buffer
	var storeErr error
	flush := func() {
		if piece == nil {
			return
		}
		storeErr = store(piece)
		c.releaseBuffer()
		piece = nil
	}

	chunk := make([]byte, rs.StripeSize)
	for {
		began := time.Now()
		n, readErr := c.readChunk(body, chunk, flush) // may call flush, which sets storeErr
		isSlow := time.Since(began) > slowChunk

		if n > 0 && storeErr == nil {
			if piece == nil {
				piece = c.takeBuffer(isSlow)
			}
			piece = append(piece, chunk[:n]...)
		}
		if len(piece) == objects.MaxPiece || readErr != nil {
			flush()
		}

		// io.ReadFull reports the end with these two. An error that only wraps one is a failure.
		atEnd := readErr == io.EOF || readErr == io.ErrUnexpectedEOF
		if atEnd {
			return storeErr
		}
		if storeErr != nil || readErr != nil {
			return errors.Join(storeErr, readErr)
		}
	}
}

// readChunk reads like io.ReadFull. Each time slowChunk passes during the read, it calls giveWay if
// other requests wait for a buffer.
func (c *cutter) readChunk(body io.Reader, chunk []byte, giveWay func()) (int, error) {
	var n int
	var err error
	done := make(chan struct{})
	go func() {
		n, err = io.ReadFull(body, chunk)
		close(done)
	}()

	for {
		select {
		case <-done:
			return n, err
		case <-time.After(slowChunk):
			if c.waiting.Load() > 0 {
				giveWay()
			}
		}
	}
}

// takeBuffer waits for an empty buffer. Slow requests first queue among themselves, so a fast
// request finds at most one of them ahead of it.
func (c *cutter) takeBuffer(isSlow bool) []byte {
	c.waiting.Add(1)
	defer c.waiting.Add(-1)

	if isSlow {
		c.slow <- struct{}{}
		defer func() { <-c.slow }()
	}

	c.buffers <- struct{}{}
	return make([]byte, 0, objects.MaxPiece)
}

// releaseBuffer lets the next request take a buffer.
func (c *cutter) releaseBuffer() {
	<-c.buffers
}
