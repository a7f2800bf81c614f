// Package shardfile verifies the shard files of chapters 5 to 12, as docs/format.md and the
// references of chapters 5 and 7 describe them. It cannot use their package rs, because the
// chapters depend on this module.
//
// It looks at one file alone. So it does not check the table's checksums of whole stripes, which need four shards.
package shardfile

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
)

var (
	// ErrCorrupt means that a file is damaged, or is not the shard that its name says.
	ErrCorrupt = errors.New("corrupt shard file")
	// ErrFormat means that a file has an intact header of another format.
	ErrFormat = errors.New("shard file of another format")
)

// Format is the version number in a header.
type Format byte

// The formats of the chapters.
const (
	Plain      Format = 2 // chapters 5 and 6
	Compressed Format = 3 // chapters 7 and 8: a table at the end has the length of each stripe
	Strong     Format = 4 // from chapter 9 on: longer entries in the table, and blocks of at least 4 KiB
)

const (
	dataShards   = 4
	parityShards = 2

	headerSize   = 56
	checksumSize = 4
	blockSize    = 128 << 10
	stripeSize   = dataShards * blockSize
	minBlock     = 4 << 10

	rawBit = 1 << 31 // in an entry of the table: the stripe is not compressed
)

// Verify checks the header, the length, the table and every block of a shard file. name is HASH.N. An error that wraps
// neither ErrCorrupt nor ErrFormat comes from reading. The table, which is part of the file, and one block are all that
// Verify holds in memory.
func Verify(file *io.SectionReader, name string, format Format) error {
	h, err := readHeader(file, format)
	if err != nil {
		return err
	}
	if h.name != name {
		return fmt.Errorf("%w: it has the header of %s", ErrCorrupt, h.name)
	}

	// Each stripe takes at least a checksum. So the file's size limits the table, whatever the header claims.
	if h.stripes()*checksumSize+h.tableSize() > file.Size()-headerSize {
		return fmt.Errorf("%w: %d bytes are too few for %d stripes", ErrCorrupt, file.Size(), h.stripes())
	}

	blocksEnd := file.Size() - h.tableSize()
	table, err := h.readTable(file, blocksEnd)
	if err != nil {
		return err
	}
	return h.verifyBlocks(file, table, blocksEnd)
}

// BlobSize returns the size of the blob, if the header of a shard file is intact.
func BlobSize(file *io.SectionReader, format Format) (int64, error) {
	h, err := readHeader(file, format)
	return h.blobSize, err
}

type header struct {
	format   Format
	name     string // of the file that the header belongs to
	blobSize int64
	checksum uint32
}

func readHeader(file *io.SectionReader, format Format) (header, error) {
	if file.Size() < headerSize {
		return header{}, fmt.Errorf("%w: %d bytes are too few for a header", ErrCorrupt, file.Size())
	}

	stored := make([]byte, headerSize)
	if err := readChecked(file, stored, 0, 0); err != nil {
		return header{}, fmt.Errorf("header: %w", err)
	}
	if string(stored[:4]) != "gors" {
		return header{}, fmt.Errorf("%w: it begins with %q", ErrCorrupt, stored[:4])
	}
	if Format(stored[4]) != format {
		return header{}, fmt.Errorf("%w: version %d, not %d", ErrFormat, stored[4], format)
	}

	h := header{
		format:   format,
		name:     fmt.Sprintf("%x.%d", stored[20:52], stored[5]),
		blobSize: int64(binary.BigEndian.Uint64(stored[12:])),
		checksum: binary.BigEndian.Uint32(stored[52:]),
	}
	sameCode := stored[6] == dataShards && stored[7] == parityShards
	if !sameCode || binary.BigEndian.Uint32(stored[8:]) != blockSize || h.blobSize < 0 {
		return header{}, fmt.Errorf("%w: impossible numbers in the header", ErrCorrupt)
	}
	return h, nil
}

func (h header) stripes() int64 {
	stripes := h.blobSize / stripeSize
	if h.blobSize%stripeSize > 0 {
		stripes++
	}
	return stripes
}

// seed returns the start value of the checksum of a stripe's block.
func (h header) seed(stripe int64) uint32 { return h.checksum + uint32(stripe) }

func (h header) entrySize() int64 {
	if h.format == Strong {
		return 12
	}
	return 8
}

func (h header) tableSize() int64 {
	if h.format == Plain {
		return 0
	}
	return h.stripes()*h.entrySize() + checksumSize
}

// readTable returns the table, or nil if the format has none. Its checksum is that of one more block.
func (h header) readTable(file io.ReaderAt, offset int64) ([]byte, error) {
	if h.format == Plain {
		return nil, nil
	}

	table := make([]byte, h.tableSize())
	if err := readChecked(file, table, offset, h.seed(h.stripes())); err != nil {
		return nil, fmt.Errorf("table: %w", err)
	}
	return table, nil
}

// verifyBlocks checks each block, and that the last one ends at the offset end.
func (h header) verifyBlocks(file io.ReaderAt, table []byte, end int64) error {
	buffer := make([]byte, blockSize+checksumSize)
	offset := int64(headerSize)

	for stripe := range h.stripes() {
		encoded, err := h.encodedLen(table, stripe)
		if err != nil {
			return err
		}

		length := h.blockLen(encoded) + checksumSize
		if offset+length > end {
			return fmt.Errorf("%w: it ends in stripe %d", ErrCorrupt, stripe)
		}
		if err := readChecked(file, buffer[:length], offset, h.seed(stripe)); err != nil {
			return fmt.Errorf("stripe %d: %w", stripe, err)
		}
		offset += length
	}

	if offset != end {
		return fmt.Errorf("%w: %d bytes too many", ErrCorrupt, end-offset)
	}
	return nil
}

// encodedLen returns the length of a stripe after compression.
func (h header) encodedLen(table []byte, stripe int64) (int64, error) {
	raw := min(h.blobSize-stripe*stripeSize, stripeSize)
	if h.format == Plain {
		return raw, nil
	}

	entry := binary.BigEndian.Uint32(table[stripe*h.entrySize():])
	length := int64(entry &^ rawBit)
	possible := length > 0 && 8*length < 7*raw // compression must save more than an eighth
	if entry&rawBit != 0 {
		possible = length == raw
	}
	if !possible {
		return 0, fmt.Errorf("%w: the table has %d bytes for stripe %d", ErrCorrupt, length, stripe)
	}
	return length, nil
}

// blockLen returns the length of each block of an encoded stripe.
func (h header) blockLen(encoded int64) int64 {
	quarter := (encoded + dataShards - 1) / dataShards
	if h.format == Strong {
		return max(quarter, min(encoded, minBlock))
	}
	return quarter
}

// readChecked fills part from a file. The last bytes of part must be the CRC-32C of the others.
func readChecked(file io.ReaderAt, part []byte, offset int64, seed uint32) error {
	if n, err := file.ReadAt(part, offset); n < len(part) {
		return err
	}

	end := len(part) - checksumSize
	computed := crc32.Update(seed, crc32.MakeTable(crc32.Castagnoli), part[:end])
	if computed != binary.BigEndian.Uint32(part[end:]) {
		return fmt.Errorf("%w: wrong checksum", ErrCorrupt)
	}
	return nil
}
