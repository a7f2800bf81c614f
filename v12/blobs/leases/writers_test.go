package leases

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
)

// TestWriters checks that a writer waits only for its own name and only until its deadline, and that no queue is left.
func TestWriters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var w Writers
		write := func(name string, takes time.Duration) error {
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
			defer cancel()
			unlock, err := w.Lock(ctx, name)
			if err == nil {
				time.AfterFunc(takes, unlock)
			}
			return err
		}
		start := time.Now()
		require.NoError(t, write("x", 3*time.Second))
		require.NoError(t, write("y", time.Second))
		require.ErrorIs(t, write("x", 0), context.DeadlineExceeded)
		require.NoError(t, write("x", 0))
		require.Equal(t, 3*time.Second, time.Since(start))
		synctest.Wait()
		require.Empty(t, w.queues)
	})
}

// TestAddGivesUpInTheQueue checks that a version is not acknowledged if its writer never leaves the queue.
func TestAddGivesUpInTheQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := New(nil, nil, nil, nil)
		unlock, err := c.Writers.Lock(t.Context(), "name")
		require.NoError(t, err)
		defer unlock()
		_, err = c.Add(t.Context(), es.Metadata{Name: "name"}, nil)
		requireUnavailable(t, err)
	})
}
