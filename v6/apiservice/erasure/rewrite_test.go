package erasure

import (
	"bytes"
	"context"
	"log/slog"
	"net/http"
	"strconv"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter6/rs"
	"gostore/common/metrics"
)

// repair repairs the blob where it is. It returns how many shards the repairer has counted.
func (c *cluster) repair(ctx context.Context) (counted int, err error) {
	r := NewRepairer(c.client, nil, nil, metrics.New().Repaired(), slog.New(slog.DiscardHandler))
	err = r.repair(ctx, c.blob, c.locations, c.locations)
	return int(r.repaired.Get()), err
}

// TestRepairCountsNewShards checks that a repair offers every shard, because any may be corrupt, and counts those that
// a data service did not have.
func TestRepairCountsNewShards(t *testing.T) {
	for _, intact := range [][]int{{0, 2, 3, 5}, {0, 1, 2, 3, 4, 5}} {
		c := newCluster(t, 20_000)
		c.respond(http.StatusNoContent, commit, intact...)
		counted, err := c.repair(t.Context())
		require.NoError(t, err, "the repair fails, although %d shards are intact", len(intact))
		for shard, file := range c.files {
			require.True(t, bytes.Equal(file, c.uploaded[shard]), "shard %d is not written again, although to has its location", shard)
		}
		require.Equal(t, rs.Shards-len(intact), counted, "r.repaired counts %d shards, but %d are new", counted, rs.Shards-len(intact))
	}
}

// TestRepairIsLogged checks that the operator hears of a repair, but only if it has written a shard.
func TestRepairIsLogged(t *testing.T) {
	for _, intact := range [][]int{{0, 1, 2, 3, 4}, {0, 1, 2, 3, 4, 5}} {
		var log bytes.Buffer
		c := newCluster(t, 20_000)
		c.respond(http.StatusNoContent, commit, intact...)
		r := NewRepairer(c.client, nil, nil, metrics.New().Repaired(), slog.New(slog.NewTextHandler(&log, nil)))
		require.NoError(t, r.repair(t.Context(), c.blob, c.locations, c.locations), "the repair fails")
		require.Equal(t, len(intact) < rs.Shards, log.Len() > 0, "r.log must get a line if, and only if, a shard is new")
	}
}

// TestRepairReplacesNoDataService checks that a repair writes what it can, but gives no data service a second shard.
func TestRepairReplacesNoDataService(t *testing.T) {
	for _, refusing := range [][]int{{0}, {0, 1, 2, 3, 4}} {
		c := newCluster(t, 20_000)
		c.respond(http.StatusBadGateway, begin, refusing...)
		_, err := c.repair(t.Context())
		require.NoError(t, err, "the repair fails, although a shard can be written")
		require.Empty(t, c.committed()[0], "another data service gets the shard of one that refuses")
	}
}

// TestRepairStreams checks that a repair reads the blob only while it writes it.
func TestRepairStreams(t *testing.T) {
	c := newCluster(t, 20_000)
	c.respond(http.StatusBadGateway, begin, 0, 1, 2, 3, 4, 5)
	counted, err := c.repair(t.Context())
	require.Empty(t, c.shards(get), "the repair reads the object before Write asks for it, instead of streaming it")
	require.Error(t, err, "the repair returns no error, although no shard was written")
	require.Zero(t, counted, "r.repaired counts shards that were not written")
}

// TestRepairClosesItsReader has data services that never finish a response, so only the reader can end a request.
func TestRepairClosesItsReader(t *testing.T) {
	for outcome, corrupt := range map[string][]int{"succeeded": nil, "failed": {0, 1, 2}} {
		c := newCluster(t, 20_000)
		c.corrupt(0, corrupt...)
		var open atomic.Int32
		c.before = func(q request, w http.ResponseWriter, r *http.Request) int {
			if q.method != get {
				return 0
			}
			open.Add(1)
			defer open.Add(-1)
			sendShard(unfinished{w}, r, &c.files)
			<-r.Context().Done()
			panic(http.ErrAbortHandler)
		}
		_, err := c.repair(t.Context())
		require.Equal(t, corrupt == nil, err == nil, "the repair returns the error %v for %d corrupt shards", err, len(corrupt))
		require.True(t, happens(func() bool { return open.Load() == 0 }), "the reader is not closed after the repair has %s", outcome)
	}
}

// unfinished announces one byte more than it is given.
type unfinished struct{ http.ResponseWriter }

func (u unfinished) Write(p []byte) (int, error) {
	u.Header().Set("Content-Length", strconv.Itoa(len(p)+1))
	defer u.ResponseWriter.(http.Flusher).Flush()
	return u.ResponseWriter.Write(p)
}

// TestCanceledRepairStops cancels a repair when it begins to read.
func TestCanceledRepairStops(t *testing.T) {
	c := newCluster(t, 20_000)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	c.before = func(q request, _ http.ResponseWriter, _ *http.Request) int {
		if q.method == get {
			cancel()
			return http.StatusBadGateway
		}
		return 0
	}
	_, err := c.repair(ctx)
	require.ErrorIs(t, err, context.Canceled, "the reader of the repair does not get ctx")

	c = newCluster(t, 0) // nothing to read
	_, _ = c.repair(ctx) // only the commits matter
	require.Empty(t, c.shards(commit), "the Write of the repair does not get ctx")
}
