package objects

import (
	"bufio"
	"errors"
	"io"

	"gostore/chapter12/internal/buffers"
)

// maxBuffers is how many pieces can arrive in memory at the same time. Others arrive in files, and
// the same number of those can be loaded into memory to be stored.
const maxBuffers = 4

// cutter cuts bodies into pieces, each small enough to hold in memory and store as one blob. It is
// safe for concurrent use.
//
// Each buffer needs a permit from one of two semaphores. A slow client can hold a permit of
// receiving for hours, so requests wait only for those of loaded.
type cutter struct {
	receiving chan struct{} // for pieces that are arriving from a client
	loaded    chan struct{} // for pieces that have arrived in a file
	spoolDir  string
	memory    *buffers.Pool
}

func newCutter(spoolDir string, permits int) *cutter {
	return &cutter{
		receiving: make(chan struct{}, permits),
		loaded:    make(chan struct{}, permits),
		spoolDir:  spoolDir,
		memory:    buffers.New(MaxPiece),
	}
}

// buffersFor returns how many buffers of each kind the cutter gets. Together they take an eighth of
// the memory limit at most, unless that is too little for one.
func buffersFor(memoryLimit int64) int {
	const kinds = 2
	fitting := int(memoryLimit / 8 / kinds / MaxPiece)
	return max(1, min(fitting, maxBuffers))
}

// storeFunc stores a piece. It may use the whole capacity of the slice, until it returns.
type storeFunc func(piece []byte) error

// cut reads a body and calls store for each piece. All but the last have MaxPiece bytes,
// however slow the client is. If the body breaks off, cut stores what has arrived and returns the
// error.
func (c *cutter) cut(body io.Reader, store storeFunc) error {
	reader := bufio.NewReader(body)
	for {
		_, err := reader.Peek(1) // a piece begins with its first byte, so none is empty
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}

		if err := c.cutPiece(reader, store); err != nil {
			return err
		}
	}
}

// cut is like cutter.cut. But a small object gets a buffer of its own, so that it never waits
// behind the pieces of large ones.
func (u *Upload) cut(body io.Reader, store storeFunc) error {
	if u.Size() <= MaxSmall {
		return fillAndStore(make([]byte, u.Size()), body, store)
	}
	return u.cutter.cut(body, store)
}

// cutPiece receives the next piece, and stores what has arrived, even if the body fails.
func (c *cutter) cutPiece(body io.Reader, store storeFunc) error {
	piece, release, readErr := c.receive(body)
	defer release()
	if !isWorthStoring(len(piece), readErr) {
		return readErr
	}

	storeErr := store(piece)
	return errors.Join(storeErr, readErr)
}

// receiveFunc returns the next piece of a body. After an error, the piece has the bytes that have
// arrived. The caller must always call release.
type receiveFunc func(body io.Reader) (piece []byte, release func(), err error)

// receive is a receiveFunc that uses a file only if no buffer is free.
func (c *cutter) receive(body io.Reader) (piece []byte, release func(), err error) {
	piece, release, err = c.receiveInBuffer(body)
	if errors.Is(err, errNoBuffer) {
		return c.throughFile(body)
	}
	return piece, release, err
}

// errNoBuffer means that no buffer for a piece is free. Nothing of the body was read.
var errNoBuffer = errors.New("no buffer is free")

// receiveInBuffer is a receiveFunc that returns errNoBuffer instead of using a file.
func (c *cutter) receiveInBuffer(body io.Reader) (piece []byte, release func(), err error) {
	select {
	case c.receiving <- struct{}{}:
		return c.throughMemory(body, c.receiving)
	default:
		return nil, func() {}, errNoBuffer
	}
}

// throughMemory reads a piece into a buffer. The caller holds one of permits, which release frees.
func (c *cutter) throughMemory(source io.Reader, permits chan struct{}) (piece []byte, release func(), err error) {
	buffer := c.memory.Get(MaxPiece)
	release = func() {
		c.memory.Put(buffer)
		<-permits
	}

	size, err := fill(buffer, source)
	return buffer[:size], release, err
}

// fillAndStore reads into buffer, and stores what has arrived, even if the source fails.
func fillAndStore(buffer []byte, source io.Reader, store storeFunc) error {
	size, readErr := fill(buffer, source)
	if !isWorthStoring(size, readErr) {
		return readErr
	}

	storeErr := store(buffer[:size])
	return errors.Join(storeErr, readErr)
}

// throughFile receives a piece in a temporary file. Only then does it wait for a buffer.
func (c *cutter) throughFile(body io.Reader) (piece []byte, release func(), err error) {
	file, err := newSpoolFile(c.spoolDir)
	if err != nil {
		return nil, func() {}, err
	}
	defer file.Close() // its bytes are no longer needed

	size, copyErr := io.Copy(file, io.LimitReader(body, MaxPiece))

	c.loaded <- struct{}{}
	piece, release, loadErr := c.throughMemory(io.NewSectionReader(file, 0, size), c.loaded)
	return piece, release, errors.Join(loadErr, copyErr)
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
