package rs

import (
	"encoding/binary"
	"fmt"

	"gostore/common/hash"
)

const (
	entrySize = 12      // bytes per stripe
	rawBit    = 1 << 31 // set if the stripe is not compressed
)

// entry describes the encoding of a stripe.
type entry struct {
	length int    // of the encoded stripe, in bytes
	raw    bool   // not compressed; otherwise it is a zstd frame
	sum    uint64 // strong checksum; see Blob.strong
}

// blockLen returns the length of each of the six blocks.
func (e entry) blockLen() int { return blockLen(e.length) }

// Table describes how the stripes of a blob are encoded. It is complete when it has an entry for each stripe. All
// six shards of a blob have the same table, except for its checksum.
type Table struct {
	blob    Blob
	entries []entry
}

// NewTable returns a table without stripes.
func NewTable(b Blob) *Table { return &Table{blob: b} }

// Add adds the next stripe, which must be encoded already.
func (t *Table) Add(s *Stripe) { t.entries = append(t.entries, s.entry) }

// Stripes returns the number of stripes in the table.
func (t *Table) Stripes() int64 { return int64(len(t.entries)) }

// Complete reports whether the table has all stripes of the blob.
func (t *Table) Complete() bool { return t.Stripes() == t.blob.Stripes() }

// Offset returns the offset of a stripe in each shard file, in bytes. Offset(Stripes()) is the end of the last
// stripe.
func (t *Table) Offset(stripe int64) int64 {
	offset := int64(HeaderSize)
	for _, e := range t.entries[:stripe] {
		offset += int64(e.blockLen()) + ChecksumSize
	}
	return offset
}

// BlockLen returns the length of each block of a stripe, in bytes.
func (t *Table) BlockLen(stripe int64) int { return t.entries[stripe].blockLen() }

// ShardSize returns the size in bytes of each shard file. Until the table is complete, it returns the size without
// the table.
func (t *Table) ShardSize() int64 {
	size := t.Offset(t.Stripes())
	if t.Complete() {
		size += t.blob.TableSize()
	}
	return size
}

// Bytes returns the entries as they are stored.
func (t *Table) Bytes() (b []byte) {
	for _, e := range t.entries {
		length := uint32(e.length)
		if e.raw {
			length |= rawBit
		}
		b = binary.BigEndian.AppendUint32(b, length)
		b = binary.BigEndian.AppendUint64(b, e.sum)
	}
	return b
}

// Trailer returns the table with its checksum, as it is at the end of a shard file.
func (t *Table) Trailer(shard int) []byte {
	b := t.Bytes()
	return binary.BigEndian.AppendUint32(b, t.blob.sum(shard, t.blob.Stripes(), b))
}

// Encoding returns the hash of the table, which identifies the encoding. Only blocks of the same encoding can be
// decoded together.
func (t *Table) Encoding() hash.Hash { return hash.Of(t.Bytes()) }

// ParseTable parses a table that Trailer returned. The error wraps ErrCorrupt.
func ParseTable(blob Blob, shard int, b []byte) (*Table, error) {
	entries := b[:max(len(b)-ChecksumSize, 0)]
	if int64(len(b)) != blob.TableSize() ||
		binary.BigEndian.Uint32(b[len(entries):]) != blob.sum(shard, blob.Stripes(), entries) {
		return nil, fmt.Errorf("%w: table of shard %d", ErrCorrupt, shard)
	}
	return ParseEntries(blob, entries)
}

// ParseEntries parses the entries that Bytes returned. The error wraps ErrCorrupt.
func ParseEntries(blob Blob, b []byte) (*Table, error) {
	t := NewTable(blob)
	for ; len(b) >= entrySize && int64(len(t.entries)) < blob.Stripes(); b = b[entrySize:] {
		length := binary.BigEndian.Uint32(b)
		e := entry{int(length &^ rawBit), length&rawBit != 0, binary.BigEndian.Uint64(b[4:])}
		plain := blob.StripeLen(int64(len(t.entries)))
		if e.length == 0 || e.raw && e.length != plain || !e.raw && !worthwhile(e.length, plain) {
			return nil, fmt.Errorf("%w: %d bytes of stripe %d in the table", ErrCorrupt, e.length, len(t.entries))
		}
		t.entries = append(t.entries, e)
	}
	if len(b) > 0 {
		return nil, fmt.Errorf("%w: the table has more stripes than the object", ErrCorrupt)
	}
	return t, nil
}

// worthwhile reports whether compression saves more than an eighth of a stripe. (ZFS has the same rule.) If it saves
// less, decompression takes longer than reading the raw stripe.
func worthwhile(packed, plain int) bool { return 8*packed < 7*plain }
