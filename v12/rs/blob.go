package rs

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/zeebo/xxh3"
)

// ErrHeader means that the bytes are not a valid shard header. They may belong to another file type or version, or be
// corrupt.
var ErrHeader = errors.New("not the header of a shard file")

// ErrVersion means that a header is intact but has another version. The error also wraps ErrHeader.
var ErrVersion = errors.New("another version")

// ErrCorrupt means that a block or a table is damaged or in the wrong place.
var ErrCorrupt = errors.New("corrupt block")

const (
	magic   = "gors"
	version = 4
)

// Blob identifies a blob by its size and its SHA-256. The header of each shard file contains both. Blobs are
// immutable, and can be compared with ==. Shards are numbered from 0 to Shards-1.
type Blob struct {
	Layout
	hash [sha256.Size]byte
	sums [Shards]uint32 // the checksums of the headers
}

// NewBlob returns the blob with this size in bytes and this SHA-256.
func NewBlob(size int64, hash [sha256.Size]byte) Blob {
	b := Blob{Layout: NewLayout(size), hash: hash}
	for shard := range b.sums {
		b.sums[shard] = checksum(0, b.fields(shard))
	}
	return b
}

// Hash returns the SHA-256 of the blob.
func (b Blob) Hash() [sha256.Size]byte { return b.hash }

// Header returns the first HeaderSize bytes of a shard file.
func (b Blob) Header(shard int) []byte {
	return binary.BigEndian.AppendUint32(b.fields(shard), b.sums[shard])
}

// fields returns the header without its checksum.
func (blob Blob) fields(shard int) []byte {
	b := append([]byte(magic), version, byte(shard), DataShards, ParityShards)
	b = binary.BigEndian.AppendUint32(b, BlockSize)
	b = binary.BigEndian.AppendUint64(b, uint64(blob.size))
	return append(b, blob.hash[:]...)
}

// ParseHeader parses a header that Header returned. It rejects anything else with an error that wraps ErrHeader.
func ParseHeader(b []byte) (blob Blob, shard int, err error) {
	if len(b) != HeaderSize || string(b[:4]) != magic {
		return blob, 0, fmt.Errorf("%w: not %d bytes that begin with %q", ErrHeader, HeaderSize, magic)
	}
	if end := HeaderSize - ChecksumSize; b[4] != version && checksum(0, b[:end]) == binary.BigEndian.Uint32(b[end:]) {
		return blob, 0, fmt.Errorf("%w of version %d: %w, %d", ErrHeader, version, ErrVersion, b[4])
	}
	shard = int(b[5])
	if shard >= Shards {
		return blob, 0, fmt.Errorf("%w: shard %d", ErrHeader, shard)
	}
	blob = NewBlob(int64(binary.BigEndian.Uint64(b[12:])), [sha256.Size]byte(b[20:]))
	if !bytes.Equal(b, blob.Header(shard)) { // also different if the size is 2^63 or more
		return Blob{}, 0, fmt.Errorf("%w: it is corrupt", ErrHeader)
	}
	return blob, shard, nil
}

// Verify checks a block of a stripe against its checksum. The error wraps ErrCorrupt.
func (b Blob) Verify(shard int, stripe int64, block, sum []byte) error {
	if binary.BigEndian.Uint32(sum) != b.sum(shard, stripe, block) {
		return fmt.Errorf("%w: shard %d, stripe %d", ErrCorrupt, shard, stripe)
	}
	return nil
}

// sum returns the checksum of a block. It covers the block's place too, so a block in the wrong place counts as
// corrupt.
func (b Blob) sum(shard int, stripe int64, block []byte) uint32 {
	return checksum(b.sums[shard]+uint32(stripe), block)
}

// strong returns the 64-bit XXH3 of an encoded stripe, seeded with the blob's hash and the stripe's number. A GET of
// a large blob verifies only this checksum, not the SHA-256 of the whole blob. The checksum does not protect
// against somebody who writes four matching shards.
func (b Blob) strong(stripe int64, encoded []byte) uint64 {
	return xxh3.HashSeed(encoded, binary.BigEndian.Uint64(b.hash[:])^uint64(stripe))
}

// checksum returns the CRC-32C of b, starting from the checksum of the bytes before it.
func checksum(before uint32, b []byte) uint32 {
	return crc32.Update(before, crc32.MakeTable(crc32.Castagnoli), b)
}
