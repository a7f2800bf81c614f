package elastic

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"iter"
	"strings"

	"go.etcd.io/bbolt"
)

// table is a bucket of bbolt with checksums, which bbolt's pages lack. Each stored value begins with
// the checksum of its pair. The bucket's sequence is the sum of those, and shows that none is missing.
//
// A table that meets damage panics, as bbolt does: see condition.guard. The slices that it returns
// are valid until the end of the transaction.
type table struct{ bucket *bbolt.Bucket }

// get returns nil if the key is missing.
func (t table) get(key []byte) []byte {
	found, stored := seek(t.bucket.Cursor(), key)
	if found == nil {
		return nil
	}

	value := verified(found, stored)
	if !bytes.Equal(found, key) {
		return nil
	}
	return value
}

// put stores a pair.
func (t table) put(key, value []byte) error {
	own := checksum(key, value)
	sum := t.sumWithout(key) + uint64(own)

	stored := binary.BigEndian.AppendUint32(nil, own)
	if err := t.bucket.Put(key, append(stored, value...)); err != nil {
		return err
	}
	return t.bucket.SetSequence(sum)
}

// remove ignores a missing key.
func (t table) remove(key []byte) error {
	sum := t.sumWithout(key)
	if err := t.bucket.Delete(key); err != nil {
		return err
	}
	return t.bucket.SetSequence(sum)
}

func (t table) sumWithout(key []byte) uint64 {
	old := t.get(key)
	if old == nil {
		return t.bucket.Sequence()
	}
	return t.bucket.Sequence() - uint64(checksum(key, old))
}

// from yields the pairs from a key onwards, in order. The table must not change meanwhile.
func (t table) from(start []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) {
		cursor := t.bucket.Cursor()
		for key, stored := seek(cursor, start); key != nil; key, stored = cursor.Next() {
			if !yield(key, verified(key, stored)) {
				return
			}
		}
	}
}

// lastKey returns nil if the table is empty.
func (t table) lastKey() []byte {
	key, stored := t.bucket.Cursor().Last()
	if key != nil {
		verified(key, stored)
	}
	return key
}

// seek moves a cursor to the first pair from start onwards, which the caller must verify.
//
// A damaged key misleads the search, and could hide a pair. So start counts as missing only if it
// lies between two intact neighbors.
func seek(cursor *bbolt.Cursor, start []byte) (key, stored []byte) {
	key, stored = cursor.Seek(start)
	if bytes.Equal(key, start) {
		return key, stored
	}
	if key != nil && bytes.Compare(key, start) < 0 {
		panic("wrong order of keys")
	}

	if before, stored := cursor.Prev(); before != nil {
		verified(before, stored)
		if bytes.Compare(before, start) >= 0 {
			panic("wrong order of keys")
		}
	}
	return cursor.Seek(start)
}

// isIntact reads the whole table, and compares it with its sum.
func (t table) isIntact() bool {
	var sum uint64
	cursor := t.bucket.Cursor()
	for key, stored := cursor.First(); key != nil; key, stored = cursor.Next() {
		verified(key, stored)
		sum += uint64(binary.BigEndian.Uint32(stored))
	}
	return sum == t.bucket.Sequence()
}

// verified returns a stored value without its checksum.
func verified(key, stored []byte) []byte {
	if len(stored) < crc32.Size || checksum(key, stored[crc32.Size:]) != binary.BigEndian.Uint32(stored) {
		panic("wrong checksum")
	}
	return stored[crc32.Size:]
}

func checksum(key, value []byte) uint32 {
	castagnoli := crc32.MakeTable(crc32.Castagnoli) // cached
	return crc32.Update(crc32.Checksum(key, castagnoli), castagnoli, value)
}

// A key consists of numbers and texts. They are encoded so that the bytes sort like the values.

const (
	numberSize = 8
	signBit    = 1 << 63

	escapedZero = "\x00\x01"
	endOfText   = "\x00\x00"
)

func appendNumber(key []byte, n int64) []byte {
	return binary.BigEndian.AppendUint64(key, uint64(n)^signBit)
}

func encodeNumber(n int64) []byte { return appendNumber(nil, n) }

// decodeNumber returns the number at the start of key.
func decodeNumber(key []byte) int64 { return int64(binary.BigEndian.Uint64(key) ^ signBit) }

func appendText(key []byte, text string) []byte {
	key = append(key, strings.ReplaceAll(text, "\x00", escapedZero)...)
	return append(key, endOfText...)
}

// cutText returns the text at the start of key, and the bytes after it.
func cutText(key []byte) (text string, rest []byte) {
	escaped, rest, _ := bytes.Cut(key, []byte(endOfText))
	return strings.ReplaceAll(string(escaped), escapedZero, "\x00"), rest
}
