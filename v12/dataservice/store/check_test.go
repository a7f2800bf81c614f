package store

import (
	"io"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/rs"
)

// verifyContent calls verifyShard for a file with this content.
func verifyContent(content, name string) error {
	_, err := verifyShard(strings.NewReader(content), int64(len(content)), name)
	return err
}

// TestVerify damages every byte of a shard, and its length.
func TestVerify(t *testing.T) {
	name, content := firstShard(t, "hello, world")
	require.NoError(t, verifyContent(content, name))

	for _, corrupt := range damagedCopies(content) {
		require.Error(t, verifyContent(corrupt, name), "the corrupt shard %q passes", corrupt)
	}
}

// TestVerifyChecksTheName checks that an intact shard does not pass for another one.
func TestVerifyChecksTheName(t *testing.T) {
	name, content := firstShard(t, "hello, world")
	otherObject, _ := firstShard(t, "HELLO, WORLD")
	otherShard := strings.TrimSuffix(name, "0") + "1"

	for _, wrongName := range []string{otherObject, otherShard, "no shard"} {
		require.Error(t, verifyContent(content, wrongName), "the shard passes as %q", wrongName)
	}
}

// failingDisk fails every read, and counts them.
type failingDisk struct{ reads int }

func (d *failingDisk) Read([]byte) (int, error) {
	d.reads++
	return 0, syscall.EIO
}

// TestVerifyBlocksStopsAtReadError lets the disk fail at each byte of a block and of its checksum.
// The result must be that error, and no verdict on bytes that were never read.
func TestVerifyBlocksStopsAtReadError(t *testing.T) {
	_, content := firstShard(t, "hello, world")
	file := strings.NewReader(content)
	blob, shard, err := ReadHeader(file)
	require.NoError(t, err)
	table, err := readTable(file, file.Size(), blob, shard)
	require.NoError(t, err)

	blocks := content[rs.HeaderSize : file.Size()-blob.TableSize()]
	for readable := range len(blocks) {
		disk := &failingDisk{}
		reader := io.MultiReader(strings.NewReader(blocks[:readable]), disk)

		err := verifyBlocks(reader, 0, blob, shard, table)
		require.ErrorIs(t, err, syscall.EIO, "a read error after %d bytes is not returned", readable)
		require.NotErrorIs(t, err, rs.ErrCorrupt, "a block that could not be read is reported as corrupt")
		require.Equal(t, 1, disk.reads, "verifyBlocks goes on reading after an error")
	}
}
