package encoding

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"slices"
	"testing"

	"github.com/klauspost/compress/zstd"
	"github.com/stretchr/testify/require"

	"gostore/tests/fault"
	"gostore/tests/suite"
	"gostore/tools/cluster"
)

// otherEncoding mixes shards of two encodings. A GET must use those of one encoding, if there are enough, and a
// repair or a PUT must leave only one.
func otherEncoding(t *testing.T, s *suite.Store) {
	s.NeedProcesses(t)
	type object struct {
		name      string
		body      []byte
		files     [suite.Shards]string
		ours, raw [suite.Shards][]byte
	}
	mixed := func(shards ...int) (o object) { // a new one for each case, because a late repair would spoil the next
		o.body = suite.NewText(2*suite.Stripe + 1000)
		o.raw = Uncompressed(t, s, o.body)
		o.name, o.files, o.ours = s.PutShards(t, o.body)
		Write(t, o.files, o.raw, shards...)
		return o
	}

	o := mixed(1, 4)
	require.NoError(t, s.AwaitRepair(t.Context(), o.name, o.body, o.ours),
		"a GET must read the four compressed shards, and a repair must replace the two uncompressed ones")

	o = mixed(0, 2, 3, 5)
	require.NoError(t, s.AwaitRepair(t.Context(), o.name, o.body, o.raw),
		"a GET must read the four uncompressed shards, and a repair must keep their encoding")

	o = mixed(2, 3, 4, 5)
	require.NoError(t, os.Remove(o.files[0]))
	require.NoError(t, os.Remove(o.files[1]))
	s.Put(t, suite.NewName(), o.body)
	suite.Eventually(t, suite.RepairTimeout, func() error {
		if err := s.CheckShards(t.Context(), o.body, o.raw); err != nil {
			return fmt.Errorf("a PUT of a body that is stored uncompressed must keep that encoding: %w", err)
		}
		return nil
	})

	o = mixed(3, 4, 5)
	suite.RequireError(t, http.StatusServiceUnavailable, s.Get(t, o.name), "a GET with three shards of each encoding")
	s.Put(t, suite.NewName(), o.body)
	s.RequireRepaired(t, o.name, o.body, o.ours)
}

// bomb stores a frame that decodes to much more than its stripe, with valid checksums. A GET must fail and need little
// memory.
func bomb(t *testing.T, s *suite.Store) {
	s = s.Another(t, func(*cluster.Config) {}) // so that other tests do not add to its memory
	encoder, err := zstd.NewWriter(nil)
	require.NoError(t, err)
	frame := encoder.EncodeAll(make([]byte, 256<<20), nil)
	body := suite.NewText(2 * suite.Stripe)
	name, files, ours := s.PutShards(t, body)
	bombs := handmade(t, s, body, func([]byte) ([]byte, uint32) { return frame, uint32(len(frame)) })
	Write(t, files, bombs, 0, 1, 2, 3, 4, 5)
	for range 3 {
		const request = "the GET of a stripe that expands to 256 MiB"
		got, err := s.Do(t.Context(), http.MethodGet, suite.ObjectURL(s.API[0], name), nil)
		require.NoError(t, err, "%s should get 503, but its response breaks off after %d bytes", request, len(got.Body))
		suite.RequireError(t, http.StatusServiceUnavailable, got, request)
	}
	for _, p := range s.Cluster.All() {
		peakKiB := suite.PeakMemory(t, p)
		require.LessOrEqual(t, peakKiB, 64<<10,
			"%s has used %d MiB instead of at most 64: a stripe must not expand beyond its size", p.Name, peakKiB>>10)
	}
	Write(t, files, ours, 0, 1, 2, 3)
	if s.Chapter() >= 9 {
		s.Put(t, name, body) // a GET reads only these four
	}
	s.RequireRepaired(t, name, body, ours)
}

// wrongFrames stores frames that do not decode to their stripe, in blocks with valid checksums. The
// hash of the object cannot verify a range, so a client would get whatever the decoder has left.
func wrongFrames(t *testing.T, s *suite.Store) {
	s.NeedProcesses(t)
	encoder, err := zstd.NewWriter(nil, zstd.WithEncoderCRC(false), zstd.WithWindowSize(suite.Stripe))
	require.NoError(t, err)
	compress := func(stripe []byte) []byte { return encoder.EncodeAll(stripe, nil) }

	for kind, encode := range map[string]func(stripe []byte) []byte{
		"is a byte too short":  func(stripe []byte) []byte { return compress(stripe[1:]) },
		"is a byte too long":   func(stripe []byte) []byte { return compress(slices.Concat([]byte{0}, stripe)) },
		"has garbage after it": func(stripe []byte) []byte { return append(compress(stripe), "garbage"...) },
		"has no header":        func(stripe []byte) []byte { return stripe[:1000] },
	} {
		body := newSparseBody()
		requireRangesFail(t, s, body, withFrames(t, s, body, encode), kind)
	}

	// Only the checksums in the table reveal a frame with as many bytes as the right one.
	body := newSparseBody()
	right := withFrames(t, s, body, compress)
	wrong := withFrames(t, s, body, func(stripe []byte) []byte {
		frame := compress(stripe)
		frame[bytes.Index(frame, stripe[:10])] ^= 1 // a frame has random bytes as they are
		return frame
	})
	for shard, file := range wrong {
		tableStart := len(file) - tableSize(s, body)
		copy(file[tableStart:], right[shard][tableStart:])
	}
	requireRangesFail(t, s, body, wrong, "has other bytes")
}

// newSparseBody returns two stripes and a short one. Each has some random bytes, and then zeros.
func newSparseBody() []byte {
	body := make([]byte, 2*suite.Stripe+100_000)
	for stripe := range slices.Chunk(body, suite.Stripe) {
		copy(stripe, suite.NewBody(1000))
	}
	return body
}

// requireRangesFail stores body with these shard files. A range of its second or its last stripe
// must get 503. kind says what is wrong with the frames.
func requireRangesFail(t *testing.T, s *suite.Store, body []byte, shards [suite.Shards][]byte, kind string) {
	t.Helper()
	name, files, _ := s.PutShards(t, body)
	Write(t, files, shards, 0, 1, 2, 3, 4, 5)

	for _, from := range []int{suite.Stripe, 2 * suite.Stripe} {
		header := http.Header{"Range": {fmt.Sprintf("bytes=%d-%d", from, from+9)}}
		got := s.SendWith(t, http.MethodGet, suite.ObjectURL(s.API[0], name), header, nil)
		suite.RequireError(t, http.StatusServiceUnavailable, got, "a range of a stripe whose frame", kind)
	}
}

// tablesCorrupt corrupts a byte in the tables of two shards at a time. A GET must return the object, and a repair must
// restore both shards exactly.
func tablesCorrupt(t *testing.T, s *suite.Store) {
	s.NeedProcesses(t)
	body := suite.NewText(4*suite.Stripe + 1)
	name, files, blobs := s.PutShards(t, body)
	for _, two := range [][2]int{{0, 1}, {2, 5}, {3, 4}} {
		for _, back := range []int{1, 4, 5, 8, 9, 20, 5*8 + 4} {
			for _, i := range two {
				corrupt := slices.Clone(blobs[i])
				corrupt[len(corrupt)-back] ^= 0x80
				require.NoError(t, os.WriteFile(files[i], corrupt, 0o644))
			}
			s.RequireRepaired(t, name, body, blobs)
		}
	}
}

// rangeOfMismatchedBlock stores a forged block with a valid checksum. The hash of the object cannot verify a range, but
// the table can. No GET may return a wrong byte.
func rangeOfMismatchedBlock(t *testing.T, s *suite.Store) {
	s.NeedProcesses(t)
	body := suite.NewBody(3 * suite.Stripe)
	name, files, blobs := s.PutShards(t, body)
	require.NoError(t, os.WriteFile(files[0], fault.Forge(blobs[0]), 0o644))
	header := http.Header{"Range": {"bytes=0-9"}}
	got, err := s.DoWith(t.Context(), http.MethodGet, suite.ObjectURL(s.API[0], name), header, nil)
	require.NoError(t, err)
	suite.RequireError(t, http.StatusServiceUnavailable, got, "a range of a stripe with a forged block")
	s.RequireShards(t, body, blobs)
	got, err = s.DoWith(t.Context(), http.MethodGet, suite.ObjectURL(s.API[0], name), header, nil)
	require.NoError(t, err)
	require.True(t, bytes.Equal(body[:10], got.Body), "after the repair, a range does not get the bytes that were put")
}

// framesOfTheClient puts objects that are zstd frames themselves. They must come back unchanged.
func framesOfTheClient(t *testing.T, s *suite.Store) {
	encoder, err := zstd.NewWriter(nil)
	require.NoError(t, err)
	for _, body := range [][]byte{
		encoder.EncodeAll(suite.NewText(3*suite.Stripe), nil),
		encoder.EncodeAll(make([]byte, 256<<20), nil),
		encoder.EncodeAll(nil, nil),
	} {
		name := suite.NewName() + ".zst"
		s.Put(t, name, body)
		s.RequireObject(t, name, body)
	}
}
