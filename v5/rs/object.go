package rs

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
)

// ErrHeader means that the bytes are not a valid shard header. They may belong to another file type or version, or be
// corrupt.
var ErrHeader = errors.New("not the header of a shard file")

// ErrVersion means that a header is intact but has another version. The error also wraps ErrHeader.
var ErrVersion = errors.New("another version")

// ErrCorrupt means that a block is damaged or in the wrong place.
var ErrCorrupt = errors.New("corrupt block")

const (
	magic   = "gors"
	version = 2
)

// Object is the size and the SHA-256 of an object. The header of each shard file contains both. Objects are
// immutable, and can be compared with ==. Shards are numbered from 0 to Shards-1.
type Object struct {
	Layout
	hash [sha256.Size]byte
	sums [Shards]uint32 // the checksums of the headers
}

// NewObject returns the object with this size in bytes and this SHA-256.
func NewObject(size int64, hash [sha256.Size]byte) Object {
	o := Object{Layout: NewLayout(size), hash: hash}
	for shard := range o.sums {
		o.sums[shard] = checksum(0, o.fields(shard))
	}
	return o
}

// Hash returns the SHA-256 of the object.
func (o Object) Hash() [sha256.Size]byte { return o.hash }

// Header returns the first HeaderSize bytes of a shard file.
func (o Object) Header(shard int) []byte {
	return binary.BigEndian.AppendUint32(o.fields(shard), o.sums[shard])
}

// fields returns the header without its checksum.
func (o Object) fields(shard int) []byte {
	b := append([]byte(magic), version, byte(shard), DataShards, ParityShards)
	b = binary.BigEndian.AppendUint32(b, BlockSize)
	b = binary.BigEndian.AppendUint64(b, uint64(o.size))
	return append(b, o.hash[:]...)
}

// ParseHeader parses a header that Header returned. It rejects anything else with an error that wraps ErrHeader.
func ParseHeader(b []byte) (o Object, shard int, err error) {
	if len(b) != HeaderSize || string(b[:4]) != magic {
		return o, 0, fmt.Errorf("%w: not %d bytes that begin with %q", ErrHeader, HeaderSize, magic)
	}
	if end := HeaderSize - ChecksumSize; b[4] != version && checksum(0, b[:end]) == binary.BigEndian.Uint32(b[end:]) {
		return o, 0, fmt.Errorf("%w of version %d: %w, %d", ErrHeader, version, ErrVersion, b[4])
	}
	shard = int(b[5])
	if shard >= Shards {
		return o, 0, fmt.Errorf("%w: shard %d", ErrHeader, shard)
	}
	o = NewObject(int64(binary.BigEndian.Uint64(b[12:])), [sha256.Size]byte(b[20:]))
	if !bytes.Equal(b, o.Header(shard)) { // also different if the size is 2^63 or more
		return Object{}, 0, fmt.Errorf("%w: it is corrupt", ErrHeader)
	}
	return o, shard, nil
}

// sum returns the checksum of a block. It covers the block's place too, so a block in the wrong place counts as
// corrupt.
func (o Object) sum(shard int, stripe int64, block []byte) uint32 {
	return checksum(o.sums[shard]+uint32(stripe), block)
}

// checksum returns the CRC-32C of b, starting from the checksum of the bytes before it.
func checksum(before uint32, b []byte) uint32 {
	return crc32.Update(before, crc32.MakeTable(crc32.Castagnoli), b)
}
