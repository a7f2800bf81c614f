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

	"gostore/chapter12/rs"
	"gostore/common/httpd"
)

// requireAborted checks that nothing is left of a Write that has failed. situation is the end of
// the failure message.
func (c *cluster) requireAborted(t *testing.T, situation string) {
	t.Helper()

	dropped := slices.Compact(c.requestedShards(drop))
	require.Empty(t, c.requestedShards(commit), "shards are committed %s", situation)
	require.Equal(t, []int{0, 1, 2, 3, 4, 5}, dropped, "not all uploads are dropped %s", situation)
	requireRequestsEnded(t, situation)
}

// requireRequestsEnded waits until no goroutine of an upload request is left.
func requireRequestsEnded(t *testing.T, situation string) {
	t.Helper()

	ended := eventually(func() bool {
		var stacks strings.Builder
		require.NoError(t, pprof.Lookup("goroutine").WriteTo(&stacks, 1))
		return !strings.Contains(stacks.String(), "(*shardWriter).startRequest")
	})
	require.True(t, ended, "an upload request waits forever %s: end was not called", situation)
}

// TestWriteEncodesTheBody compares all six shards, for a body that arrives in small parts.
func TestWriteEncodesTheBody(t *testing.T) {
	for _, size := range []int{0, 1, rs.StripeSize, rs.StripeSize + 5} {
		c := newCluster(t, size)
		body := iotest.HalfReader(bytes.NewReader(c.content))
		body = iotest.DataErrReader(body)

		_, _, err := c.write(t.Context(), body)
		require.NoError(t, err, "Write fails for %d bytes that arrive in small parts, the last one with io.EOF", size)

		for shard, file := range c.files {
			require.True(t, bytes.Equal(file, c.uploaded[shard]),
				"shard %d has a wrong header or wrong blocks, if %d bytes arrive in small parts", shard, size)
		}
	}
}

// TestWriteStreams has a body that withholds its third stripe until a data service has received
// some of the first.
func TestWriteStreams(t *testing.T) {
	const halfBlock = rs.BlockSize / 2

	c := newCluster(t, 2*rs.StripeSize+1)
	var arrived atomic.Bool
	c.before = func(req request, _ http.ResponseWriter, r *http.Request) int {
		n, _ := io.CopyN(io.Discard, r.Body, halfBlock)
		if req.method == send && n == halfBlock {
			arrived.Store(true)
		}
		return 0
	}

	streamed := false
	awaitArrival := readFunc(func([]byte) (int, error) {
		streamed = eventually(arrived.Load)
		return 0, io.EOF
	})
	twoStripes := bytes.NewReader(c.content[:2*rs.StripeSize])
	thirdStripe := bytes.NewReader(c.content[2*rs.StripeSize:])

	_, _, err := c.write(t.Context(), io.MultiReader(twoStripes, awaitArrival, thirdStripe))
	require.True(t, streamed, "Write reads the whole body into memory before it sends the first stripe")
	require.NoError(t, err, "Write fails, although the data services accept everything")
}

// TestShardsAreWrittenConcurrently has data services that answer a step only when all six have been
// asked.
func TestShardsAreWrittenConcurrently(t *testing.T) {
	c := newCluster(t, 20_000)
	sequential := c.awaitConcurrent(rs.Shards, begin, send, commit)

	_, _, err := c.write(t.Context(), bytes.NewReader(c.content))
	require.False(t, sequential.Load(),
		"begin, end or commit runs for one shard after the other, not for all concurrently")
	require.NoError(t, err, "Write fails, although the data services accept everything")
}

// TestWriteReportsWhatIsStored checks the results of Write, if data services refuse a shard or have
// it already.
func TestWriteReportsWhatIsStored(t *testing.T) {
	// Two data services refuse, and there are only six.
	c := newCluster(t, 20_000)
	c.respond(http.StatusBadGateway, begin, 0, 1)

	stored, _, err := c.write(t.Context(), bytes.NewReader(c.content))
	require.NoError(t, err, "Write fails, although four data services can replace the two that refuse")
	require.Equal(t, c.committed(), stored, "stored does not have the data services that have replaced others")
	for _, address := range stored {
		require.LessOrEqual(t, stored.ShardsOn(address), 2,
			"one data service gets three shards: the writers do not share their Targets")
	}

	// One refuses, and there is a seventh.
	spare := newCluster(t, 0).locations[0]
	c = newCluster(t, 20_000)
	c.spares = []string{spare}
	c.respond(http.StatusBadGateway, begin, 0)

	stored, _, _ = c.write(t.Context(), bytes.NewReader(c.content))
	require.Equal(t, spare, stored[0], "a refused shard does not go to the data service that has no shard yet")

	// Three have their shards already.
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
	c.before = func(req request, _ http.ResponseWriter, _ *http.Request) int {
		if req.method == send && req.shard == 2 {
			panic(http.ErrAbortHandler) // closes the connection
		}
		return 0
	}

	stored, _, err := c.write(t.Context(), bytes.NewReader(c.content))
	require.NoError(t, err, "Write fails, although only one of six uploads has broken off")
	require.Equal(t, []int{0, 1, 3, 4, 5}, c.requestedShards(commit),
		"the committed shards are not the five complete ones")
	require.Equal(t, c.committed(), stored, "stored does not have the locations of the committed shards")
}

// TestRefusedWriteReadsNothing checks that a client does not have to send a body that cannot be
// stored, and learns why.
func TestRefusedWriteReadsNothing(t *testing.T) {
	tests := []struct{ refusal, wantStatus int }{
		{refusal: http.StatusBadGateway, wantStatus: http.StatusServiceUnavailable},
		{refusal: http.StatusInsufficientStorage, wantStatus: http.StatusInsufficientStorage},
	}
	for _, test := range tests {
		c := newCluster(t, 20_000)
		c.respond(test.refusal, begin, 0, 1, 2)
		body := bytes.NewReader(c.content)

		_, _, err := c.write(t.Context(), body)
		require.Equal(t, len(c.content), body.Len(), "the body is read, although too few uploads have begun")
		require.Equal(t, test.wantStatus, httpd.AsError(err).Status,
			"Write does not return the error of checkQuorum, with its status")

		require.Subset(t, c.requestedShards(drop), []int{3, 4, 5},
			"the uploads that have begun are not dropped, if they are too few")
		requireRequestsEnded(t, "if too few have begun")
	}
}

// TestBrokenBodyLeavesNothing has a body that fails or ends after its first stripe.
func TestBrokenBodyLeavesNothing(t *testing.T) {
	for _, readErr := range []error{errors.New("the client left"), io.EOF} {
		c := newCluster(t, rs.StripeSize+5)
		firstStripe := bytes.NewReader(c.content[:rs.StripeSize])
		body := io.MultiReader(firstStripe, iotest.ErrReader(readErr))

		_, _, err := c.write(t.Context(), body)
		require.Error(t, err, "Write returns no error for a body that ends after the first of two stripes")
		if !errors.Is(readErr, io.EOF) {
			require.ErrorIs(t, err, readErr, "Write does not return the error of the body")
		}
		c.requireAborted(t, "after the body has broken off")
	}
}

// TestCanceledWriteLeavesNothing cancels a Write when it begins to read the body.
func TestCanceledWriteLeavesNothing(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()

	c := newCluster(t, rs.StripeSize+5)
	cancelOnRead := readFunc(func([]byte) (int, error) {
		cancel()
		return 0, io.EOF
	})
	body := io.MultiReader(cancelOnRead, bytes.NewReader(c.content))

	_, _, err := c.write(ctx, body)
	require.Error(t, err, "Write goes on after ctx was canceled")
	c.requireAborted(t, "after ctx was canceled")
}

// TestFailedEncodingLeavesNothing checks that blocks without parity are not stored.
func TestFailedEncodingLeavesNothing(t *testing.T) {
	c := newCluster(t, 20_000)
	breakCoder(t, c.client.coder)

	_, _, err := c.write(t.Context(), bytes.NewReader(c.content))
	require.ErrorContains(t, err, reedsolomon.ErrTooFewShards.Error(),
		"Write does not return the error of c.coder.Encode")
	c.requireAborted(t, "after c.coder.Encode has failed")
}

// breakCoder makes every Encode fail. No input can do that, so it gives the coder an encoder for
// five blocks instead of six. That takes reflection, because the field is not exported.
func breakCoder(t *testing.T, coder *rs.Coder) {
	forFiveBlocks, err := reedsolomon.New(3, 2)
	require.NoError(t, err)

	field := reflect.ValueOf(coder).Elem().FieldByName("reedSolomon")
	writable := reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem()
	writable.Set(reflect.ValueOf(forFiveBlocks))
}
