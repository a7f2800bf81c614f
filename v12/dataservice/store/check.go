package store

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"gostore/chapter12/rs"
	"gostore/common/hash"
)

// verify reads a whole shard file and returns the hash that identifies its encoding. It returns an error if a byte has
// changed, or if the file is not the shard called name.
func verify(f io.ReaderAt, size int64, name string) (encoding hash.Hash, err error) {
	b, shard, err := headerOf(f, name)
	if err != nil {
		return encoding, err
	}
	table, err := readTable(f, size, b, shard)
	if err != nil {
		return encoding, err
	}
	return table.Encoding(), verifyBlocks(io.NewSectionReader(f, rs.HeaderSize, size), b, shard, table)
}

// readTable reads the table of a shard file, and checks the size of the file against it.
func readTable(f io.ReaderAt, size int64, b rs.Blob, shard int) (*rs.Table, error) {
	if size < rs.HeaderSize+b.TableSize() {
		return nil, fmt.Errorf("%w: %d bytes are too few", rs.ErrCorrupt, size)
	}
	stored := make([]byte, b.TableSize())
	if _, err := f.ReadAt(stored, size-b.TableSize()); err != nil {
		return nil, err
	}
	table, err := rs.ParseTable(b, shard, stored)
	if err == nil && size != table.ShardSize() {
		err = fmt.Errorf("%w: %d bytes instead of %d", rs.ErrCorrupt, size, table.ShardSize())
	}
	return table, err
}

func verifyBlocks(f io.Reader, b rs.Blob, shard int, table *rs.Table) error {
	var stored []byte
	for n := range b.Stripes() {
		length := table.BlockLen(n)
		stored = slices.Grow(stored[:0], length+rs.ChecksumSize)[:length+rs.ChecksumSize]
		_, err := io.ReadFull(f, stored)
		if err = cmp.Or(err, b.Verify(shard, n, stored[:length], stored[length:])); err != nil {
			return err
		}
	}
	return nil
}
