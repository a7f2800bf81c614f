package uploads

import (
	"errors"
	"io"
	"sync/atomic"
	"time"

	"gostore/chapter12/apiservice/objects"
	"gostore/chapter12/buffers"
	"gostore/chapter12/rs"
)

const (
	// maxBuffers is how many requests can hold a piece in memory at the same time. The others wait.
	maxBuffers = 4
	// slowChunk is how long a request waits for the next 512 KiB of its body before it lets others have its buffer.
	slowChunk = 200 * time.Millisecond
)

// cutter cuts bodies into pieces. It is safe for concurrent use.
type cutter struct {
	buffers chan struct{} // a semaphore
	slow    chan struct{} // another one: only one slow request at a time waits in line for a buffer
	waiting atomic.Int64  // requests without a buffer
	memory  *buffers.Pool
}

// cut reads a body and calls store for each piece, which has objects.MaxPiece bytes of capacity. If the body breaks
// off, cut stores what has arrived and returns the error.
//
// Only the last piece is short, unless the client is slow while other requests wait for a buffer. A request takes a
// buffer only when it has a chunk to put there, so slow clients rarely hold one.
func (c *cutter) cut(body io.Reader, store func(piece []byte) error) error {
	var piece []byte // nil while the request has no buffer
	var failed, ended error
	flush := func() {
		if piece != nil {
			failed = store(piece)
			c.memory.Put(piece)
			piece = nil
			<-c.buffers
		}
	}
	for n, chunk := 0, make([]byte, rs.StripeSize); failed == nil && ended == nil; {
		began := time.Now()
		if n, ended = c.readChunk(body, chunk, flush); n > 0 && failed == nil {
			if piece == nil {
				piece = c.takeBuffer(time.Since(began) > slowChunk)
			}
			piece = append(piece, chunk[:n]...)
		}
		if len(piece) == objects.MaxPiece || ended != nil {
			flush()
		}
	}
	if errors.Is(ended, io.EOF) || errors.Is(ended, io.ErrUnexpectedEOF) {
		return failed
	}
	return errors.Join(failed, ended)
}

// readChunk reads like io.ReadFull. It calls giveWay if that takes long and others wait.
func (c *cutter) readChunk(body io.Reader, chunk []byte, giveWay func()) (n int, err error) {
	done := make(chan struct{})
	go func() { n, err = io.ReadFull(body, chunk); close(done) }()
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

func (c *cutter) takeBuffer(isSlow bool) []byte {
	c.waiting.Add(1)
	defer c.waiting.Add(-1)
	if isSlow {
		c.slow <- struct{}{}
		defer func() { <-c.slow }()
	}
	c.buffers <- struct{}{}
	return c.memory.Get(objects.MaxPiece)[:0]
}
