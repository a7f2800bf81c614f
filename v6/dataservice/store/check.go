package store

import (
	"fmt"
	"io"

	"gostore/chapter6/rs"
)

// verifyShard reads a whole shard file. It returns an error if a byte has changed, or if the file
// is not the shard called name.
func verifyShard(file io.ReaderAt, size int64, name string) error {
	blob, shard, err := verifyHeader(file, name)
	if err != nil {
		return err
	}

	if size != blob.ShardSize() {
		return fmt.Errorf("%w: %d bytes instead of %d", rs.ErrCorrupt, size, blob.ShardSize())
	}

	blocks := io.NewSectionReader(file, rs.HeaderSize, size)
	return verifyBlocks(blocks, blob, shard)
}

// verifyBlocks reads the blocks of a shard, one for each stripe (section) of the blob, and compares
// each with the checksum that follows it. It stops at the first error.
func verifyBlocks(blocks io.Reader, blob rs.Blob, shard int) error {
	stripe := rs.NewStripe(blob)
	for n := range blob.Stripes() {
		stripe.Reset(n)
		block, checksum := stripe.Buffers(shard)

		if _, err := io.ReadFull(blocks, block); err != nil {
			return err
		}
		if _, err := io.ReadFull(blocks, checksum); err != nil {
			return err
		}

		if err := stripe.Verify(shard); err != nil {
			return err
		}
	}
	return nil
}
