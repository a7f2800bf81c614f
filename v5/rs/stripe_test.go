package rs

import (
	"bytes"
	"errors"
	"sync"
	"testing"

	"github.com/klauspost/reedsolomon"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var errLibrary = errors.New("the library has failed")

// brokenLibrary can neither encode nor decode.
type brokenLibrary struct{ reedsolomon.Encoder }

func (brokenLibrary) Encode([][]byte) error                  { return errLibrary }
func (brokenLibrary) ReconstructData([][]byte) error         { return errLibrary }
func (brokenLibrary) ReconstructSome([][]byte, []bool) error { return errLibrary }

// TestEncodeReportsTheLibrary checks that blocks without parity are not taken for a stripe.
func TestEncodeReportsTheLibrary(t *testing.T) {
	c, s := newCoder(t), dirty(blobOf(random(20_000)))
	c.code = brokenLibrary{c.code}
	s.Reset(0)
	require.Error(t, c.Encode(s), "Encode does not return the error of the library")
}

// TestEncodeConcurrently checks that Encode keeps nothing in the coder, which all requests share.
func TestEncodeConcurrently(t *testing.T) {
	c := newCoder(t)
	var writers sync.WaitGroup
	for size := 20_001; size <= 20_004; size++ {
		content := random(size)
		want, s := encode(t, content), dirty(blobOf(content))
		writers.Go(func() {
			s.Reset(0)
			copy(s.Data(), content)
			assert.NoError(t, c.Encode(s), "Encode fails if several goroutines use one coder")
			for i, file := range want {
				block, _ := s.Buffers(i)
				assert.True(t, bytes.Contains(file, block), "a block is wrong if several goroutines use one coder")
			}
		})
	}
	writers.Wait()
}

// TestReconstructReportsTheLibrary checks that a stripe that was not decoded is not taken for data.
func TestReconstructReportsTheLibrary(t *testing.T) {
	c, content := newCoder(t), random(20_000)
	c.code = brokenLibrary{c.code}
	_, err := decode(c, dirty(blobOf(content)), without(encode(t, content), 0b1))
	require.Error(t, err, "ReconstructData does not return the error of c.code.ReconstructData")
}

// TestVerifyEveryBit flips each bit of a checksum, and one in the first and the last byte of its block.
func TestVerifyEveryBit(t *testing.T) {
	content := random(20_001)
	files, s := encode(t, content), dirty(blobOf(content))
	for i := range Shards {
		for bit := range 8*ChecksumSize + 2 {
			load(s, 0, without(files, 0b111111))
			block, sum := s.Buffers(i)
			copy(sum, files[i][HeaderSize+copy(block, files[i][HeaderSize:]):])
			require.NoError(t, s.Verify(i), "Verify refuses an intact block")
			if bit < 8*ChecksumSize {
				sum[bit/8] ^= 1 << (bit % 8)
			} else {
				block[bit%2*(len(block)-1)] ^= 1
			}
			require.ErrorIs(t, s.Verify(i), ErrCorrupt, "the error for a flipped bit in block %d does not wrap ErrCorrupt", i)
			require.Zero(t, s.intact, "a block counts as intact although it has failed its last Verify")
		}
	}
}

// TestReconstructChangesOnlyData checks that ReconstructData leaves a stripe usable, and does no more than it must.
func TestReconstructChangesOnlyData(t *testing.T) {
	c, content := newCoder(t), random(20_000)
	files, s := encode(t, content), dirty(blobOf(content))
	requireBuffers := func() {
		for _, block := range s.blocks {
			require.Equal(t, len(content)/DataShards, len(block), "ReconstructData changes s.blocks instead of a copy")
		}
	}
	load(s, 0, without(files, 0b100011))
	parity := s.blocks[5]
	unread := bytes.Clone(parity)
	require.ErrorIs(t, c.ReconstructData(s), ErrTooFewShards, "the error for three blocks does not wrap ErrTooFewShards")
	requireBuffers()
	require.NoError(t, readBlock(s, 1, files[1]), "Verify rejects an intact block")
	require.NoError(t, c.ReconstructData(s), "ReconstructData fails again after the fourth block has arrived")
	require.True(t, bytes.Equal(content, s.Data()), "Data is wrong after the fourth block has arrived")
	requireBuffers()
	require.True(t, bytes.Equal(unread, parity), "ReconstructData also computes a parity block, which a read does not need")

	load(s, 0, without(files, 0b111111))
	require.ErrorIs(t, c.ReconstructData(s), ErrTooFewShards, "ReconstructData uses blocks that were not verified since Reset")
}
