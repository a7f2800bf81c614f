package main

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
)

// savedOrder is the document of an order.
type savedOrder struct {
	mu    sync.Mutex
	order order
	err   error
}

func (d *savedOrder) Load(_ context.Context, v any) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	*v.(*order) = d.order
	return d.err
}

func (d *savedOrder) Save(_ context.Context, v any) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.order = v.(order)
	return nil
}

func startControl(ctx context.Context, t *testing.T, pause *savedOrder) *control {
	c := &control{orders{document: pause}, orders{document: &savedOrder{}}, slog.New(slog.DiscardHandler)}
	require.NoError(t, c.poll(ctx))
	go c.run(ctx)
	return c
}

// TestPauseKeepsItsLength checks that restarts, a second program and a failure of Elasticsearch neither shorten a pause
// nor make it last forever.
func TestPauseKeepsItsLength(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pause := &savedOrder{order: order{ID: "a", Left: time.Minute}}
		for range 4 {
			ctx, stop := context.WithCancel(t.Context())
			startControl(ctx, t, pause)
			startControl(ctx, t, pause)
			time.Sleep(10 * time.Second)
			synctest.Wait()
			stop()
		}
		c := startControl(t.Context(), t, pause)
		pause.mu.Lock()
		pause.err = es.ErrUnreachable
		pause.mu.Unlock()
		time.Sleep(19 * time.Second)
		require.ErrorIs(t, c.check(), errPaused)
		time.Sleep(time.Second)
		require.NoError(t, c.check())
	})
}

// TestPauseInterruptsWork checks that a pause does not wait for the end of a scan, which may take days.
func TestPauseInterruptsWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var pause savedOrder
		var isWorking atomic.Bool
		go startControl(t.Context(), t, &pause).pausable(func(ctx context.Context) {
			isWorking.Store(true)
			<-ctx.Done()
			isWorking.Store(false)
		})(t.Context())
		for _, o := range []order{{}, {ID: "pause", Left: time.Hour}, {ID: "resume"}} {
			require.NoError(t, pause.Save(t.Context(), o))
			time.Sleep(1200 * time.Millisecond)
			require.Equal(t, o.Left == 0, isWorking.Load(), o.ID)
		}
	})
}
