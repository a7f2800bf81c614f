package erasure

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/rs"
	"gostore/common/metrics"
)

// repair repairs the blob where it is. It returns how many shards the repairer has counted.
func (c *cluster) repair(ctx context.Context) (counted int, err error) {
	repairer := NewRepairer(c.client, nil, nil, metrics.New().Repaired(), slog.New(slog.DiscardHandler))
	err = repairer.rewriteShards(ctx, c.blob, c.locations, c.locations)
	return int(repairer.repaired.Get()), err
}

// TestRepairCountsNewShards checks that a repair offers every shard, because any may be corrupt,
// and counts those that a data service did not have.
func TestRepairCountsNewShards(t *testing.T) {
	for _, intact := range [][]int{{0, 2, 3, 5}, {0, 1, 2, 3, 4, 5}} {
		c := newCluster(t, 20_000)
		c.respond(http.StatusNoContent, commit, intact...) // 204: the shard was already there

		counted, err := c.repair(t.Context())
		require.NoError(t, err, "the repair fails, although %d shards are intact", len(intact))

		for shard, file := range c.files {
			require.True(t, bytes.Equal(file, c.uploaded[shard]),
				"shard %d is not written again, although it has a location in to", shard)
		}
		numNew := rs.Shards - len(intact)
		require.Equal(t, numNew, counted, "r.repaired counts %d shards, but %d are new", counted, numNew)
	}
}

// TestRepairIsLogged checks that the operator hears of a repair, but only if it has written a
// shard.
func TestRepairIsLogged(t *testing.T) {
	for _, intact := range [][]int{{0, 1, 2, 3, 4}, {0, 1, 2, 3, 4, 5}} {
		c := newCluster(t, 20_000)
		c.respond(http.StatusNoContent, commit, intact...) // 204: the shard was already there

		var output bytes.Buffer
		log := slog.New(slog.NewTextHandler(&output, nil))
		repairer := NewRepairer(c.client, nil, nil, metrics.New().Repaired(), log)

		err := repairer.rewriteShards(t.Context(), c.blob, c.locations, c.locations)
		require.NoError(t, err, "the repair fails")
		if len(intact) == rs.Shards {
			require.Empty(t, output.String(), "r.log gets a line, although no shard is new")
		} else {
			require.NotEmpty(t, output.String(), "r.log gets no line, although a shard is new")
		}
	}
}

// TestRepairReplacesNoDataService checks that a repair writes what it can, but gives no data
// service a second shard.
func TestRepairReplacesNoDataService(t *testing.T) {
	for _, refusing := range [][]int{{0}, {0, 1, 2, 3, 4}} {
		c := newCluster(t, 20_000)
		c.respond(http.StatusBadGateway, begin, refusing...)

		_, err := c.repair(t.Context())
		require.NoError(t, err, "the repair fails, although a shard can be written")
		require.Empty(t, c.committed()[0], "another data service gets the shard of one that refuses")
	}
}

// TestRepairWaitsForAllReplies checks that a repair is put off while a data service is silent. That
// one may hold the shards that look missing, and a repair would store them a second time.
func TestRepairWaitsForAllReplies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		repairer := NewRepairer(nil, nil, nil, nil, slog.New(slog.DiscardHandler))

		locates := 0
		repairer.locate = func(context.Context, rs.Blob) (placement.Locations, bool, error) {
			locates++
			complete := locates > 1 // a data service misses the first request
			return placement.Locations{"a", "b", "c", "d", "e"}, complete, nil
		}

		beganAfter := 0 // locates
		repairer.findCandidates = func(rs.Blob, int) (placement.Order, error) {
			beganAfter = locates
			return placement.Order{}, errors.New("no repair in this test")
		}

		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		repairer.queue.Add(ctx, greetingBlob())
		repairer.Run(ctx)

		require.NotZero(t, beganAfter, "the repair is not tried again after a data service was silent")
		require.Equal(t, 2, beganAfter, "the repair begins, although not all data services have replied")
	})
}

// TestRepairStreams checks that a repair reads the blob only while it writes it.
func TestRepairStreams(t *testing.T) {
	c := newCluster(t, 20_000)
	c.respond(http.StatusBadGateway, begin, 0, 1, 2, 3, 4, 5)

	counted, err := c.repair(t.Context())
	require.Empty(t, c.requestedShards(get),
		"the repair reads the object before Write asks for it, instead of streaming it")
	require.Error(t, err, "the repair returns no error, although no shard was written")
	require.Zero(t, counted, "r.repaired counts shards that were not written")
}

// TestRepairClosesItsReader has data services that never finish a response, so only the reader can
// end a request.
func TestRepairClosesItsReader(t *testing.T) {
	corruptShards := map[string][]int{"succeeded": nil, "failed": {0, 1, 2}}
	for outcome, corrupt := range corruptShards {
		c := newCluster(t, 20_000)
		c.corrupt(0, corrupt...)

		var openRequests atomic.Int32
		c.before = func(req request, w http.ResponseWriter, r *http.Request) int {
			if req.method != get {
				return 0
			}
			openRequests.Add(1)
			defer openRequests.Add(-1)

			sendShard(unfinishedResponse{ResponseWriter: w}, r, &c.files)
			<-r.Context().Done()
			panic(http.ErrAbortHandler)
		}

		_, err := c.repair(t.Context())
		wantSuccess := len(corrupt) == 0
		require.Equal(t, wantSuccess, err == nil,
			"the repair returns the error %v for %d corrupt shards", err, len(corrupt))

		closed := eventually(func() bool { return openRequests.Load() == 0 })
		require.True(t, closed, "the reader is not closed after the repair has %s", outcome)
	}
}

// unfinishedResponse announces one byte more than it sends, so the client never sees its end.
type unfinishedResponse struct{ http.ResponseWriter }

func (u unfinishedResponse) Write(p []byte) (int, error) {
	u.Header().Set("Content-Length", strconv.Itoa(len(p)+1))
	n, err := u.ResponseWriter.Write(p)
	u.ResponseWriter.(http.Flusher).Flush()
	return n, err
}

// TestCanceledRepairStops cancels a repair when it begins to read.
func TestCanceledRepairStops(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()

	c := newCluster(t, 20_000)
	c.before = func(req request, _ http.ResponseWriter, _ *http.Request) int {
		if req.method == get {
			cancel()
			return http.StatusBadGateway
		}
		return 0
	}

	_, err := c.repair(ctx)
	require.ErrorIs(t, err, context.Canceled, "the repair does not pass ctx to its reader")

	// An empty blob needs no read, so only Write can notice that ctx is canceled.
	c = newCluster(t, 0)
	_, _ = c.repair(ctx) // only the commits matter
	require.Empty(t, c.requestedShards(commit), "the repair does not pass ctx to Write")
}
