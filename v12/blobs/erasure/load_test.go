package erasure

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/rs"
	"gostore/common/hash"
)

// requireContent reads the rest of the blob, and compares it with the cluster's content. situation
// is the end of the failure message.
func (c *cluster) requireContent(t *testing.T, reader io.Reader, situation string) {
	t.Helper()

	got, err := io.ReadAll(reader)
	require.NoError(t, err, "the object cannot be read %s", situation)
	require.True(t, bytes.Equal(c.content, got), "the bytes are wrong %s", situation)
}

// searchWith sets reader.Search, and returns a counter of its calls.
func searchWith(reader *Reader, search func(ctx context.Context, call int) (placement.Locations, error)) *int {
	calls := 0
	reader.Search = func(ctx context.Context, _ placement.Locations) (placement.Locations, error) {
		calls++
		return search(ctx, calls)
	}
	return &calls
}

func findNothing(context.Context, int) (placement.Locations, error) {
	return placement.Locations{}, errors.New("no use to search again")
}

// TestReadAsksForFourBlocks checks that a reader asks for a parity block only to replace another
// block, and that one request for a shard serves all stripes.
func TestReadAsksForFourBlocks(t *testing.T) {
	tests := []struct{ corrupt, wantRequested []int }{
		{corrupt: nil, wantRequested: []int{0, 1, 2, 3}},
		{corrupt: []int{1}, wantRequested: []int{0, 1, 2, 3, 4}},
		{corrupt: []int{0, 3}, wantRequested: []int{0, 1, 2, 3, 4, 5}},
		{corrupt: []int{2, 4}, wantRequested: []int{0, 1, 2, 3, 4, 5}},
	}
	for _, test := range tests {
		c := newCluster(t, 2*rs.StripeSize+1)
		c.corrupt(1, test.corrupt...)
		reader := c.open(t.Context(), t, c.locations)
		searches := searchWith(reader, findNothing)

		c.requireContent(t, reader, "although each stripe has four intact blocks")

		requested := c.requestedShards(get)
		require.Equal(t, test.wantRequested, requested,
			"the reader requests the shards %v instead of %v, if %d blocks are corrupt",
			requested, test.wantRequested, len(test.corrupt))
		require.Zero(t, *searches, "the reader calls Search although it has enough shards")
		if test.corrupt == nil {
			require.False(t, reader.Damaged(), "r.damaged is set, although no block is corrupt")
		} else {
			require.True(t, reader.Damaged(), "r.damaged is not set, although a block is corrupt")
		}
	}
}

// TestCorruptBlockCostsOneStripe corrupts a block in every shard, but only two in each stripe.
func TestCorruptBlockCostsOneStripe(t *testing.T) {
	c := newCluster(t, 2*rs.StripeSize+1)
	c.corrupt(0, 0, 4) // stripe 0 in shards 0 and 4
	c.corrupt(1, 1, 2)
	c.corrupt(2, 3, 5)

	reader := c.open(t.Context(), t, c.locations)
	c.requireContent(t, reader, "if each stripe has its corrupt blocks in other shards")
}

// TestReadLoadsOneStripe checks that a reader has one stripe in memory, and reads its blocks
// concurrently.
func TestReadLoadsOneStripe(t *testing.T) {
	c := newCluster(t, 2*rs.StripeSize+1)
	sequential := c.awaitConcurrent(rs.DataShards, get)
	reader := c.open(t.Context(), t, withoutShards(c.locations, 0))
	stripe := reader.stripe

	_, err := reader.Read(nil) // loads a stripe, but consumes no bytes
	require.False(t, sequential.Load(), "the four blocks of a stripe are read one after the other, not concurrently")
	require.NoError(t, err, "the first stripe cannot be read")
	require.EqualValues(t, 1, reader.nextStripe, "loadStripe reads %d stripes instead of one", reader.nextStripe)

	c.requireContent(t, reader, "without shard 0")
	require.True(t, stripe == reader.stripe, "the reader makes new stripes instead of reusing r.stripe")
	require.True(t, reader.sources[1].slow, "a new stripe makes the reader forget which shards are slow")
	require.False(t, reader.Damaged(), "r.damaged is set for a shard without a location, which is not damage")
}

// TestSlowShardGetsASecondChance has four shards, one of which does not answer its first request.
func TestSlowShardGetsASecondChance(t *testing.T) {
	t.Parallel() // it waits for blockTimeout

	c := newCluster(t, 20_000)
	var asked atomic.Bool
	c.before = func(req request, _ http.ResponseWriter, r *http.Request) int {
		if req.shard != 0 {
			return 0
		}
		if askedBefore := asked.Swap(true); askedBefore {
			return 0
		}

		// Do not wait forever: on a busy machine, the reader's first request may never arrive, and
		// this is its second.
		select {
		case <-r.Context().Done():
		case <-time.After(4 * blockTimeout):
		}
		return 0
	}

	reader := c.open(t.Context(), t, withoutShards(c.locations, 4, 5))
	reader.sources[0].slow = false
	c.requireContent(t, reader, "if a shard has timed out once, and untriedSources offers it again")
}

// TestCanceledReadBlamesNoShard checks that a client that leaves causes neither a search nor a
// repair.
func TestCanceledReadBlamesNoShard(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()

	c := newCluster(t, 20_000)
	c.before = func(request, http.ResponseWriter, *http.Request) int {
		cancel()
		return http.StatusBadGateway
	}
	reader := c.open(ctx, t, c.locations)
	searches := searchWith(reader, findNothing)

	_, err := reader.Read(nil)
	require.ErrorIs(t, err, context.Canceled, "the error of a canceled read is not that of r.ctx")
	require.NotErrorIs(t, err, rs.ErrTooFewShards, "a canceled read reports too few shards")
	require.Zero(t, *searches, "the reader calls Search after r.ctx was canceled")
	require.False(t, reader.Damaged(), "a canceled read sets r.damaged")
}

// TestSearchInTheMiddle loses a block of the second stripe. The twentieth search finds another
// shard.
func TestSearchInTheMiddle(t *testing.T) {
	c := newCluster(t, rs.StripeSize+4)
	c.corrupt(1, 2) // stripe 1 in shard 2
	reader := c.open(t.Context(), t, withoutShards(c.locations, 4, 5))

	const successfulCall = 20
	searches := searchWith(reader, func(ctx context.Context, call int) (placement.Locations, error) {
		require.NotNil(t, ctx.Done(), "Search does not get r.ctx, so it cannot be canceled")
		require.LessOrEqual(t, call, successfulCall, "the reader does not use the shard that Search has found")

		var found placement.Locations
		if call == successfulCall {
			found[5] = c.locations[5]
		}
		return found, nil
	})

	c.requireContent(t, reader, "if only the twentieth Search finds a shard for the second stripe")
	require.Equal(t, successfulCall, *searches, "the reader does not search until it has enough shards")
	require.Equal(t, c.locations[5], reader.Locations()[5], "the result of Search is not passed to r.addLocations")
}

// TestFailedReadStaysFailed checks that a caller that ignores an error gets neither wrong bytes nor
// the next stripe.
func TestFailedReadStaysFailed(t *testing.T) {
	// The first of two stripes has three corrupt blocks.
	c := newCluster(t, rs.StripeSize+4)
	c.corrupt(0, 0, 1, 2)
	reader := c.open(t.Context(), t, c.locations)

	for range 2 {
		_, err := reader.Read(make([]byte, 1))
		require.ErrorIs(t, err, rs.ErrTooFewShards, "a stripe with three intact blocks is handed out or skipped")
	}

	// The shards have valid checksums, but other bytes than the blob.
	c = newCluster(t, 20_000)
	slices.Reverse(c.content)
	c.files = shardFiles(t, c.blob, c.content)
	reader = c.open(t.Context(), t, c.locations)
	searches := searchWith(reader, findNothing)

	_, err := reader.Read(nil)
	require.ErrorIs(t, err, hash.ErrMismatch, "an object with the wrong hash is read without hash.ErrMismatch")
	require.Zero(t, *searches, "the reader calls Search for an error other than rs.ErrTooFewShards")

	n, _ := reader.Read(make([]byte, 1))
	require.Zero(t, n, "the next Read hands out the last stripe although the hash is wrong")
}
