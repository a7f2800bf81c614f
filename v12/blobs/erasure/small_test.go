package erasure

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"math/rand/v2"
	"net/http"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/rs"
	"gostore/common/hash"
	"gostore/common/peer"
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
			"ReadSmall does not return the error of decodeShardFiles")
	}
}

// TestReadSmallReportsDamage checks that ReadSmall fails unless it has filled the buffer. Otherwise a client would get
// the blob that used the buffer before.
func TestReadSmallReportsDamage(t *testing.T) {
	client, b, into := newTestClient(t), greetingBlob(), make([]byte, len(greeting))
	for _, at := range []int64{0, rs.HeaderSize, b.MaxShardSize() - 1} { // header, block, table
		files := shardFiles(t, b, []byte(greeting))
		files[0][at] ^= 1
		require.ErrorIs(t, client.ReadSmall(t.Context(), b, serveFiles(t, &files), into), rs.ErrCorrupt,
			"ReadSmall does not return the error for damage in byte %d of a shard", at)
	}
	empty := serveSix(t, func(_ int, w http.ResponseWriter, r *http.Request) { http.NotFound(w, r) })
	require.NotPanics(t, func() {
		require.ErrorIs(t, client.ReadSmall(t.Context(), b, empty, into), peer.ErrNotFound, "ReadSmall does not return the error of readShardFiles")
	}, "ReadSmall decodes files that readShardFiles could not read")
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	require.Error(t, client.ReadSmall(ctx, b, serveShards(t, b, []byte(greeting)), into), "ReadSmall goes on after ctx was canceled")
}

// TestSmallObjectsReuseMemory encodes and decodes a blob of 1 MiB. Without the pools, each round allocates 4 MiB.
func TestSmallObjectsReuseMemory(t *testing.T) {
	client, content := newTestClient(t), random(MaxSmall)
	b := rs.NewBlob(int64(len(content)), sha256.Sum256(content))
	into := make([]byte, MaxSmall)
	files := shardFiles(t, b, content)
	const rounds = 50
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for range rounds {
		memory := client.filePool.Get(rs.Shards * int(b.MaxShardSize()))
		_, err := client.encodeShardFiles(b, content, memory)
		require.NoError(t, err)
		require.NoError(t, client.decodeShardFiles(b, files, into), "the files cannot be decoded again")
		client.filePool.Put(memory)
	}
	runtime.ReadMemStats(&after)
	allocated := (after.TotalAlloc - before.TotalAlloc) / rounds
	require.Equal(t, content, into)
	require.Less(t, allocated, uint64(2<<20), "each blob takes new memory, instead of reusing a stripe") // the race detector makes pools forget some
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

// TestReadSmallChoosesShards checks that ReadSmall skips shards that have no location or a slow data service, and asks
// for nothing if too few are left.
func TestReadSmallChoosesShards(t *testing.T) {
	for _, test := range []struct{ missing, asked []int }{{nil, []int{0, 2, 3, 4}}, {[]int{3}, []int{0, 2, 4, 5}}, {[]int{0, 5}, nil}} {
		c := newCluster(t, 20_000)
		client := c.client
		located := c.locations
		for _, shard := range test.missing {
			located[shard] = ""
		}
		located[1] = serveSix(t, func(_ int, _ http.ResponseWriter, r *http.Request) {
			assert.Equal(t, "/", r.URL.Path, "ReadSmall asks a slow data service")
			<-r.Context().Done()
		})[0]
		_, err := client.dataClient.Ask(t.Context(), get, located[1], "", time.Millisecond)
		require.ErrorIs(t, err, peer.ErrTimedOut)
		err = client.ReadSmall(t.Context(), c.blob, located, make([]byte, c.blob.Size()))
		if test.asked == nil {
			require.ErrorIs(t, err, rs.ErrTooFewShards, "the error for three shards and a slow one is not rs.ErrTooFewShards")
		} else if errors.Is(err, peer.ErrTimedOut) {
			continue // the machine is busy, so a request may be missing
		}
		require.Equal(t, test.asked, c.requestedShards(get), "ReadSmall requests the shards %v instead of %v, if shard 1 is slow and %v have no location",
			c.requestedShards(get), test.asked, test.missing)
	}
}

// TestReadSmallUsesThePool checks that ReadSmall takes its memory from the pool and puts it back, even after an error.
// A pool may forget a buffer, so the test tries several times.
func TestReadSmallUsesThePool(t *testing.T) {
	for _, outcome := range []string{"success", "an error"} {
		c := newCluster(t, 200_000)
		if outcome == "an error" {
			c.respond(http.StatusNotFound, get, 3)
		}
		size, header, reused := rs.Shards*int(c.blob.MaxShardSize()), c.blob.Header(0), false
		for try := 0; try < 100 && !reused; try++ {
			// On a busy machine, an earlier client may avoid shard 0 as slow.
			client := newTestClient(t)
			_ = client.ReadSmall(t.Context(), c.blob, c.locations, make([]byte, c.blob.Size())) // other tests check the result
			reused = bytes.HasPrefix(client.filePool.Get(size), header)
		}
		require.True(t, reused, "the memory for the files is not back in c.filePool after %s", outcome)
	}
}

// TestReadSmallConcurrently reads different blobs with one client. None may get the memory that another still uses.
func TestReadSmallConcurrently(t *testing.T) {
	client := newTestClient(t)
	var readers sync.WaitGroup
	for size := range 3 {
		c := newCluster(t, 200_000+size)
		readers.Go(func() {
			for range 5 {
				into := make([]byte, c.blob.Size())
				err := client.ReadSmall(t.Context(), c.blob, c.locations, into)
				busy := errors.Is(err, peer.ErrTimedOut) || errors.Is(err, rs.ErrTooFewShards)
				if !busy && (err != nil || !bytes.Equal(c.content, into)) {
					t.Error("concurrent reads disturb each other: memory is put back too early:", err)
				}
			}
		})
	}
	readers.Wait()
}

// TestShardFiles compares the files of a small blob with those of a large one, in memory that was used before.
func TestShardFiles(t *testing.T) {
	client := newTestClient(t)
	for _, content := range [][]byte{nil, {1}, random(5000), random(20_001), bytes.Repeat([]byte(greeting), 50_000), random(rs.StripeSize + 1)} {
		b, before := rs.NewBlob(int64(len(content)), sha256.Sum256(content)), slices.Clone(content)
		size := int(b.MaxShardSize())
		memory := bytes.Repeat([]byte{0xa5}, rs.Shards*size)
		files, err := client.encodeShardFiles(b, content, memory)
		require.NoError(t, err, "encodeShardFiles fails for %d bytes", len(content))
		require.True(t, bytes.Equal(before, content), "encodeShardFiles changes the content")
		for shard, want := range shardFiles(t, b, content) {
			require.True(t, b.IsPadding(shard) || bytes.Equal(want, slices.Concat(files[shard]...)),
				"file %d of %d bytes is not its header, the blocks of all stripes with their checksums, and its table", shard, len(content))
		}
	}
}

// TestShardFilesCopyNothing checks that the blocks of incompressible bytes are sent from where they lie.
func TestShardFilesCopyNothing(t *testing.T) {
	content := random(rs.StripeSize)
	memory := make([]byte, shardFilesSize(rs.StripeSize))

	files, err := newTestClient(t).encodeShardFiles(blobOf(content), content, memory)
	require.NoError(t, err)

	for shard, file := range files {
		want := memory
		if shard < rs.DataShards {
			want = content
		}
		block := file[1]
		require.Same(t, &want[shard*rs.BlockSize], &block[0], "block %d is a copy", shard)
	}
}

// TestShardFilesConcurrently encodes different blobs with one client. None may get the stripe that another still uses.
func TestShardFilesConcurrently(t *testing.T) {
	client := newTestClient(t)
	var writers sync.WaitGroup
	for range 4 {
		content := random(20_000)
		b := rs.NewBlob(int64(len(content)), sha256.Sum256(content))
		want := shardFiles(t, b, content)
		writers.Go(func() {
			for range 20 {
				if files, _ := client.encodeShardFiles(b, content, make([]byte, rs.Shards*b.MaxShardSize())); !bytes.Equal(want[5], slices.Concat(files[5]...)) {
					t.Error("concurrent writes disturb each other: they share memory")
				}
			}
		})
	}
	writers.Wait()
}
