package erasure

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter5/apiservice/objectstream"
	"gostore/chapter5/apiservice/placement"
	"gostore/chapter5/rs"
	"gostore/common/hash"
)

// shardFiles encodes content as shard files of b, even if b has another hash.
func shardFiles(t *testing.T, b rs.Blob, content []byte) (files [rs.Shards][]byte) {
	coder, err := rs.NewCoder()
	require.NoError(t, err)
	for i := range files {
		files[i] = b.Header(i)
	}
	stripe := rs.NewStripe(b)
	for n := range b.Stripes() {
		stripe.Reset(n)
		content = content[copy(stripe.Data(), content):]
		require.NoError(t, coder.Encode(stripe))
		for i := range files {
			block, sum := stripe.Buffers(i)
			files[i] = append(append(files[i], block...), sum...)
		}
	}
	return files
}

// serveShards starts a data service that holds all shards of a blob.
func serveShards(t *testing.T, b rs.Blob, content []byte) (locations placement.Locations) {
	files := shardFiles(t, b, content)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { sendShard(w, r, &files) }))
	t.Cleanup(server.Close)
	for i := range locations {
		locations[i] = strings.TrimPrefix(server.URL, "http://")
	}
	return locations
}

// sendShard answers a GET as a data service does.
func sendShard(w http.ResponseWriter, r *http.Request, files *[rs.Shards][]byte) {
	name := r.URL.Path
	from, _ := strconv.Atoi(r.URL.Query().Get("from")) // always a number
	shard := files[name[len(name)-1]-'0'][from:]
	w.Header().Set("Content-Length", strconv.Itoa(len(shard)))
	_, _ = w.Write(shard) // the reader notices missing bytes
}

func newTestClient(t *testing.T) *Client {
	client, err := NewClient(objectstream.NewClient(nil))
	require.NoError(t, err)
	return client
}

// TestReadWithoutAnyTwoShards checks that a blob is readable without any two of its shards, but not without more.
func TestReadWithoutAnyTwoShards(t *testing.T) {
	client, content := newTestClient(t), bytes.Repeat([]byte("0123456789"), rs.StripeSize/4)
	blob := rs.NewBlob(int64(len(content)), sha256.Sum256(content))
	all := serveShards(t, blob, content)
	for a := range all {
		for b := range a {
			located := all
			located[a], located[b] = "", ""
			reader := client.Open(t.Context(), blob, located)
			got, err := io.ReadAll(reader)
			reader.Close()
			require.NoError(t, err, "the object cannot be read without shards %d and %d", a, b)
			require.True(t, bytes.Equal(content, got), "the bytes are wrong without shards %d and %d", a, b)

			located[(a+1)%rs.Shards], located[(b+1)%rs.Shards] = "", ""
			reader = client.Open(t.Context(), blob, located)
			_, err = io.ReadAll(reader)
			reader.Close()
			require.ErrorIs(t, err, rs.ErrTooFewShards, "the error for too few shards does not wrap rs.ErrTooFewShards")
		}
	}
}

// TestMismatchedShardIsLeftOut checks that a repair finds the shards that have the right content, if there are any.
func TestMismatchedShardIsLeftOut(t *testing.T) {
	client, b := newTestClient(t), greetingBlob()
	own, mismatched := serveShards(t, b, []byte(greeting)), serveShards(t, b, []byte(strings.ToUpper(greeting)))
	require.Zero(t, client.FindValid(t.Context(), b, mismatched))
	located := own
	located[4] = mismatched[4]
	valid := client.FindValid(t.Context(), b, located)
	require.Equal(t, rs.DataShards, valid.NumShards())
	require.Empty(t, valid[4])
}

// TestSlowShardsComeLast checks that a reader tries slow shards last.
func TestSlowShardsComeLast(t *testing.T) {
	reader := newTestClient(t).Open(t.Context(), rs.Blob{}, placement.Locations{"a", "b", "", "d", "e", "f"})
	reader.sources[1].slow, reader.sources[3].tried = true, true
	for n, want := range [][]int{{}, {0}, {0, 4}, {0, 4, 5}, {0, 4, 5, 1}, {0, 4, 5, 1}} {
		got := []int{}
		for _, s := range reader.untried(n) {
			require.True(t, s == &reader.sources[s.shard], "untried returns a copy instead of a pointer into r.sources")
			got = append(got, s.shard)
		}
		require.Equal(t, want, got, "untried(%d) returns the shards %v instead of %v", n, got, want)
	}
	reader.sources[0].slow, reader.sources[2].slow, reader.sources[3].slow = true, true, true
	all := []*source{&reader.sources[4], &reader.sources[5], &reader.sources[0], &reader.sources[1]}
	require.True(t, slices.Equal(all, reader.untried(rs.Shards)),
		"untried does not end with the slow shards that have an address and were not tried, by their numbers")
	require.Len(t, reader.untried(3), 3, "untried(3) does not return three shards, if some of them are slow")
}

// TestLastStripeOfWrongContentIsHeldBack checks that a reader never returns the last stripe of a blob with the
// wrong hash.
func TestLastStripeOfWrongContentIsHeldBack(t *testing.T) {
	client := newTestClient(t)
	for _, size := range []int{1, 100_000, rs.StripeSize + 1, 5 * rs.StripeSize} {
		content := make([]byte, size)
		for i := range content {
			content[i] = byte(rand.Uint32())
		}
		for _, right := range []bool{true, false} {
			sum := sha256.Sum256(content)
			if !right {
				sum[0] ^= 1
			}
			b := rs.NewBlob(int64(size), sum)
			reader := client.Open(t.Context(), b, serveShards(t, b, content))
			got, err := io.ReadAll(reader)
			require.Equal(t, !right, reader.Damaged(), "r.damaged is not set exactly if the hash of the object is wrong")
			reader.Close()
			if right {
				require.NoError(t, err)
				require.True(t, bytes.Equal(content, got), size)
				continue
			}
			require.ErrorIs(t, err, hash.ErrMismatch, "an object with the wrong hash is read without hash.ErrMismatch")
			require.True(t, bytes.Equal(content[:(b.Stripes()-1)*rs.StripeSize], got),
				"the last stripe is handed out although the hash is wrong")
		}
	}
}

// TestReaderSearchesAgain starts with two shards. Each search finds one more, as if data services were slow. The reader
// must go on searching until it has enough, or until Search fails.
func TestReaderSearchesAgain(t *testing.T) {
	client, content := newTestClient(t), bytes.Repeat([]byte("0123456789"), 10_000)
	b := rs.NewBlob(int64(len(content)), sha256.Sum256(content))
	all := serveShards(t, b, content)
	read := func(reachable int) error {
		found := placement.Locations{all[0], all[1]}
		reader := client.Open(t.Context(), b, found)
		defer reader.Close()
		reader.Search = func(context.Context) (placement.Locations, error) {
			next := found.NumShards()
			if next == reachable {
				return placement.Locations{}, errors.New("no use to search again")
			}
			found[next] = all[next]
			return found, nil
		}
		_, err := io.ReadAll(reader)
		return err
	}
	require.NoError(t, read(4), "the reader gives up although Search would find more shards")
	require.ErrorIs(t, read(3), rs.ErrTooFewShards, "the error is not rs.ErrTooFewShards after Search has failed")
}
