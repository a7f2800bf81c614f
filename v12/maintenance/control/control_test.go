package control

import (
	"context"
	"errors"
	"log/slog"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/chapter12/internal/task"
	"gostore/common/embedded/elastic"
	"gostore/common/metrics"
)

// savedCommand is the document of a command.
type savedCommand struct {
	mu      sync.Mutex
	command command
	err     error
	loads   int
}

func (d *savedCommand) Load(_ context.Context, v any) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.loads++
	*v.(*command) = d.command
	return d.err
}

func (d *savedCommand) Save(_ context.Context, v any) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.command = v.(command)
	return nil
}

// alwaysWritten makes every poll read the documents.
func alwaysWritten(context.Context) (bool, error) { return true, nil }

// startControl returns commands that are polled every second.
func startControl(ctx context.Context, t *testing.T, pause *savedCommand) *Commands {
	c := New(pause, &savedCommand{}, alwaysWritten, slog.New(slog.DiscardHandler))
	require.NoError(t, c.Poll(ctx))
	go c.Run(ctx)
	go func() {
		for ctx.Err() == nil {
			task.Sleep(ctx, time.Second)
			c.PollSoon()
		}
	}()
	return c
}

// TestPauseKeepsItsLength checks that restarts, a second program and a failure of Elasticsearch neither shorten a pause
// nor make it last forever.
func TestPauseKeepsItsLength(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pause := &savedCommand{command: command{ID: "a", Left: time.Minute}}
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
		require.True(t, c.isPaused())
		time.Sleep(time.Second)
		require.False(t, c.isPaused())
	})
}

// TestPauseInterruptsWork checks that a pause does not wait for the end of a scan, which may take days.
func TestPauseInterruptsWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var pause savedCommand
		var isWorking atomic.Bool
		go startControl(t.Context(), t, &pause).Pausable(func(ctx context.Context) {
			isWorking.Store(true)
			<-ctx.Done()
			isWorking.Store(false)
		})(t.Context())
		for _, o := range []command{{}, {ID: "pause", Left: time.Hour}, {ID: "resume"}} {
			require.NoError(t, pause.Save(t.Context(), o))
			time.Sleep(1200 * time.Millisecond)
			require.Equal(t, o.Left == 0, isWorking.Load(), o.ID)
		}
	})
}

// TestPollReadsBothDocuments checks that an unreadable pause does not hide the command to scan.
func TestPollReadsBothDocuments(t *testing.T) {
	pause := &savedCommand{err: es.ErrUnreachable}
	scan := &savedCommand{command: command{ID: "scan"}}
	c := New(pause, scan, alwaysWritten, slog.New(slog.DiscardHandler))

	require.ErrorIs(t, c.Poll(t.Context()), es.ErrUnreachable)
	require.Equal(t, "scan", c.ScanID())
}

// TestFailedStepStopsNoOther checks that -once still repairs if the collector has failed.
func TestFailedStepStopsNoOther(t *testing.T) {
	c := New(&savedCommand{}, &savedCommand{}, alwaysWritten, slog.New(slog.DiscardHandler))
	first := func(context.Context) error { return errors.New("first") }
	second := func(context.Context) error { return errors.New("second") }

	require.EqualError(t, c.RunSteps(t.Context(), first, second), "first\nsecond")
}

// TestCheapPoll fails if an idle store reads both documents at each poll, or if it skips them
// although there may be a command, or time to count down.
func TestCheapPoll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var isWritten bool
		var pollErr error
		anyWritten := func(context.Context) (bool, error) { return isWritten, pollErr }

		pause := &savedCommand{}
		c := New(pause, &savedCommand{}, anyWritten, slog.New(slog.DiscardHandler))
		reads := func() bool {
			before := pause.loads
			_ = c.pollIfNeeded(t.Context()) // one case is about a failed poll
			return pause.loads > before
		}
		require.True(t, reads(), "at the start")
		require.False(t, reads(), "nothing is new")

		pollErr = es.ErrUnreachable
		pause.err = es.ErrUnreachable
		require.True(t, reads(), "the cheap poll has failed")

		pollErr = nil
		pause.err = nil
		require.True(t, reads(), "the last read has failed")

		isWritten = true
		pause.command = command{ID: "pause", Left: time.Minute}
		require.True(t, reads(), "there is a command")

		isWritten = false
		for range 3 {
			time.Sleep(20 * time.Second)
			require.True(t, reads(), "the time left must be saved")
		}
		require.Equal(t, command{ID: "pause", Seen: true}, pause.command)

		reads() // finds that the pause has ended
		require.False(t, reads(), "after the pause")
	})
}

// TestAnyWritten fails if the cheap poll overlooks a command, or takes a missing document or our own
// write for one.
func TestAnyWritten(t *testing.T) {
	server, err := elastic.Listen("127.0.0.1:0", t.TempDir())
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, server.Close()) })

	log := slog.New(slog.DiscardHandler)
	metadata, err := es.New(es.Config{URL: server.URL(), Index: "metadata"}, metrics.New(), log)
	require.NoError(t, err)
	t.Cleanup(metadata.Close)

	pause, scan := metadata.MaintenanceDocument("pause"), metadata.MaintenanceDocument("scan")
	c := New(pause, scan, nil, log)
	isWritten := func() bool {
		written, err := metadata.AnyWritten(t.Context(), pause, scan)
		require.NoError(t, err)
		return written
	}

	for i, id := range []string{"pause", "scan", "pause"} {
		given := command{ID: strconv.Itoa(i)}
		require.NoError(t, metadata.MaintenanceDocument(id).Overwrite(t.Context(), given))
		require.True(t, isWritten(), id)

		require.NoError(t, c.Poll(t.Context()))
		require.False(t, isWritten(), id)
	}
}
