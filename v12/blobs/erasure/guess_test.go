package erasure

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/internal/cache"
	"gostore/chapter12/rs"
)

// guess returns a reader that guesses the cluster's locations. Its search finds the same ones.
func (c *cluster) guess(t *testing.T, tables *Tables) *Reader {
	reader := c.client.OpenRange(t.Context(), c.blob, c.locations, 0, c.blob.Size())
	t.Cleanup(reader.Close)

	searches := 0
	reader.Search = func(context.Context, placement.Locations) (placement.Locations, error) {
		searches++
		if searches > 3 {
			return placement.Locations{}, rs.ErrTooFewShards
		}
		return c.locations, nil
	}
	reader.Guess(tables)
	return reader
}

// remember returns tables that have the table of the cluster's present files.
func (c *cluster) remember(t *testing.T) *Tables {
	file := c.files[0]
	table, err := rs.ParseTable(c.blob, 0, file[len(file)-int(c.blob.TableSize()):])
	require.NoError(t, err)

	tables := cache.New[rs.Blob, *rs.Table](1 << 20)
	tables.Add(c.blob, table, 0)
	return tables
}

// compressOnly returns an encoder that compresses only the stripe with this number.
func compressOnly(number int) func(*rs.Coder, *rs.Stripe) error {
	next := 0
	return func(coder *rs.Coder, stripe *rs.Stripe) error {
		isChosen := next == number
		next++

		if isChosen {
			return coder.Encode(stripe)
		}
		return coder.EncodeParity(stripe)
	}
}

// TestTableStopsFittingInMidBody remembers a table that fits the size of the files and their first
// stripe, but not the others.
func TestTableStopsFittingInMidBody(t *testing.T) {
	c := newCluster(t, 0)
	c.content = bytes.Repeat([]byte("0123456789abcdef"), 3*rs.StripeSize/16)
	c.blob = blobOf(c.content)

	c.files = filesBy(t, c.blob, c.content, compressOnly(1))
	tables := c.remember(t)
	oldSize := len(c.files[0])
	c.files = filesBy(t, c.blob, c.content, compressOnly(2))
	require.Len(t, c.files[0], oldSize)

	reader := c.guess(t, tables)
	got, err := io.ReadAll(reader)
	require.NoError(t, err)
	require.True(t, bytes.Equal(c.content, got), "the bytes are wrong")
	require.False(t, reader.Damaged(), "an old table counts as damage")

	_, isRemembered := tables.Get(c.blob)
	require.False(t, isRemembered, "the old table is still remembered")
}

// TestGuessFindsDamageInMidBody checks that neither a corrupt block nor a download that breaks off is
// blamed on the guess alone. The second is how a data service reports a bad sector.
func TestGuessFindsDamageInMidBody(t *testing.T) {
	for name, damage := range map[string]func(c *cluster){
		"corrupt": func(c *cluster) { c.corrupt(1, 2) },
		"breaks off": func(c *cluster) {
			c.before = func(req request, w http.ResponseWriter, r *http.Request) int {
				if req.shard == 2 {
					sendShard(&shortResponse{ResponseWriter: w, limit: 3 * rs.BlockSize / 2}, r, &c.files)
					panic(http.ErrAbortHandler)
				}
				return 0
			}
		},
	} {
		c := newCluster(t, 3*rs.StripeSize)
		tables := c.remember(t)
		damage(c)

		// A reader skips a shard whose data service is slow, so a busy machine may take several.
		isFound := eventually(func() bool {
			reader := c.guess(t, tables)
			got, err := io.ReadAll(reader)
			require.NoError(t, err, name)
			require.True(t, bytes.Equal(c.content, got), "%s: the bytes are wrong", name)
			return reader.Damaged()
		})
		require.True(t, isFound, "%s: the damage is not noticed", name)
	}
}

// shortResponse sends only the beginning of a body that is written in one call.
type shortResponse struct {
	http.ResponseWriter
	limit int
}

func (s *shortResponse) Write(p []byte) (int, error) {
	return s.ResponseWriter.Write(p[:min(len(p), s.limit)])
}

// TestGuessSurvivesCancel checks that a client that leaves does not cost others their table.
func TestGuessSurvivesCancel(t *testing.T) {
	c := newCluster(t, 2*rs.StripeSize)
	tables := c.remember(t)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()

	reader := c.guess(t, tables)
	reader.ctx = ctx
	_, err := reader.Read(nil)
	require.ErrorIs(t, err, context.Canceled)
	require.False(t, reader.Damaged() || reader.Failed())

	_, isRemembered := tables.Get(c.blob)
	require.True(t, isRemembered)
}

// TestGuessWaitsForSlowShards checks that three slow data services do not end a read, nor start a
// search. The broker may be down.
func TestGuessWaitsForSlowShards(t *testing.T) {
	c := newCluster(t, 2*rs.StripeSize)
	var wasAsked [rs.Shards]atomic.Bool
	c.before = func(req request, _ http.ResponseWriter, r *http.Request) int {
		isFirst := !wasAsked[req.shard].Swap(true)
		if req.shard < 3 && isFirst {
			<-r.Context().Done()
		}
		return 0
	}

	reader := c.guess(t, c.remember(t))
	got, err := io.ReadAll(reader)
	require.NoError(t, err)
	require.True(t, bytes.Equal(c.content, got), "the bytes are wrong")
	require.True(t, reader.IsGuessing(), "a timeout has ended the guess")
	require.False(t, reader.Damaged())
}

// TestGuessWithoutBroker lets the search fail after a wrong guess. The shards that it has found at
// their homes must be used, if they are enough.
func TestGuessWithoutBroker(t *testing.T) {
	errNoBroker := errors.New("the broker is down")

	for _, moved := range [][]int{{0}, {0, 1, 2}} {
		c := newCluster(t, 2*rs.StripeSize)
		c.respond(http.StatusNotFound, get, moved...)

		reader := c.guess(t, c.remember(t))
		reader.Search = func(context.Context, placement.Locations) (placement.Locations, error) {
			return withoutShards(c.locations, moved...), errNoBroker
		}
		got, err := io.ReadAll(reader)
		require.False(t, reader.Damaged(), "moved shards count as damage")

		if len(moved) > rs.ParityShards {
			require.ErrorIs(t, err, errNoBroker)
			require.True(t, reader.IsGuessing(), "the blob would be reported as a suspect")
			continue
		}
		require.NoError(t, err)
		require.True(t, bytes.Equal(c.content, got), "the bytes are wrong")
	}
}

// TestTableOfUnseenShardIsNotRemembered fails if later GETs would never look at a parity shard whose
// home was slow once.
func TestTableOfUnseenShardIsNotRemembered(t *testing.T) {
	c := newCluster(t, 2*rs.StripeSize)
	tables := cache.New[rs.Blob, *rs.Table](1 << 20)

	reader := c.guess(t, tables)
	reader.sources[5].slow = true
	_, err := io.ReadAll(reader)
	require.NoError(t, err)

	_, isRemembered := tables.Get(c.blob)
	wasSeen := reader.sources[5].table != nil // a busy machine may have needed the shard
	require.True(t, wasSeen || !isRemembered)
}
