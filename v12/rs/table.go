package rs

import (
	"encoding/binary"
	"fmt"

	"gostore/common/hash"
)

// A stored entry is the length of the encoded stripe, followed by its checksum.
const (
	entrySize  = 12      // bytes per stripe
	lengthSize = 4       // bytes of the length
	rawBit     = 1 << 31 // set in the length if the stripe is not compressed
)

// entry describes the encoding of a stripe.
// A stripe is up to 512 KiB of the blob, stored as six blocks: one in each shard.
type entry struct {
	length int    // of the encoded stripe, in bytes
	raw    bool   // not compressed; otherwise it is a zstd frame
	sum    uint64 // XXH3 of the encoded stripe
}

// blockLen returns the length of each of the six blocks.
func (e entry) blockLen() int {
	return blockLen(e.length)
}

// Table describes how the stripes of a blob are encoded. It is complete when it has an entry for
// each stripe. All six shards of a blob have the same table, except for its checksum.
type Table struct {
	blob    Blob
	entries []entry
}

// NewTable returns a table without stripes.
func NewTable(blob Blob) *Table { return &Table{blob: blob} }

// Add adds the next stripe, which must be encoded already.
func (t *Table) Add(stripe *Stripe) {
	t.entries = append(t.entries, stripe.entry)
}

// Stripes returns the number of stripes in the table.
func (t *Table) Stripes() int64 { return int64(len(t.entries)) }

// Complete reports whether the table has all stripes of the blob.
func (t *Table) Complete() bool { return t.Stripes() == t.blob.Stripes() }

// Offset returns the offset of a stripe in each shard file, in bytes. Offset(Stripes()) is the end
// of the last stripe.
func (t *Table) Offset(stripe int64) int64 {
	offset := int64(HeaderSize)
	for _, e := range t.entries[:stripe] {
		offset += int64(e.blockLen()) + ChecksumSize
	}
	return offset
}

// BlockLen returns the length of each block of a stripe, in bytes.
func (t *Table) BlockLen(stripe int64) int { return t.entries[stripe].blockLen() }

// ShardSize returns the size in bytes of each shard file. Until the table is complete, it returns
// the size without the table.
func (t *Table) ShardSize() int64 {
	size := t.Offset(t.Stripes())
	if t.Complete() {
		size += t.blob.TableSize()
	}
	return size
}

// Bytes returns the entries as they are stored.
func (t *Table) Bytes() []byte {
	var stored []byte
	for _, e := range t.entries {
		length := uint32(e.length)
		if e.raw {
			length |= rawBit
		}

		stored = binary.BigEndian.AppendUint32(stored, length)
		stored = binary.BigEndian.AppendUint64(stored, e.sum)
	}
	return stored
}

// Trailer returns the table with its checksum, as it is at the end of a shard file.
func (t *Table) Trailer(shard int) []byte {
	entries := t.Bytes()
	sum := tableChecksum(t.blob, shard, entries)
	return binary.BigEndian.AppendUint32(entries, sum)
}

// tableChecksum returns the checksum of a table's stored entries. It is computed as if they were
// one more block after the last stripe.
func tableChecksum(blob Blob, shard int, entries []byte) uint32 {
	return blob.blockChecksum(shard, blob.Stripes(), entries)
}

// Encoding returns the hash of the table, which identifies the encoding. Only blocks of the same
// encoding can be decoded together.
func (t *Table) Encoding() hash.Hash { return hash.Of(t.Bytes()) }

// ParseTable parses a table that Trailer returned. The error wraps ErrCorrupt.
func ParseTable(blob Blob, shard int, trailer []byte) (*Table, error) {
	if int64(len(trailer)) != blob.TableSize() {
		return nil, fmt.Errorf("%w: table of shard %d", ErrCorrupt, shard)
	}

	entries := trailer[:len(trailer)-ChecksumSize]
	sum := binary.BigEndian.Uint32(trailer[len(entries):])
	if sum != tableChecksum(blob, shard, entries) {
		return nil, fmt.Errorf("%w: table of shard %d", ErrCorrupt, shard)
	}

	return ParseEntries(blob, entries)
}

// ParseEntries parses the entries that Bytes returned. The error wraps ErrCorrupt.
func ParseEntries(blob Blob, stored []byte) (*Table, error) {
	table := NewTable(blob)
	for len(stored) >= entrySize && !table.Complete() {
		number := table.Stripes()
		e := parseEntry(stored)
		if !e.isValid(blob.StripeLen(number)) {
			return nil, fmt.Errorf("%w: %d bytes of stripe %d in the table", ErrCorrupt, e.length, number)
		}

		table.entries = append(table.entries, e)
		stored = stored[entrySize:]
	}

	if len(stored) > 0 {
		return nil, fmt.Errorf("%w: the table has more stripes than the object", ErrCorrupt)
	}
	return table, nil
}

// parseEntry parses the first entrySize bytes of stored.
func parseEntry(stored []byte) entry {
	length := binary.BigEndian.Uint32(stored)
	return entry{
		length: int(length &^ rawBit), // all bits except rawBit
		raw:    length&rawBit != 0,
		sum:    binary.BigEndian.Uint64(stored[lengthSize:]),
	}
}

// isValid reports whether an encoder could have written e for a stripe of rawLen bytes.
func (e entry) isValid(rawLen int) bool {
	if e.length == 0 {
		return false
	}
	if e.raw {
		return e.length == rawLen
	}
	return savesEnough(e.length, rawLen)
}

// savesEnough reports whether compression saves more than an eighth of a stripe. (ZFS has the same
// rule.) If it saves less, decompression takes longer than reading the raw stripe.
func savesEnough(compressedLen, rawLen int) bool {
	return 8*compressedLen < 7*rawLen
}
