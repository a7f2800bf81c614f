package elastic

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"iter"
	"strings"

	"go.etcd.io/bbolt"
)

// table is a bucket of bbolt with a checksum, which bbolt's pages lack. The checksum is the sum of
// those of its pairs, so that a change need not read the others. It is kept as the bucket's sequence.
//
// The slices that a table returns are valid until the end of the transaction.
type table struct{ bucket *bbolt.Bucket }

// get returns nil if the key is missing.
func (t table) get(key []byte) []byte { return t.bucket.Get(key) }

// put stores a pair. value must not be nil.
func (t table) put(key, value []byte) error {
	sum := t.sumWithout(key) + sumOfPair(key, value)
	if err := t.bucket.Put(key, value); err != nil {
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
	return t.bucket.Sequence() - sumOfPair(key, old)
}

// from yields the pairs from a key onwards, in order. The table must not change meanwhile.
func (t table) from(start []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) {
		cursor := t.bucket.Cursor()
		for key, value := cursor.Seek(start); key != nil; key, value = cursor.Next() {
			if !yield(key, value) {
				return
			}
		}
	}
}

// isIntact reads the whole table, and compares it with its checksum.
func (t table) isIntact() bool {
	var sum uint64
	for key, value := range t.from(nil) {
		sum += sumOfPair(key, value)
	}
	return sum == t.bucket.Sequence()
}

func sumOfPair(key, value []byte) uint64 {
	return uint64(crc32.ChecksumIEEE(key))<<32 | uint64(crc32.ChecksumIEEE(value))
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
