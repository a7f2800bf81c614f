package rs

import "encoding/binary"

// Precheck verifies the blocks of a shard file while the file arrives, so that they need not be
// read back. Only the table at the end says how long they are, so it expects stripes that are not
// compressed, and stops at the first block that does not fit its checksum. The zero value is ready
// for the first byte of a file.
type Precheck struct {
	header []byte
	blob   Blob // has no stripes if the header is wrong
	shard  int

	passed  int64 // number of blocks with the right checksum
	stopped bool

	// The block that is arriving.
	received int    // its bytes so far
	computed uint32 // their checksum
	stored   []byte // the checksum that follows it
}

// Write takes the next bytes of the file. It never fails.
func (c *Precheck) Write(p []byte) (int, error) {
	for rest := p; len(rest) > 0 && !c.stopped; {
		rest = rest[c.take(rest):]
	}
	return len(p), nil
}

// take consumes the bytes at the start of p that belong to one part of the file, and returns their
// number.
func (c *Precheck) take(p []byte) int {
	if len(c.header) < HeaderSize {
		n := min(len(p), HeaderSize-len(c.header))
		c.header = append(c.header, p[:n]...)
		if len(c.header) == HeaderSize {
			c.blob, c.shard, _ = ParseHeader(c.header) // after an error, no block passes
			c.beginBlock()
		}
		return n
	}

	if missing := c.blob.MaxBlockLen(c.passed) - c.received; missing > 0 {
		n := min(len(p), missing)
		c.computed = checksum(c.computed, p[:n])
		c.received += n
		return n
	}

	n := min(len(p), ChecksumSize-len(c.stored))
	c.stored = append(c.stored, p[:n]...)
	if len(c.stored) == ChecksumSize {
		c.endBlock()
	}
	return n
}

func (c *Precheck) beginBlock() {
	c.stopped = c.passed == c.blob.Stripes()
	c.received = 0
	c.computed = c.blob.blockChecksum(c.shard, c.passed, nil)
	c.stored = c.stored[:0]
}

func (c *Precheck) endBlock() {
	if binary.BigEndian.Uint32(c.stored) != c.computed {
		c.stopped = true
		return
	}

	c.passed++
	c.beginBlock()
}

// Verified returns how many blocks at the start of the file are intact. table is the file's table.
// The other blocks may be intact too.
func (c *Precheck) Verified(table *Table) int64 {
	for stripe := range c.passed {
		if stripe == table.Stripes() || table.BlockLen(stripe) != c.blob.MaxBlockLen(stripe) {
			return stripe
		}
	}
	return c.passed
}
