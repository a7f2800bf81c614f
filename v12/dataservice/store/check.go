package store

import (
	"fmt"
	"io"
	"slices"

	"gostore/chapter12/rs"
	"gostore/common/hash"
)

// intactShard describes a shard file that has been verified.
type intactShard struct {
	blob     rs.Blob
	number   int
	encoding hash.Hash // identifies how the blob was compressed
}

// verifyShard reads a whole shard file. It returns an error if a byte has changed, or if the file
// is not the shard called name.
func verifyShard(file io.ReaderAt, size int64, name string) (intactShard, error) {
	return verifyRest(file, size, name, new(rs.Precheck))
}

// verifyRest is like verifyShard, but skips the blocks that passed a check when the file arrived.
func verifyRest(file io.ReaderAt, size int64, name string, check *rs.Precheck) (intactShard, error) {
	blob, shard, err := verifyHeader(file, name)
	if err != nil {
		return intactShard{}, err
	}

	table, err := readTable(file, size, blob, shard)
	if err != nil {
		return intactShard{}, err
	}

	first := check.Verified(table)
	blocks := io.NewSectionReader(file, table.Offset(first), size)
	if err := verifyBlocks(blocks, first, blob, shard, table); err != nil {
		return intactShard{}, err
	}
	return intactShard{blob: blob, number: shard, encoding: table.Encoding()}, nil
}

// readTable reads the stripe table at the end of a shard file, and checks the size of the file
// against it. The table gives the length of each block.
func readTable(file io.ReaderAt, size int64, blob rs.Blob, shard int) (*rs.Table, error) {
	if size < rs.HeaderSize+blob.TableSize() {
		return nil, fmt.Errorf("%w: %d bytes are too few", rs.ErrCorrupt, size)
	}

	trailer := make([]byte, blob.TableSize())
	if _, err := file.ReadAt(trailer, size-blob.TableSize()); err != nil {
		return nil, err
	}
	table, err := rs.ParseTable(blob, shard, trailer)
	if err != nil {
		return nil, err
	}

	if size != table.ShardSize() {
		return nil, fmt.Errorf("%w: %d bytes instead of %d", rs.ErrCorrupt, size, table.ShardSize())
	}
	return table, nil
}

// verifyBlocks reads the blocks of a shard, one for each stripe (section) of the blob from first
// on, and compares each with the checksum that follows it. It stops at the first error.
func verifyBlocks(blocks io.Reader, first int64, blob rs.Blob, shard int, table *rs.Table) error {
	var buffer []byte // reused for all blocks
	for n := first; n < blob.Stripes(); n++ {
		blockLen := table.BlockLen(n)
		storedLen := blockLen + rs.ChecksumSize
		buffer = slices.Grow(buffer[:0], storedLen)

		if _, err := io.ReadFull(blocks, buffer[:storedLen]); err != nil {
			return err
		}

		block := buffer[:blockLen]
		checksum := buffer[blockLen:storedLen]
		if err := blob.Verify(shard, n, block, checksum); err != nil {
			return err
		}
	}
	return nil
}
