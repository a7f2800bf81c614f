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

	"gostore/chapter5/apiservice/placement"
	"gostore/chapter5/rs"
	"gostore/common/hash"
)

// requireContent reads the rest of the blob. situation completes the message.
func (c *cluster) requireContent(t *testing.T, reader io.Reader, situation string) {
	t.Helper()
	got, err := io.ReadAll(reader)
	require.NoError(t, err, "the object cannot be read %s", situation)
	require.True(t, bytes.Equal(c.content, got), "the bytes are wrong %s", situation)
}

// searchWith sets reader.Search, and returns how often it has been called.
func searchWith(reader *Reader, search func(ctx context.Context, call int) (placement.Locations, error)) (calls *int) {
	calls = new(int)
	reader.Search = func(ctx context.Context) (placement.Locations, error) {
		*calls++
		return search(ctx, *calls)
	}
	return calls
}

func findNothing(context.Context, int) (placement.Locations, error) {
	return placement.Locations{}, errors.New("no use to search again")
}

// TestReadAsksForFourBlocks checks that a reader asks for a parity block only to replace another block, and that one
// request for a shard serves all stripes.
func TestReadAsksForFourBlocks(t *testing.T) {
	for _, test := range []struct{ corrupt, asked []int }{
		{nil, []int{0, 1, 2, 3}},
		{[]int{1}, []int{0, 1, 2, 3, 4}},
		{[]int{0, 3}, []int{0, 1, 2, 3, 4, 5}},
		{[]int{2, 4}, []int{0, 1, 2, 3, 4, 5}},
	} {
		c := newCluster(t, 2*rs.StripeSize+1)
		c.corrupt(1, test.corrupt...)
		reader := c.open(t.Context(), t, c.locations)
		searches := searchWith(reader, findNothing)
		c.requireContent(t, reader, "although each stripe has four intact blocks")
		require.Equal(t, test.asked, c.shards(get), "the reader requests the shards %v instead of %v, if %d blocks are corrupt",
			c.shards(get), test.asked, len(test.corrupt))
		require.Zero(t, *searches, "the reader calls Search although it has enough shards")
		require.Equal(t, test.corrupt != nil, reader.Damaged(), "r.damaged is not set exactly if a block is corrupt")
	}
}

// TestCorruptBlockCostsOneStripe corrupts a block in every shard, but only two in each stripe.
func TestCorruptBlockCostsOneStripe(t *testing.T) {
	c := newCluster(t, 2*rs.StripeSize+1)
	c.corrupt(0, 0, 4)
	c.corrupt(1, 1, 2)
	c.corrupt(2, 3, 5)
	c.requireContent(t, c.open(t.Context(), t, c.locations), "if each stripe has its corrupt blocks in other shards")
}

// TestReadLoadsOneStripe checks that a reader has one stripe in memory, and reads its blocks concurrently.
func TestReadLoadsOneStripe(t *testing.T) {
	c := newCluster(t, 2*rs.StripeSize+1)
	alone := c.together(rs.DataShards, get)
	located := c.locations
	located[0] = ""
	reader := c.open(t.Context(), t, located)
	stripe := reader.stripe
	_, err := reader.Read(nil)
	require.False(t, alone.Load(), "the four blocks of a stripe are read one after the other, not concurrently")
	require.NoError(t, err, "the first stripe cannot be read")
	require.EqualValues(t, 1, reader.next, "load reads %d stripes instead of one", reader.next)
	c.requireContent(t, reader, "without shard 0")
	require.True(t, stripe == reader.stripe, "the reader makes new stripes instead of reusing r.stripe")
	require.True(t, reader.sources[1].slow, "a new stripe makes the reader forget which shards are slow")
	require.False(t, reader.Damaged(), "r.damaged is set, although a shard only has no location")
}

// TestSlowShardGetsASecondChance has four shards, one of which does not answer its first request.
func TestSlowShardGetsASecondChance(t *testing.T) {
	t.Parallel() // it waits for blockTimeout
	c := newCluster(t, 20_000)
	var asked atomic.Bool
	c.before = func(q request, _ http.ResponseWriter, r *http.Request) int {
		if q.shard == 0 && !asked.Swap(true) {
			select {
			case <-r.Context().Done():
			case <-time.After(4 * blockTimeout): // on a busy machine the first request may never arrive
			}
		}
		return 0
	}
	located := c.locations
	located[4], located[5] = "", ""
	reader := c.open(t.Context(), t, located)
	reader.sources[0].slow = false
	c.requireContent(t, reader, "if a shard has timed out once, and untried offers it again")
}

// TestCanceledReadBlamesNoShard checks that a client that leaves causes neither a search nor a repair.
func TestCanceledReadBlamesNoShard(t *testing.T) {
	c := newCluster(t, 20_000)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	c.before = func(request, http.ResponseWriter, *http.Request) int { cancel(); return http.StatusBadGateway }
	reader := c.open(ctx, t, c.locations)
	searches := searchWith(reader, findNothing)
	_, err := reader.Read(nil)
	require.ErrorIs(t, err, context.Canceled, "the error of a canceled read is not that of r.ctx")
	require.NotErrorIs(t, err, rs.ErrTooFewShards, "a canceled read reports too few shards")
	require.Zero(t, *searches, "the reader calls Search after r.ctx was canceled")
	require.False(t, reader.Damaged(), "a canceled read sets r.damaged")
}

// TestSearchInTheMiddle loses a block of the second stripe. The twentieth search finds another shard.
func TestSearchInTheMiddle(t *testing.T) {
	c := newCluster(t, rs.StripeSize+4)
	c.corrupt(1, 2)
	located := c.locations
	located[4], located[5] = "", ""
	reader := c.open(t.Context(), t, located)
	searches := searchWith(reader, func(ctx context.Context, call int) (placement.Locations, error) {
		require.NotNil(t, ctx.Done(), "Search does not get r.ctx, so it cannot be canceled")
		require.LessOrEqual(t, call, 20, "the reader does not use the shard that Search has found")
		if call < 20 {
			return placement.Locations{}, nil
		}
		return placement.Locations{5: c.locations[5]}, nil
	})
	c.requireContent(t, reader, "if only the twentieth Search finds a shard for the second stripe")
	require.Equal(t, 20, *searches, "the reader does not search until it has enough shards")
	require.Equal(t, c.locations[5], reader.Locations()[5], "the result of Search is not passed to r.add")
}

// TestFailedReadStaysFailed checks that a caller that ignores an error gets neither wrong bytes nor the next stripe.
func TestFailedReadStaysFailed(t *testing.T) {
	c := newCluster(t, rs.StripeSize+4)
	c.corrupt(0, 0, 1, 2)
	reader := c.open(t.Context(), t, c.locations)
	for range 2 {
		_, err := reader.Read(make([]byte, 1))
		require.ErrorIs(t, err, rs.ErrTooFewShards, "a stripe with three intact blocks is handed out or skipped")
	}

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
