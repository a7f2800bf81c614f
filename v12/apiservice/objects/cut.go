package objects

import (
	"bufio"
	"errors"
	"io"

	"gostore/chapter12/internal/buffers"
)

// piece is a part of a body, in memory.
type piece struct {
	bytes   []byte // the owner may use its whole capacity
	release func() // the owner must call it, even if there are no bytes
}

// inOwnBuffer returns a piece whose buffer belongs to no cutter.
func inOwnBuffer(bytes []byte) piece {
	return piece{bytes: bytes, release: func() {}}
}

// receiveFunc returns the next piece of a body. After an error, the piece has the bytes that have
// arrived.
type receiveFunc func(body io.Reader) (piece, error)

// cut reads a body, and hands each piece to take, which then owns it. All pieces but the last are
// full, however slow the client is. If the body breaks off, take gets what has arrived, and cut
// returns the error.
func cut(body io.Reader, receive receiveFunc, take func(piece) error) error {
	reader := bufio.NewReader(body)
	for {
		_, err := reader.Peek(1) // a piece begins with its first byte, so none is empty
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}

		next, readErr := receive(reader)
		if !isWorthStoring(len(next.bytes), readErr) {
			next.release()
			return readErr
		}

		takeErr := take(next)
		if err := errors.Join(takeErr, readErr); err != nil {
			return err
		}
	}
}

// receive is a receiveFunc. A small object gets a buffer of its own, so that it never waits behind
// the pieces of large ones.
func (u *Upload) receive(body io.Reader) (piece, error) {
	if u.Size() > MaxSmall {
		return u.cutter.receive(body)
	}

	buffer := make([]byte, u.Size())
	size, err := fill(buffer, body)
	return inOwnBuffer(buffer[:size]), err
}

// cutter receives pieces of MaxPiece bytes, in a fixed amount of memory. It is safe for concurrent
// use.
//
// Each buffer needs a permit from one of two semaphores. A slow client can hold a permit of
// receiving for hours, so requests wait only for those of storing.
type cutter struct {
	receiving chan struct{} // for pieces that are arriving in memory
	storing   chan struct{} // for pieces that have arrived
	spoolDir  string
	memory    *buffers.Pool
}

func newCutter(spoolDir string, permits int) *cutter {
	return &cutter{
		receiving: make(chan struct{}, permits),
		storing:   make(chan struct{}, permits),
		spoolDir:  spoolDir,
		memory:    buffers.New(MaxPiece),
	}
}

// bufferLimit is the most buffers of each kind. They are outside the budget, which leaves no space
// for more.
const bufferLimit = 8

// buffersFor returns how many buffers of each kind the cutter gets. Together they take an eighth of
// the memory limit at most, unless that is too little for one.
func buffersFor(memoryLimit int64) int {
	const kinds = 2
	fitting := int(memoryLimit / 8 / kinds / MaxPiece)
	return min(max(1, fitting), bufferLimit)
}

// receive is a receiveFunc that uses a file only if no buffer is free.
func (c *cutter) receive(body io.Reader) (piece, error) {
	next, err := c.receiveInBuffer(body)
	if errors.Is(err, errNoBuffer) {
		return c.receiveInFile(body)
	}
	return next, err
}

// errNoBuffer means that no buffer for a piece is free. Nothing of the body was read.
var errNoBuffer = errors.New("no buffer is free")

// receiveInBuffer is a receiveFunc that returns errNoBuffer instead of using a file.
func (c *cutter) receiveInBuffer(body io.Reader) (piece, error) {
	select {
	case c.receiving <- struct{}{}:
		defer func() { <-c.receiving }()
	default:
		return inOwnBuffer(nil), errNoBuffer
	}

	next, err := c.read(body)
	c.storing <- struct{}{}
	return next, err
}

// receiveInFile is a receiveFunc that uses a temporary file. Only then does it wait for a buffer.
func (c *cutter) receiveInFile(body io.Reader) (piece, error) {
	file, err := newSpoolFile(c.spoolDir)
	if err != nil {
		return inOwnBuffer(nil), err
	}
	defer file.Close() // its bytes are no longer needed

	size, copyErr := io.CopyBuffer(file, io.LimitReader(body, MaxPiece), make([]byte, spoolBuffer))

	c.storing <- struct{}{}
	next, loadErr := c.read(io.NewSectionReader(file, 0, size))
	return next, errors.Join(loadErr, copyErr)
}

// read fills a buffer. Releasing the piece frees a permit of storing, which the caller must take.
func (c *cutter) read(source io.Reader) (piece, error) {
	buffer := c.memory.Get(MaxPiece)
	release := func() {
		c.memory.Put(buffer)
		<-c.storing
	}

	size, err := fill(buffer, source)
	return piece{bytes: buffer[:size], release: release}, err
}

// fill reads until the buffer is full or the source ends, and returns the number of bytes. Unlike
// io.ReadFull, it returns an error only if the source fails.
func fill(buffer []byte, source io.Reader) (int, error) {
	size := 0
	for size < len(buffer) {
		n, err := source.Read(buffer[size:])
		size += n
		if err == io.EOF {
			break
		}
		if err != nil {
			return size, err
		}
	}
	return size, nil
}
