// Package bubble runs a test in simulated time, with testing/synctest. It adds what a whole store
// needs there: a clock that begins at the present, and a clear failure instead of a hang.
package bubble

import (
	"fmt"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

const (
	// patience is how long simulated time may stand still, in real time.
	patience = time.Minute
	// tickInterval is the smallest step of simulated time that counts as progress.
	tickInterval = 10 * time.Millisecond
	// afterTest is how much simulated time goroutines get to end after the test.
	afterTest = 10 * time.Minute
)

// Run calls test in a new bubble. It fails t, with the stacks of the bubble's goroutines, if
// simulated time stands still for a real minute or if a goroutine outlives the test. Those
// goroutines then stay until the process ends.
//
// Time stands still while any goroutine runs, or waits for a sync.Mutex, a real socket or a process.
func Run(t *testing.T, test func(t *testing.T)) {
	t.Helper()
	if err := start(t, test).watch(patience); err != nil {
		t.Fatal(err)
	}
}

// bubble is what the watchdog outside knows about a bubble.
type bubble struct {
	id    atomic.Value // a string that the stacks of its goroutines contain
	ticks atomic.Int64
	ended chan any // gets the value of a panic, or nil
}

// start calls test in a new bubble. It does not wait for its end.
func start(t *testing.T, test func(t *testing.T)) *bubble {
	b := &bubble{ended: make(chan any, 1)}
	now := time.Now()

	go func() {
		defer func() { b.ended <- recover() }() // synctest.Test panics if goroutines are left

		synctest.Test(t, func(t *testing.T) {
			b.id.Store(ownID())
			time.Sleep(time.Until(now)) // the clock begins in 2000, but files get real times

			t.Cleanup(func() { time.Sleep(afterTest) }) // time ends with this goroutine
			b.startTicking(t)
			test(t)
		})
	}()
	return b
}

// startTicking counts the steps of simulated time until the end of the test.
func (b *bubble) startTicking(t *testing.T) {
	stop := make(chan struct{})
	t.Cleanup(func() { close(stop) })

	go func() {
		ticks := time.Tick(tickInterval)
		for {
			select {
			case <-ticks:
				b.ticks.Add(1)
			case <-stop:
				return
			}
		}
	}()
}

// watch waits for the end of the bubble. It returns an error if that has panicked or stands still.
func (b *bubble) watch(patience time.Duration) error {
	lastTicks := b.ticks.Load()
	lastProgress := time.Now()

	for time.Since(lastProgress) < patience {
		select {
		case reason := <-b.ended:
			if reason != nil {
				return fmt.Errorf("%v\n\n%s", reason, b.stacks())
			}
			return nil
		case <-time.After(patience / 10):
		}

		if ticks := b.ticks.Load(); ticks != lastTicks {
			lastTicks = ticks
			lastProgress = time.Now()
		}
	}
	return fmt.Errorf("simulated time has stood still for %v; the first goroutines keep it from advancing:\n\n%s",
		patience, b.stacks())
}

// ownID returns the words that name the caller's bubble in a stack trace.
func ownID() string {
	header := make([]byte, 200)
	n := runtime.Stack(header, false)
	return regexp.MustCompile(`synctest bubble \d+.`).FindString(string(header[:n]))
}

// stacks returns the stacks of the bubble's goroutines. Those that keep time from advancing come first.
func (b *bubble) stacks() string {
	const maxBytes = 64 << 20
	all := make([]byte, maxBytes)
	n := runtime.Stack(all, true)
	id, _ := b.id.Load().(string)

	var busy, waiting []string
	for stack := range strings.SplitSeq(string(all[:n]), "\n\n") {
		header, _, _ := strings.Cut(stack, "\n")
		switch {
		case !strings.Contains(header, id):
			// It belongs to another test.
		case strings.Contains(header, "(durable)"):
			waiting = append(waiting, stack)
		default:
			busy = append(busy, stack)
		}
	}
	return strings.Join(slices.Concat(busy, waiting), "\n\n")
}
