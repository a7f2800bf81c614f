package erasure

import (
	"crypto/sha256"
	"io"
	"math/rand/v2"
	"net/http"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/apiservice/placement"
	"gostore/chapter12/rs"
	"gostore/common/hash"
)

func random(size int) []byte {
	content := make([]byte, size)
	for i := range content {
		content[i] = byte(rand.Uint32())
	}
	return content
}

// TestReadersOfRangesRelyOnStripes reads a blob whose SHA-256 is wrong in all headers. Only the reader from Open
// notices, because OpenRange verifies only the checksums of the stripes.
func TestReadersOfRangesRelyOnStripes(t *testing.T) {
	client, content := newTestClient(t), random(2*rs.StripeSize+1)
	sum := sha256.Sum256(content)
	sum[0] ^= 1
	b := rs.NewBlob(int64(len(content)), sum)
	locations := serveShards(t, b, content)

	reader := client.OpenRange(t.Context(), b, locations, 0, b.Size())
	defer reader.Close()
	got, err := io.ReadAll(reader)
	require.NoError(t, err)
	require.Equal(t, content, got)

	reader = client.Open(t.Context(), b, locations)
	defer reader.Close()
	_, err = io.ReadAll(reader)
	require.ErrorIs(t, err, hash.ErrMismatch)
}

// TestRangeOfCopyHasItsHash reads a forged copy. There may be no other shard to contradict it.
func TestRangeOfCopyHasItsHash(t *testing.T) {
	b := rs.NewBlob(4, sha256.Sum256([]byte("real")))
	only := placement.Locations{0: serveShards(t, b, []byte("fake"))[0]}
	reader := newTestClient(t).OpenRange(t.Context(), b, only, 0, 2)
	defer reader.Close()
	got, err := io.ReadAll(reader)
	require.ErrorIs(t, err, hash.ErrMismatch)
	require.Empty(t, got)
}

// TestSmallObjectHasItsHash checks that ReadSmall verifies the hash of a blob with fewer than four data shards.
func TestSmallObjectHasItsHash(t *testing.T) {
	client := newTestClient(t)
	for _, size := range []int{10, 5000, 12 << 10} {
		content := random(size)
		sum := sha256.Sum256(content)
		into := make([]byte, size)
		b := rs.NewBlob(int64(size), sum)
		require.NoError(t, client.ReadSmall(t.Context(), b, serveShards(t, b, content), into))
		require.Equal(t, content, into)
		content[0] ^= 1
		require.ErrorIs(t, client.ReadSmall(t.Context(), b, serveShards(t, b, content), into), hash.ErrMismatch,
			"ReadSmall does not return the error of decode")
	}
}

// TestReadSmallReportsDamage checks that ReadSmall fails unless it has filled the buffer. Otherwise a client would get
// the blob that used the buffer before.
func TestReadSmallReportsDamage(t *testing.T) {
	client, b, into := newTestClient(t), greetingBlob(), make([]byte, len(greeting))
	for _, at := range []int64{0, rs.HeaderSize, b.MaxShardSize() - 1} { // header, block, table
		files := shardFiles(t, b, []byte(greeting))
		files[0][at] ^= 1
		require.ErrorIs(t, client.ReadSmall(t.Context(), b, serveFiles(t, &files), into), rs.ErrCorrupt, "byte %d", at)
	}
	empty := serveSix(t, func(_ int, w http.ResponseWriter, r *http.Request) { http.NotFound(w, r) })
	require.Error(t, client.ReadSmall(t.Context(), b, empty, into))
}

// TestSmallObjectsReuseMemory encodes and decodes a blob of 1 MiB. Without the pools, each round allocates 4 MiB.
func TestSmallObjectsReuseMemory(t *testing.T) {
	client, content := newTestClient(t), random(MaxSmall)
	b := rs.NewBlob(int64(len(content)), sha256.Sum256(content))
	into := make([]byte, MaxSmall)
	const rounds = 50
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for range rounds {
		memory := client.files.Get(rs.Shards * int(b.MaxShardSize()))
		files, err := client.shardFiles(b, content, memory)
		require.NoError(t, err)
		require.Same(t, &memory[0], &files[0][0], "the files are not in the memory that the caller has passed")
		require.NoError(t, client.decode(b, files, into), "the files cannot be decoded again")
		client.files.Put(memory)
	}
	runtime.ReadMemStats(&after)
	allocated := (after.TotalAlloc - before.TotalAlloc) / rounds
	require.Equal(t, content, into)
	require.Less(t, allocated, uint64(2<<20), "the race detector makes pools forget some")
}

// TestReadSmallAsksFewShards reads a tiny blob, whose other shards are on a data service that refuses connections,
// or have no location.
func TestReadSmallAsksFewShards(t *testing.T) {
	client, b, into := newTestClient(t), greetingBlob(), make([]byte, len(greeting))
	locations := placement.Locations{0: serveShards(t, b, []byte(greeting))[0]}
	require.NoError(t, client.ReadSmall(t.Context(), b, locations, into), "one shard is not enough for a tiny object")
	locations[5] = "127.0.0.1:1"
	require.NoError(t, client.ReadSmall(t.Context(), b, locations, into), "ReadSmall requests more shards than it needs")
	require.ErrorIs(t, client.ReadSmall(t.Context(), b, placement.Locations{}, into), rs.ErrTooFewShards,
		"the error without any shard is not rs.ErrTooFewShards")
}
