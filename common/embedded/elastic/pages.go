package elastic

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
)

// bbolt follows the numbers in its pages unchecked. A damaged one can make it loop, exhaust the
// memory, or panic in a goroutine of its own, where nothing can recover. So the server checks the
// structure of the tree before bbolt sees it.

// The layout of bbolt's format 2.
const (
	pageHeaderSize = 16 // number (8 bytes), kind (2), count of elements (2), count of further pages (4)
	elementSize    = 16
	bucketSize     = 16 // at the start of a bucket's value: root page (8), sequence (8)

	branchKind = 0x01
	leafKind   = 0x02
	bucketFlag = 0x01 // of an element in a leaf

	// Offsets in a header of the file.
	rootOffset        = 32
	pageCountOffset   = 56
	transactionOffset = 64
)

func uint16At(b []byte, at int) int    { return int(binary.NativeEndian.Uint16(b[at:])) }
func uint32At(b []byte, at int) uint64 { return uint64(binary.NativeEndian.Uint32(b[at:])) }
func uint64At(b []byte, at int) uint64 { return binary.NativeEndian.Uint64(b[at:]) }

// pageChecker walks the tree of a file. Its methods panic if an offset leads out of a page.
type pageChecker struct {
	file   io.ReaderAt
	isUsed []bool // by page number
}

// keyRange has the keys that a page may contain.
type keyRange struct {
	from   []byte
	before []byte // nil for no limit
}

// element is a key with a page below it, or with a value.
type element struct {
	key      []byte
	child    uint64 // in a branch
	value    []byte // in a leaf
	isBucket bool
}

// checkPages checks the tree of the newer of two intact headers.
func checkPages(file io.ReaderAt, headers []byte) error {
	header := headers[:pageSize]
	if other := headers[pageSize:]; uint64At(other, transactionOffset) > uint64At(header, transactionOffset) {
		header = other
	}

	c := pageChecker{file: file, isUsed: make([]bool, uint64At(header, pageCountOffset))}
	return c.checkTree(uint64At(header, rootOffset), keyRange{})
}

func (c pageChecker) checkTree(number uint64, keys keyRange) error {
	page, err := c.read(number, 1)
	if err != nil {
		return err
	}
	if uint64At(page, 0) != number {
		return damaged(fmt.Sprintf("page %d has another number", number))
	}

	if more := uint32At(page, 12); more > 0 {
		rest, err := c.read(number+1, more)
		if err != nil {
			return err
		}
		page = append(page, rest...)
	}
	return c.checkPage(page, keys)
}

// read returns pages that no other part of the tree has used.
func (c pageChecker) read(first, count uint64) ([]byte, error) {
	for number := first; number-first < count; number++ {
		if number >= uint64(len(c.isUsed)) || c.isUsed[number] {
			return nil, damaged(fmt.Sprintf("page %d is used twice, or does not exist", number))
		}
		c.isUsed[number] = true
	}

	pages := make([]byte, count*pageSize)
	_, err := c.file.ReadAt(pages, int64(first*pageSize))
	return pages, asDamage(err)
}

func (c pageChecker) checkPage(page []byte, keys keyRange) error {
	kind := uint16At(page, 8)
	count := uint16At(page, 10)
	if kind != leafKind && (kind != branchKind || count == 0) {
		return damaged("a page is neither a leaf nor a branch")
	}

	for i := range count {
		e := elementOf(page, i)
		own := keyRange{from: e.key, before: keys.before}
		if i+1 < count {
			own.before = elementOf(page, i+1).key
		}
		if bytes.Compare(e.key, keys.from) < 0 || own.before != nil && bytes.Compare(e.key, own.before) >= 0 {
			return damaged("keys are out of order")
		}

		var err error
		switch {
		case kind == branchKind:
			err = c.checkTree(e.child, own)
		case e.isBucket:
			err = c.checkBucket(e.value)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkBucket checks a bucket. A small one has its only leaf in its value.
func (c pageChecker) checkBucket(value []byte) error {
	if root := uint64At(value, 0); root != 0 {
		return c.checkTree(root, keyRange{})
	}
	return c.checkPage(value[bucketSize:], keyRange{})
}

func elementOf(page []byte, i int) element {
	b := page[pageHeaderSize+i*elementSize : len(page) : len(page)] // offsets count from the element

	if uint16At(page, 8) == branchKind {
		start := uint32At(b, 0)
		return element{key: b[start : start+uint32At(b, 4)], child: uint64At(b, 8)}
	}

	start := uint32At(b, 4)
	middle := start + uint32At(b, 8)
	end := middle + uint32At(b, 12)
	return element{key: b[start:middle], value: b[middle:end], isBucket: uint32At(b, 0)&bucketFlag != 0}
}
