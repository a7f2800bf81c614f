package quota

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"math"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/chapter12/internal/fresh"
	"gostore/common/embedded/elastic"
	"gostore/common/httpd"
	"gostore/common/metrics"
	"gostore/common/service"
	"gostore/tools/bubble"
	"gostore/tools/memnet"
)

// newCounted returns a ledger for the bucket "b" with a limit of 100 bytes, which has just been counted.
func newCounted(t *testing.T, counted int64) *Ledger {
	readNothing := func(context.Context) error { return nil }
	l := &Ledger{check: fresh.NewCheck(readNothing, MaxAge)}
	go l.Run(t.Context())

	l.recount(counted, time.Now())
	return l
}

func (l *Ledger) recount(counted int64, began time.Time) {
	l.apply(Limits{"b": 100}, Count{Bytes: map[string]int64{"b": counted}}, began)
}

// put completes a write to the bucket "b" if it is admitted, and returns its HTTP status.
func (l *Ledger) put(t *testing.T, size int64) int {
	claim, err := l.Claim(t.Context(), Write{Name: "b/key", Size: size})
	if err != nil {
		return httpd.AsError(err).Status
	}
	defer claim.Release()

	claim.Complete(size)
	return http.StatusOK
}

// TestCountReplacesEarlierWrites fails if a write counts twice, or not at all, when a count arrives.
func TestCountReplacesEarlierWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newCounted(t, 10)
		require.Equal(t, http.StatusOK, l.put(t, 20))

		time.Sleep(time.Second)
		began := time.Now()
		time.Sleep(time.Second)
		require.Equal(t, http.StatusOK, l.put(t, 30))
		time.Sleep(time.Second)
		l.recount(10+20, began)

		require.Equal(t, http.StatusForbidden, l.put(t, math.MaxInt64))
		require.Equal(t, http.StatusForbidden, l.put(t, 41))
		require.Equal(t, http.StatusOK, l.put(t, 40))
		require.Equal(t, http.StatusOK, l.put(t, 0))
	})
}

// TestSlowWriteKeepsItsClaim lets counts pass while a write is running. They include only its pieces.
func TestSlowWriteKeepsItsClaim(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newCounted(t, 0)
		claim, err := l.Claim(t.Context(), Write{Name: "b/slow", Size: 80})
		require.NoError(t, err)
		claim.Add(50)

		time.Sleep(time.Hour)
		l.recount(50, time.Now())
		require.Equal(t, http.StatusForbidden, l.put(t, 21))
		require.Equal(t, http.StatusOK, l.put(t, 20))

		claim.Complete(70) // a form announces more than its file has
		claim.Release()
		require.Equal(t, http.StatusForbidden, l.put(t, 11))
		require.Equal(t, http.StatusOK, l.put(t, 10))
	})
}

// TestOutdatedCount checks that only the count itself can justify a 403 once it is old.
func TestOutdatedCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newCounted(t, 50)
		time.Sleep(2 * MaxCountAge)

		require.Equal(t, http.StatusOK, l.put(t, 40))
		require.Equal(t, http.StatusServiceUnavailable, l.put(t, 50))
		require.Equal(t, http.StatusForbidden, l.put(t, 51))
	})
}

// TestWrongClockOfMaintenance fails if a wrong clock makes an API service forget writes that no count
// includes, or keep those that all include.
func TestWrongClockOfMaintenance(t *testing.T) {
	const took = 3 * time.Second

	now := time.Now()
	last := poll{began: now.Add(-MaxAge)}
	began := now.Add(-MaxAge / 2).Add(-took)

	for _, offset := range []time.Duration{0, -time.Hour, time.Hour} {
		count := Count{Began: began.Add(offset).Round(0), Took: took}
		require.WithinDuration(t, began, count.beganByOurClock(last, now), min(offset.Abs(), MaxAge))
	}
}

// TestRecentWritesAreBounded writes for a long time without a count.
func TestRecentWritesAreBounded(t *testing.T) {
	var writes recentWrites
	start := time.Now()
	for i := range 2 * maxBatches {
		writes.add(1, start.Add(time.Duration(i)*time.Second))
	}
	require.Len(t, writes.batches, maxBatches)

	writes.forgetBefore(start.Add(100 * time.Second))
	require.EqualValues(t, 2*maxBatches-100, writes.total)
}

func newMetadata(t *testing.T) *es.Client {
	network := memnet.New()
	host := network.NewHost()
	t.Cleanup(host.Close)

	listener, err := host.Listen("tcp", network.NewAddress())
	require.NoError(t, err)
	server, err := elastic.Serve(listener, t.TempDir())
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, server.Close()) })

	cfg := es.Config{URL: server.URL(), Index: "metadata", Network: host.Network()}
	metadata, err := es.New(cfg, metrics.New(), slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	t.Cleanup(metadata.Close)
	return metadata
}

// startLedger returns a ledger that runs until the test ends.
func startLedger(t *testing.T, metadata *es.Client) *Ledger {
	l := NewLedger(metadata, slog.New(slog.DiscardHandler))

	background := service.NewGroup(t.Context())
	background.Go(l.Run)
	t.Cleanup(background.Stop)
	return l
}

// TestFirstWriteLoadsLimits fails if a restart of an API service lets a write past a quota. It also
// checks that a damaged document stops no write.
func TestFirstWriteLoadsLimits(t *testing.T) {
	metadata := newMetadata(t)
	document := metadata.Document(DocumentID)

	require.NoError(t, ChangeLimits(t.Context(), metadata, func(limits Limits) error {
		limits["b"] = 100
		return nil
	}))
	require.Equal(t, http.StatusForbidden, startLedger(t, metadata).put(t, 101))

	require.NoError(t, document.Overwrite(t.Context(), map[string]any{"limits": "damaged"}))
	require.Equal(t, http.StatusOK, startLedger(t, metadata).put(t, 101))
}

// TestCountIsReadInTime publishes a count that misses a write, with a clock that is ahead. If the ledger
// read it only for the next write, it would take it for newer than the first one, and forget that.
func TestCountIsReadInTime(t *testing.T) {
	for _, unsigned := range []bool{false, true} {
		bubble.Run(t, func(t *testing.T) {
			metadata := newMetadata(t)
			require.NoError(t, ChangeLimits(t.Context(), metadata, func(limits Limits) error {
				limits["b"] = 100
				return nil
			}))
			publish := func(bytes int64) {
				count := Count{Began: time.Now().Add(30 * time.Second), Bytes: map[string]int64{"b": bytes}}
				require.NoError(t, count.Publish(t.Context(), metadata))
			}
			l := startLedger(t, metadata)

			claim, err := l.Claim(t.Context(), Write{Name: "b/key", Size: 100, Unsigned: unsigned})
			require.NoError(t, err)
			time.Sleep(5 * time.Second)
			_, err = io.ReadAll(claim.Reader(bytes.NewReader(make([]byte, 100))))
			require.NoError(t, err)

			publish(0)
			time.Sleep(5 * time.Second)
			claim.Complete(100)
			claim.Release()
			time.Sleep(5 * time.Second)
			require.Equal(t, http.StatusForbidden, l.put(t, 100), "unsigned: %v", unsigned)

			publish(100)
			time.Sleep(2 * MaxAge)
			require.False(t, l.hasUncountedWrites(), "the ledger does not rest again")
		})
	}
}

// TestHungCountDelaysOnlyOneWrite fails if each write waits for an index that only has the count.
func TestHungCountDelaysOnlyOneWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hang := func(ctx context.Context) error {
			fresh.Wait(ctx, nil, 5*time.Second)
			return es.ErrUnreachable
		}
		l := &Ledger{check: fresh.NewCheck(hang, MaxAge)}
		go l.Run(t.Context())
		l.recount(0, time.Now())
		require.Equal(t, http.StatusOK, l.put(t, 1))

		for range 10 {
			began := time.Now()
			require.Equal(t, http.StatusOK, l.put(t, 1))
			require.Zero(t, time.Since(began))
			time.Sleep(time.Second)
		}
	})
}

// TestUnsignedWritesRace lets two writes arrive that do not fit together. Exactly one must succeed,
// even though the pieces of the other still count.
func TestUnsignedWritesRace(t *testing.T) {
	l := newCounted(t, 0)
	begin := func() (*Claim, io.Reader) {
		claim, err := l.Claim(t.Context(), Write{Name: "b/key", Size: 60, Unsigned: true})
		require.NoError(t, err)
		return claim, claim.Reader(bytes.NewReader(make([]byte, 61)))
	}
	send := func(body io.Reader, size int) error {
		_, err := io.ReadFull(body, make([]byte, size))
		return err
	}
	first, firstBody := begin()
	second, secondBody := begin()

	require.NoError(t, send(firstBody, 40))
	require.NoError(t, send(secondBody, 40))
	second.Add(40)
	require.NoError(t, send(firstBody, 1))
	require.ErrorIs(t, send(secondBody, 1), ErrExceeded)
	second.Release()

	require.NoError(t, send(firstBody, 20), "a byte beyond the length is for the caller to refuse")
	first.Release()
	require.ErrorIs(t, send(secondBody, 1), ErrExceeded, "a body goes on after a gap")
	require.Equal(t, http.StatusOK, l.put(t, 60))
}

// TestOwnPiecesCountOnce stores a piece during a count, which includes it. The write fits exactly,
// and must not be refused halfway. A later piece must still count.
func TestOwnPiecesCountOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newCounted(t, 0)
		claim, err := l.Claim(t.Context(), Write{Name: "b/key", Size: 100, Unsigned: true})
		require.NoError(t, err)
		storePiece := func() {
			time.Sleep(time.Second)
			require.NoError(t, claim.grow(10))
			claim.Add(10)
			time.Sleep(time.Second)
		}

		storePiece()
		began := time.Now()
		storePiece()
		l.recount(20, began)
		storePiece()

		require.Equal(t, http.StatusOK, l.put(t, 1))
		require.ErrorIs(t, claim.grow(1), ErrExceeded)
	})
}
