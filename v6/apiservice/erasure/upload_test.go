package erasure

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"reflect"
	"runtime/pprof"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"

	"github.com/klauspost/reedsolomon"
	"github.com/stretchr/testify/require"

	"gostore/chapter6/rs"
	"gostore/common/httpd"
)

// requireAborted checks that nothing is left of a Write that has failed.
func (c *cluster) requireAborted(t *testing.T, situation string) {
	t.Helper()
	require.Empty(t, c.shards(commit), "shards are committed %s", situation)
	require.Equal(t, []int{0, 1, 2, 3, 4, 5}, slices.Compact(c.shards(drop)), "not all uploads are dropped %s", situation)
	requireNoSender(t, situation)
}

func requireNoSender(t *testing.T, situation string) {
	t.Helper()
	require.True(t, happens(func() bool {
		var stacks strings.Builder
		return pprof.Lookup("goroutine").WriteTo(&stacks, 1) == nil && !strings.Contains(stacks.String(), "(*shardWriter).send")
	}), "an upload request waits forever %s: end was not called", situation)
}

// TestWriteEncodesTheBody compares all six shards, for a body that arrives in small parts.
func TestWriteEncodesTheBody(t *testing.T) {
	for _, size := range []int{0, 1, rs.StripeSize, rs.StripeSize + 5} {
		c := newCluster(t, size)
		_, _, err := c.write(t.Context(), iotest.DataErrReader(iotest.HalfReader(bytes.NewReader(c.content))))
		require.NoError(t, err, "Write fails for %d bytes that arrive in small parts, the last one with io.EOF", size)
		for shard, file := range c.files {
			require.True(t, bytes.Equal(file, c.uploaded[shard]),
				"shard %d of %d bytes is not its header and the blocks of full stripes, if the body arrives in small parts", shard, size)
		}
	}
}

// TestWriteStreams has a body that withholds its third stripe until a data service has received some of the first.
func TestWriteStreams(t *testing.T) {
	c := newCluster(t, 2*rs.StripeSize+1)
	var arrived atomic.Bool
	c.before = func(q request, _ http.ResponseWriter, r *http.Request) int {
		if n, _ := io.CopyN(io.Discard, r.Body, rs.BlockSize/2); q.method == send && n == rs.BlockSize/2 {
			arrived.Store(true)
		}
		return 0
	}
	streamed := false
	wait := readFunc(func([]byte) (int, error) { streamed = happens(arrived.Load); return 0, io.EOF })
	first, rest := c.content[:2*rs.StripeSize], c.content[2*rs.StripeSize:]
	_, _, err := c.write(t.Context(), io.MultiReader(bytes.NewReader(first), wait, bytes.NewReader(rest)))
	require.True(t, streamed, "Write reads the whole body into memory before it sends the first stripe")
	require.NoError(t, err, "Write fails, although the data services accept everything")
}

// TestShardsAreWrittenConcurrently has data services that answer a step only when all six have been asked.
func TestShardsAreWrittenConcurrently(t *testing.T) {
	c := newCluster(t, 20_000)
	alone := c.together(rs.Shards, begin, send, commit)
	_, _, err := c.write(t.Context(), bytes.NewReader(c.content))
	require.False(t, alone.Load(), "begin, end or commit runs for one shard after the other, not for all concurrently")
	require.NoError(t, err, "Write fails, although the data services accept everything")
}

// TestWriteReportsWhatIsStored checks stored and written, if data services refuse a shard or have it already.
func TestWriteReportsWhatIsStored(t *testing.T) {
	c := newCluster(t, 20_000)
	c.respond(http.StatusBadGateway, begin, 0, 1)
	stored, _, err := c.write(t.Context(), bytes.NewReader(c.content))
	require.NoError(t, err, "Write fails, although four data services can replace the two that refuse")
	require.Equal(t, c.committed(), stored, "stored does not have the data services that have replaced others")
	for _, address := range stored {
		require.LessOrEqual(t, stored.ShardsOn(address), 2, "one data service gets three shards: the writers do not share their Targets")
	}

	c = newCluster(t, 20_000)
	c.spares = newCluster(t, 0).locations[:1]
	c.respond(http.StatusBadGateway, begin, 0)
	stored, _, _ = c.write(t.Context(), bytes.NewReader(c.content))
	require.Equal(t, c.spares[0], stored[0], "a refused shard does not go to the data service of the order that has none")

	c = newCluster(t, 20_000)
	c.respond(http.StatusNoContent, commit, 1, 2, 5)
	stored, written, err := c.write(t.Context(), bytes.NewReader(c.content))
	require.NoError(t, err, "shards that the data services had already do not count for the quorum")
	require.Equal(t, c.locations, stored, "stored does not have the shards that the data services had already")
	require.Equal(t, 3, written, "written is %d, but three of six shards are new", written)
}

// TestWriteOutlivesADataService breaks one connection at the start of a long upload.
func TestWriteOutlivesADataService(t *testing.T) {
	c := newCluster(t, 3*rs.StripeSize)
	c.before = func(q request, _ http.ResponseWriter, _ *http.Request) int {
		if q.method == send && q.shard == 2 {
			panic(http.ErrAbortHandler)
		}
		return 0
	}
	stored, _, err := c.write(t.Context(), bytes.NewReader(c.content))
	require.NoError(t, err, "Write fails, although only one of six uploads has broken off")
	require.Equal(t, []int{0, 1, 3, 4, 5}, c.shards(commit), "not exactly the five complete shards are committed")
	require.Equal(t, c.committed(), stored, "stored does not have the locations of the committed shards")
}

// TestRefusedWriteReadsNothing checks that a client does not have to send a body that cannot be stored, and learns why.
func TestRefusedWriteReadsNothing(t *testing.T) {
	for refusal, want := range map[int]int{
		http.StatusBadGateway: http.StatusServiceUnavailable, http.StatusInsufficientStorage: http.StatusInsufficientStorage,
	} {
		c := newCluster(t, 20_000)
		c.respond(refusal, begin, 0, 1, 2)
		body := bytes.NewReader(c.content)
		_, _, err := c.write(t.Context(), body)
		require.Equal(t, len(c.content), body.Len(), "the body is read, although too few uploads have begun")
		require.Equal(t, want, httpd.AsError(err).Status, "Write does not return the error of check, with its status")
		require.Subset(t, c.shards(drop), []int{3, 4, 5}, "the uploads that have begun are not dropped, if they are too few")
		requireNoSender(t, "if too few have begun")
	}
}

// TestBrokenBodyLeavesNothing has a body that fails or ends after its first stripe.
func TestBrokenBodyLeavesNothing(t *testing.T) {
	for _, broken := range []error{errors.New("the client left"), io.EOF} {
		c := newCluster(t, rs.StripeSize+5)
		body := io.MultiReader(bytes.NewReader(c.content[:rs.StripeSize]), iotest.ErrReader(broken))
		_, _, err := c.write(t.Context(), body)
		require.Error(t, err, "Write returns no error for a body that ends after the first of two stripes")
		require.True(t, broken == io.EOF || errors.Is(err, broken),
			"Write does not return the error of the body")
		c.requireAborted(t, "after the body has broken off")
	}
}

// TestCanceledWriteLeavesNothing cancels a Write when it begins to read the body.
func TestCanceledWriteLeavesNothing(t *testing.T) {
	c := newCluster(t, rs.StripeSize+5)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	leave := readFunc(func([]byte) (int, error) { cancel(); return 0, io.EOF })
	_, _, err := c.write(ctx, io.MultiReader(leave, bytes.NewReader(c.content)))
	require.Error(t, err, "Write goes on after ctx was canceled")
	c.requireAborted(t, "after ctx was canceled")
}

// TestFailedEncodingLeavesNothing checks that blocks without parity are not stored.
func TestFailedEncodingLeavesNothing(t *testing.T) {
	c := newCluster(t, 20_000)
	forFiveBlocks, err := reedsolomon.New(3, 2)
	require.NoError(t, err)
	code := reflect.ValueOf(c.client.coder).Elem().FieldByName("code") // no input makes a coder fail
	reflect.NewAt(code.Type(), code.Addr().UnsafePointer()).Elem().Set(reflect.ValueOf(forFiveBlocks))
	_, _, err = c.write(t.Context(), bytes.NewReader(c.content))
	require.ErrorContains(t, err, reedsolomon.ErrTooFewShards.Error(), "Write does not return the error of c.coder.Encode")
	c.requireAborted(t, "after c.coder.Encode has failed")
}
