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

// TestEncodeReportsTheLibrary checks that Encode fails if the library cannot compute the parity.
func TestEncodeReportsTheLibrary(t *testing.T) {
	coder := newCoder(t)
	coder.reedSolomon = brokenLibrary{Encoder: coder.reedSolomon}
	stripe := dirtyStripe(blobOf(random(20_000)))
	stripe.Reset(0)

	err := coder.Encode(stripe)
	require.Error(t, err, "Encode does not return the error of the library")
}

// TestEncodeConcurrently checks that Encode keeps nothing in the coder, which all requests share.
func TestEncodeConcurrently(t *testing.T) {
	coder := newCoder(t)

	var writers sync.WaitGroup
	for size := 20_001; size <= 20_004; size++ {
		content := random(size)
		wantFiles := encode(t, content)
		stripe := dirtyStripe(blobOf(content))

		writers.Go(func() {
			stripe.Reset(0)
			copy(stripe.Data(), content)
			assert.NoError(t, coder.Encode(stripe), "Encode fails if several goroutines use one coder")

			for shard, file := range wantFiles {
				block, _ := stripe.Buffers(shard)
				assert.True(t, bytes.Contains(file, block), "a block is wrong if several goroutines use one coder")
			}
		})
	}
	writers.Wait()
}

// TestReconstructReportsTheLibrary checks that ReconstructData fails if the library cannot compute
// a missing block.
func TestReconstructReportsTheLibrary(t *testing.T) {
	coder := newCoder(t)
	coder.reedSolomon = brokenLibrary{Encoder: coder.reedSolomon}
	content := random(20_000)
	files := encode(t, content)
	stripe := dirtyStripe(blobOf(content))

	_, err := decode(coder, stripe, without(files, 0))
	require.Error(t, err, "ReconstructData does not return the error of c.reedSolomon.ReconstructData")
}

// TestVerifyEveryBit flips each bit of a checksum, and one in the first and the last byte of its
// block.
func TestVerifyEveryBit(t *testing.T) {
	content := random(20_001)
	files := encode(t, content)
	stripe := dirtyStripe(blobOf(content))

	for shard, file := range files {
		stripe.Reset(0)
		block, sum := stripe.Buffers(shard)

		requireFlipIsNoticed := func(target *byte, bit int) {
			err := readBlock(stripe, shard, file[HeaderSize:])
			require.NoError(t, err, "Verify refuses an intact block")

			*target ^= 1 << bit
			err = stripe.Verify(shard)
			require.ErrorIs(t, err, ErrCorrupt,
				"the error for a flipped bit in block %d does not wrap ErrCorrupt", shard)
			require.Zero(t, stripe.intact, "a block counts as intact although it has failed its last Verify")
		}

		for i := range sum {
			for bit := range 8 {
				requireFlipIsNoticed(&sum[i], bit)
			}
		}
		requireFlipIsNoticed(&block[0], 0)
		requireFlipIsNoticed(&block[len(block)-1], 0)
	}
}

// TestReconstructChangesOnlyData checks that ReconstructData leaves a stripe usable, and does no
// more than it must.
func TestReconstructChangesOnlyData(t *testing.T) {
	coder := newCoder(t)
	content := random(20_000)
	files := encode(t, content)
	stripe := dirtyStripe(blobOf(content))

	requireFullBlocks := func() {
		wantLen := len(content) / DataShards
		for _, block := range stripe.blocks {
			require.Equal(t, wantLen, len(block), "ReconstructData changes stripe.blocks instead of a copy")
		}
	}

	// Three blocks are too few.
	load(stripe, 0, without(files, 0, 1, 5))
	parity := stripe.blocks[5]
	parityBefore := bytes.Clone(parity)
	err := coder.ReconstructData(stripe)
	require.ErrorIs(t, err, ErrTooFewShards, "the error for three blocks does not wrap ErrTooFewShards")
	requireFullBlocks()

	// A fourth one arrives.
	err = readBlock(stripe, 1, files[1][HeaderSize:])
	require.NoError(t, err, "Verify rejects an intact block")

	err = coder.ReconstructData(stripe)
	require.NoError(t, err, "ReconstructData fails again after the fourth block has arrived")
	require.True(t, bytes.Equal(content, stripe.Data()), "Data is wrong after the fourth block has arrived")
	requireFullBlocks()
	require.True(t, bytes.Equal(parityBefore, parity),
		"ReconstructData also computes a parity block, which a read does not need")

	// After Reset the blocks are still in memory, but do not count.
	stripe.Reset(0)
	err = coder.ReconstructData(stripe)
	require.ErrorIs(t, err, ErrTooFewShards, "ReconstructData uses blocks that were not verified since Reset")
}

// compressed returns an encoded stripe of text.
func compressed(t *testing.T, c *Coder, content []byte) *Stripe {
	s := dirtyStripe(blobOf(content))
	s.Reset(0)
	copy(s.Data(), content)
	require.NoError(t, c.Encode(s))
	require.False(t, s.entry.raw, "text is not compressed")
	return s
}

// TestGarbageAfterFrame checks that unpack reports an error of the decompressor, even if that has
// produced the right number of bytes.
func TestGarbageAfterFrame(t *testing.T) {
	c := newCoder(t)
	s := compressed(t, c, text(20_000))

	encoded := append(s.encoded(), "garbage"...)
	s.divideIntoBlocks(entry{length: len(encoded)})
	copy(s.encoded(), encoded)
	require.NoError(t, c.EncodeParity(s)) // makes the checksums valid

	require.ErrorIs(t, c.unpack(s), ErrUndecodable, "an error of DecodeAll is not reported as ErrUndecodable")
}

// TestFrameHasItsChecksum has a valid frame of the right length that is not the one in the table.
func TestFrameHasItsChecksum(t *testing.T) {
	c := newCoder(t)
	s := compressed(t, c, text(20_000))
	s.entry.sum = compressed(t, c, text(20_001)).entry.sum
	require.ErrorIs(t, c.unpack(s), ErrUndecodable, "a compressed stripe with the wrong checksum is not refused with ErrUndecodable")
}

// TestUnpackStaysInData has a frame that is too long for its stripe, but would fit into the memory
// after Data.
func TestUnpackStaysInData(t *testing.T) {
	c := newCoder(t)
	s, frame := dirtyStripe(blobOf(text(20_000))), c.compressor.EncodeAll(text(21_000), nil)
	s.Reset(0)
	s.divideIntoBlocks(entry{length: len(frame)})
	copy(s.encoded(), frame)
	require.NoError(t, c.EncodeParity(s))
	after := bytes.Clone(s.memory[len(s.Data()):])
	require.ErrorIs(t, c.unpack(s), ErrUndecodable, "a frame that is too long is not refused with ErrUndecodable")
	require.True(t, bytes.Equal(after, s.memory[len(s.Data()):]), "unpack writes more bytes than the stripe should have")
}

// TestUnpackConcurrently checks that unpack keeps nothing in the coder, which all requests share.
func TestUnpackConcurrently(t *testing.T) {
	c := newCoder(t)
	var readers sync.WaitGroup
	for size := 20_001; size <= 20_004; size++ {
		content := text(size)
		s := compressed(t, c, content)
		readers.Go(func() {
			for range 20 {
				clear(s.Data())
				assert.True(t, c.unpack(s) == nil && bytes.Equal(content, s.Data()), "Data is wrong if several goroutines use one coder")
			}
		})
	}
	readers.Wait()
}
