package store

import (
	"bytes"
	"crypto/rand"
	"io"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/rs"
	"gostore/common/hash"
)

// shardOfStripes returns shard 0 of a blob with these stripes, and its table.
func shardOfStripes(t *testing.T, stripes ...[]byte) (name string, file []byte, table *rs.Table) {
	coder, err := rs.NewCoder()
	require.NoError(t, err)

	content := slices.Concat(stripes...)
	blob := rs.NewBlob(int64(len(content)), hash.Of(content))
	stripe := rs.NewStripe(blob)
	table = rs.NewTable(blob)

	file = blob.Header(0)
	for number, data := range stripes {
		stripe.Borrow(int64(number), data)
		require.NoError(t, coder.Encode(stripe))
		table.Add(stripe)

		block, sum := stripe.Buffers(0)
		file = slices.Concat(file, block, sum)
	}
	return rs.Name(blob.Hash(), 0), append(file, table.Trailer(0)...), table
}

func randomBytes(n int) []byte {
	data := make([]byte, n)
	_, _ = rand.Read(data) // never fails
	return data
}

// countingFile counts the bytes that are read.
type countingFile struct {
	io.ReaderAt
	bytesRead int
}

func (f *countingFile) ReadAt(p []byte, offset int64) (int, error) {
	n, err := f.ReaderAt.ReadAt(p, offset)
	f.bytesRead += n
	return n, err
}

// verifyArriving verifies a file that arrives in writes of step bytes. It returns how many bytes
// were read back.
func verifyArriving(file []byte, name string, step int) (bytesRead int, err error) {
	var check rs.Precheck
	for part := range slices.Chunk(file, step) {
		_, _ = check.Write(part) // never fails
	}

	disk := &countingFile{ReaderAt: bytes.NewReader(file)}
	_, err = verifyRest(disk, int64(len(file)), name, &check)
	return disk.bytesRead, err
}

// TestRawBlocksAreNotReadBack checks that only the header and the table are read, however the file
// was cut on its way.
func TestRawBlocksAreNotReadBack(t *testing.T) {
	name, file, table := shardOfStripes(t, randomBytes(rs.StripeSize), randomBytes(20_001))
	blocksLen := int(table.Offset(table.Stripes()) - table.Offset(0))

	for _, step := range []int{1, 3, 16 << 10, len(file)} {
		bytesRead, err := verifyArriving(file, name, step)
		require.NoError(t, err)
		require.Equal(t, len(file)-blocksLen, bytesRead, "with writes of %d bytes", step)
	}
}

// TestEveryArrivingBlockIsVerified damages both ends of each block and of its checksum, before and
// after a compressed stripe.
func TestEveryArrivingBlockIsVerified(t *testing.T) {
	raw := randomBytes(rs.StripeSize)
	name, file, table := shardOfStripes(t, raw, raw, make([]byte, rs.StripeSize), raw, raw[:5])

	_, err := verifyArriving(file, name, 1000)
	require.NoError(t, err)

	for stripe := range table.Stripes() {
		sumOffset := table.Offset(stripe) + int64(table.BlockLen(stripe))
		for _, offset := range []int64{table.Offset(stripe), sumOffset - 1, sumOffset, table.Offset(stripe+1) - 1} {
			damaged := slices.Clone(file)
			damaged[offset] ^= 1

			_, err := verifyArriving(damaged, name, 1000)
			require.ErrorIs(t, err, rs.ErrCorrupt, "byte %d of the file is not verified", offset)
		}
	}
}

// TestPrecheckBelievesTheTable has a valid raw block where the table describes a compressed one.
func TestPrecheckBelievesTheTable(t *testing.T) {
	text := string(make([]byte, 1000))
	name, raw := rawShard(t, text)
	_, packed := firstShard(t, text)

	var check rs.Precheck
	_, _ = check.Write([]byte(raw)) // never fails

	damaged := []byte(packed)
	damaged[rs.HeaderSize] ^= 1
	_, err := verifyRest(bytes.NewReader(damaged), int64(len(damaged)), name, &check)
	require.ErrorIs(t, err, rs.ErrCorrupt)
}
