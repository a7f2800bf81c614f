package rs

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
)

// ErrHeader means that the bytes are not a valid shard header. They may belong to another file type
// or version, or be corrupt.
var ErrHeader = errors.New("not the header of a shard file")

// ErrVersion means that a header is intact but has another version. The error also wraps ErrHeader.
var ErrVersion = errors.New("another version")

// ErrCorrupt means that a block is damaged or in the wrong place.
var ErrCorrupt = errors.New("corrupt block")

// Every shard file begins with these.
const (
	magic   = "gors"
	version = 2
)

// Offsets of the fields that ParseHeader reads.
const (
	versionOffset  = 4
	shardOffset    = 5
	sizeOffset     = 12
	hashOffset     = 20
	checksumOffset = HeaderSize - ChecksumSize
)

// Blob identifies a blob by its size and its SHA-256. The header of each shard file contains both.
// Blobs are immutable, and can be compared with ==. Shards are numbered from 0 to Shards-1.
//
// After the header, a shard file has one block for each stripe (up to 512 KiB of the blob).
type Blob struct {
	Layout
	hash            [sha256.Size]byte
	headerChecksums [Shards]uint32
}

// NewBlob returns the blob with this size in bytes and this SHA-256.
func NewBlob(size int64, blobHash [sha256.Size]byte) Blob {
	blob := Blob{Layout: NewLayout(size), hash: blobHash}
	for shard := range Shards {
		blob.headerChecksums[shard] = checksum(0, blob.headerFields(shard))
	}
	return blob
}

// Hash returns the SHA-256 of the blob.
func (b Blob) Hash() [sha256.Size]byte { return b.hash }

// Header returns the first HeaderSize bytes of a shard file.
func (b Blob) Header(shard int) []byte {
	fields := b.headerFields(shard)
	return binary.BigEndian.AppendUint32(fields, b.headerChecksums[shard])
}

// headerFields returns the header without its checksum.
func (b Blob) headerFields(shard int) []byte {
	fields := []byte(magic)
	fields = append(fields, version, byte(shard), DataShards, ParityShards)
	fields = binary.BigEndian.AppendUint32(fields, BlockSize)
	fields = binary.BigEndian.AppendUint64(fields, uint64(b.size))
	return append(fields, b.hash[:]...)
}

// ParseHeader parses a header that Header returned. It rejects anything else with an error that
// wraps ErrHeader.
func ParseHeader(header []byte) (blob Blob, shard int, err error) {
	if len(header) != HeaderSize || string(header[:len(magic)]) != magic {
		return Blob{}, 0, fmt.Errorf("%w: not %d bytes that begin with %q", ErrHeader, HeaderSize, magic)
	}

	// Without a valid checksum, another version number is only a sign of corruption.
	fileVersion := header[versionOffset]
	if fileVersion != version && hasValidChecksum(header) {
		return Blob{}, 0, fmt.Errorf("%w of version %d: %w, %d", ErrHeader, version, ErrVersion, fileVersion)
	}

	shard = int(header[shardOffset])
	if shard >= Shards {
		return Blob{}, 0, fmt.Errorf("%w: shard %d", ErrHeader, shard)
	}

	size := int64(binary.BigEndian.Uint64(header[sizeOffset:]))
	blobHash := [sha256.Size]byte(header[hashOffset:])
	blob = NewBlob(size, blobHash)

	// Building the header again checks all other fields and the checksum. It also catches a size of
	// 2^63 or more, which is negative as an int64, and which NewBlob has replaced by 0.
	if !bytes.Equal(header, blob.Header(shard)) {
		return Blob{}, 0, fmt.Errorf("%w: it is corrupt", ErrHeader)
	}
	return blob, shard, nil
}

// hasValidChecksum reports whether a header ends with the checksum of its other bytes.
func hasValidChecksum(header []byte) bool {
	stored := binary.BigEndian.Uint32(header[checksumOffset:])
	return stored == checksum(0, header[:checksumOffset])
}

// blockChecksum returns the checksum of a block. It also depends on the blob, the shard and the
// stripe's number, so a block in the wrong place counts as corrupt.
func (b Blob) blockChecksum(shard int, stripe int64, block []byte) uint32 {
	seed := b.headerChecksums[shard] + uint32(stripe)
	return checksum(seed, block)
}

// checksum returns the CRC-32C of data. seed is its start value, which is 0 for a standard CRC.
func checksum(seed uint32, data []byte) uint32 {
	return crc32.Update(seed, crc32.MakeTable(crc32.Castagnoli), data)
}
