package accounts

import (
	"context"
	"log/slog"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/common/httpd"
)

type loadFunc = func(context.Context) ([]Account, error)

// respond returns a load function that takes some time, and finds the account alice.
func respond(after time.Duration, err error) loadFunc {
	return func(context.Context) ([]Account, error) {
		time.Sleep(after)
		return []Account{{Key: "alice", Secret: "secret"}}, err
	}
}

// startDirectory returns a directory that runs until the test ends.
func startDirectory(t *testing.T, cfg Config, load loadFunc) *Directory {
	d := NewDirectory(cfg, load, slog.New(slog.DiscardHandler))
	go d.Run(t.Context())
	return d
}

// requireOnlyRoot requires a 503 for all requests that depend on the copy.
func requireOnlyRoot(t *testing.T, d *Directory) {
	t.Helper()

	for _, key := range []string{"alice", "unknown"} {
		_, err := d.Find(key)
		require.Error(t, err, key)
		require.Equal(t, http.StatusServiceUnavailable, httpd.AsError(err).Status)
	}
	for _, account := range []Account{d.cfg.Root, {}} {
		current, err := d.Current(account)
		require.NoError(t, err)
		require.Equal(t, account, current)
	}
}

// TestCopyExpires checks that a copy counts for five seconds from when it was asked for.
func TestCopyExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		root := Account{Key: "root", Secret: "secret", Admin: []string{All}}

		var load atomic.Value // Run retries while the test replaces it
		load.Store(respond(0, es.ErrUnreachable))
		d := startDirectory(t, Config{Root: root}, func(ctx context.Context) ([]Account, error) {
			return load.Load().(loadFunc)(ctx)
		})
		requireOnlyRoot(t, d)

		load.Store(respond(3*time.Second, nil))
		require.NoError(t, d.Ready(t.Context()))

		load.Store(respond(2*time.Second, es.ErrUnreachable))
		d.Refresh(t.Context())
		require.NoError(t, d.Err())

		time.Sleep(time.Millisecond)
		requireOnlyRoot(t, d)
		require.ErrorContains(t, d.Err(), "cannot be reached")

		load.Store(respond(0, nil))
		time.Sleep(time.Second)
		synctest.Wait()
		require.NoError(t, d.Err())
	})
}

// TestLateResponse checks that a slow read does not bring back accounts that have changed since.
func TestLateResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := startDirectory(t, Config{}, respond(time.Second, nil))
		require.NoError(t, d.Ready(t.Context()))
		d.check.Soon()
		time.Sleep(time.Millisecond)
		synctest.Wait()

		d.load = respond(0, ErrUnreadable)
		require.ErrorIs(t, d.check.Await(t.Context(), 0), ErrUnreadable)
		requireOnlyRoot(t, d)

		time.Sleep(time.Second)
		requireOnlyRoot(t, d)
	})
}

// TestRootHidesAccount checks that the secret of a stored account never gets the rights of root.
func TestRootHidesAccount(t *testing.T) {
	root := Account{Key: "alice", Secret: "another", Admin: []string{All}}
	d := startDirectory(t, Config{Root: root}, respond(0, nil))
	require.NoError(t, d.Ready(t.Context()))

	current, err := d.Current(Account{Key: "alice", Secret: "secret"})
	require.NoError(t, err)
	require.False(t, current.MayRead("photos"))
	require.Contains(t, d.problem(), "S3_ROOT_KEY hides the account alice")
}

// TestSlowReadsDelayNoBody fails if each read of a body waits for a slow Elasticsearch.
func TestSlowReadsDelayNoBody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const takes = 1100 * time.Millisecond
		d := startDirectory(t, Config{}, respond(takes, nil))
		alice, err := d.Find("alice")
		require.NoError(t, err)

		began := time.Now()
		for range 100 {
			_, err := d.Current(alice)
			require.NoError(t, err)
		}
		require.Zero(t, time.Since(began))

		time.Sleep(takes) // until the last read has ended
	})
}
