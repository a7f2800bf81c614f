package standby

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/chapter12/internal/task"
	"gostore/chapter12/maintenance/startup"
	"gostore/common/peer"
	"gostore/common/service"
)

// index stores one document.
type index struct {
	isDown, isBlocked atomic.Bool

	mu      sync.Mutex
	content []byte
	writes  int
}

func (ix *index) replace(content []byte) {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	ix.content = content
	ix.writes++
}

// program is a maintenance program, and its connection to the index.
type program struct {
	*service.Group
	index  *index
	loaded int // index.writes at the last Load or Save

	isCutOff, isUnready, isActive atomic.Bool
	terms                         atomic.Int64 // how often it has become active
	loads, diskChecks             atomic.Int64

	lacksDisks atomic.Bool // it reaches too few data services
	isSlow     atomic.Bool // one data service times out
}

func (p *program) Load(_ context.Context, v any) error {
	p.loads.Add(1)
	time.Sleep(time.Millisecond)
	defer time.Sleep(time.Millisecond) // so that programs that start together read the same

	p.index.mu.Lock()
	defer p.index.mu.Unlock()

	if p.isCutOff.Load() || p.index.isDown.Load() {
		return es.ErrUnreachable
	}
	p.loaded = p.index.writes
	if p.index.content == nil {
		return nil
	}
	return json.Unmarshal(p.index.content, v)
}

func (p *program) Save(_ context.Context, v any) (err error) {
	p.index.mu.Lock()
	defer p.index.mu.Unlock()

	if p.isCutOff.Load() || p.index.isDown.Load() {
		return es.ErrUnreachable
	}
	if p.index.isBlocked.Load() {
		return errors.New("blocked")
	}
	if p.loaded != p.index.writes {
		return es.ErrConflict
	}
	p.index.writes++
	p.loaded = p.index.writes
	p.index.content, err = json.Marshal(v)
	return err
}

func (p *program) checkReady(context.Context) error {
	if p.isUnready.Load() {
		return errors.New("no broker")
	}
	return nil
}

func (p *program) checkDisks(ctx context.Context) error {
	p.diskChecks.Add(1)
	if p.isSlow.Load() {
		task.Sleep(ctx, peer.StallTimeout)
	}
	if p.lacksDisks.Load() {
		return errors.New("no data service")
	}
	return nil
}

func (p *program) isWorking() bool {
	return !p.isUnready.Load() && !p.lacksDisks.Load() && !p.isSlow.Load()
}

func start(t *testing.T, ix *index, address string) *program {
	p := &program{Group: service.NewGroup(t.Context()), index: ix}
	t.Cleanup(p.Stop)

	log := slog.New(slog.DiscardHandler)
	p.Go(func(ctx context.Context) {
		for ctx.Err() == nil {
			checks := Checks{Servers: p.checkReady, DataServices: p.checkDisks, IsWorking: p.isWorking}
			lease := NewLease(p, address, checks, log)
			if err := startup.NewGate(log).Await(ctx, lease.Take); err != nil {
				return
			}

			p.terms.Add(1)
			p.isActive.Store(true)
			_ = lease.Hold(ctx)
			p.isActive.Store(false)
		}
	})
	return p
}

// withPair runs test with a program "a" that has been active for a minute, and a standby.
func withPair(t *testing.T, test func(t *testing.T, a, b *program)) {
	synctest.Test(t, func(t *testing.T) {
		a := start(t, &index{}, "a")
		time.Sleep(time.Second)
		b := start(t, a.index, "b")
		requireNoTakeover(t, a, b)

		test(t, a, b)
	})
}

func requireNoTakeover(t *testing.T, active, standby *program) {
	t.Helper()
	time.Sleep(time.Minute)
	require.True(t, active.isActive.Load(), "the holder has stopped working")
	require.EqualValues(t, 1, active.terms.Load(), "the holder was interrupted")
	require.Zero(t, standby.terms.Load(), "the standby has worked")
}

func TestOneOfTwoWins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := start(t, &index{}, "a")
		b := start(t, a.index, "b")
		time.Sleep(time.Minute)
		require.EqualValues(t, 1, a.terms.Load()+b.terms.Load())
	})
}

func TestHolderIsCutOff(t *testing.T) {
	withPair(t, func(t *testing.T, a, b *program) {
		a.isCutOff.Store(true)
		time.Sleep(17 * time.Second)
		require.False(t, b.isActive.Load(), "the lease was taken early")
		time.Sleep(7 * time.Second)
		require.True(t, b.isActive.Load(), "the lease was not taken")
		require.True(t, a.isActive.Load(), "the holder has stopped without seeing another one")

		a.isCutOff.Store(false)
		time.Sleep(2 * interval)
		require.False(t, a.isActive.Load())
		require.True(t, b.isActive.Load())
	})
}

func TestHolderCannotWork(t *testing.T) {
	withPair(t, func(t *testing.T, a, b *program) {
		a.isUnready.Store(true)
		time.Sleep(time.Minute)
		require.False(t, a.isActive.Load())
		require.True(t, b.isActive.Load())
	})
}

func TestRestartKeepsLease(t *testing.T) {
	withPair(t, func(t *testing.T, a, b *program) {
		a.Stop()
		a = start(t, a.index, "a")
		time.Sleep(time.Second)
		require.True(t, a.isActive.Load(), "a program waits for its own lease")
		requireNoTakeover(t, a, b)
	})
}

func TestOutageChangesNothing(t *testing.T) {
	withPair(t, func(t *testing.T, a, b *program) {
		a.index.isDown.Store(true)
		a.isCutOff.Store(true)
		requireNoTakeover(t, a, b)

		a.index.isDown.Store(false)
		time.Sleep(5 * interval) // the standby is back first
		a.isCutOff.Store(false)
		requireNoTakeover(t, a, b)
	})
}

func TestLeaseIsLostOrDamaged(t *testing.T) {
	withPair(t, func(t *testing.T, a, b *program) {
		for _, content := range [][]byte{nil, []byte(`{"holder":7}`)} {
			a.isCutOff.Store(true)
			a.index.replace(content)
			time.Sleep(2 * interval) // the standby sees it first
			a.isCutOff.Store(false)
			requireNoTakeover(t, a, b)

			address, err := ActiveAddress(t.Context(), &program{index: a.index})
			require.NoError(t, err)
			require.Equal(t, "a", address)
		}
	})
}

// While writes are blocked, a standby cannot tell whether the holder is alive.
func TestWritesAreBlocked(t *testing.T) {
	withPair(t, func(t *testing.T, a, b *program) {
		a.index.isBlocked.Store(true)
		time.Sleep(5 * time.Minute)
		for _, p := range []*program{a, b} {
			require.True(t, p.isActive.Load())
			require.EqualValues(t, 1, p.terms.Load(), "the work was interrupted")
		}

		a.index.isBlocked.Store(false)
		time.Sleep(3 * interval)
		require.NotEqual(t, a.isActive.Load(), b.isActive.Load(), "exactly one must stay active")
	})
}

// TestHandover checks that the lease goes straight to the standby that reaches the data services,
// even if that one is slower, and that it stays there.
func TestHandover(t *testing.T) {
	for name, fail := range map[string]func(*program){
		"the holder lacks disks": func(a *program) { a.lacksDisks.Store(true) },
		"the holder is dead":     func(a *program) { a.Stop() },
	} {
		t.Run(name, func(t *testing.T) {
			withPair(t, func(t *testing.T, a, b *program) {
				b.lacksDisks.Store(true)
				c := start(t, a.index, "c")
				c.isSlow.Store(true)
				requireNoTakeover(t, a, c)

				fail(a)
				time.Sleep(35 * time.Second)
				require.True(t, c.isActive.Load(), "the lease was not taken")
				require.False(t, a.isActive.Load(), "two programs keep working")

				requireNoTakeover(t, c, b)
				a.lacksDisks.Store(false)
				requireNoTakeover(t, c, b)
			})
		})
	}
}

// If the lease went around, each program would start from scratch before admin gets an answer.
func TestNoProgramReachesDisks(t *testing.T) {
	withPair(t, func(t *testing.T, a, b *program) {
		a.lacksDisks.Store(true)
		a.isSlow.Store(true)
		b.lacksDisks.Store(true)
		time.Sleep(5 * time.Minute)
		requireNoTakeover(t, a, b)

		b.lacksDisks.Store(false)
		time.Sleep(5 * interval) // the standby reaches them first
		a.lacksDisks.Store(false)
		requireNoTakeover(t, a, b)
	})
}

func TestStandbyWithoutDisksReplacesDeadHolder(t *testing.T) {
	withPair(t, func(t *testing.T, a, b *program) {
		b.lacksDisks.Store(true)
		b.isSlow.Store(true)
		a.Stop()
		time.Sleep(time.Minute)
		require.True(t, b.isActive.Load(), "no program answers admin")

		a = start(t, a.index, "a")
		time.Sleep(expiry + 6*interval)
		require.True(t, a.isActive.Load(), "a program that can work stands by")
		require.False(t, b.isActive.Load())
	})
}

// The disks of a new store may be waiting for maintenance to invite them.
func TestStartNeedsNoDisks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &program{index: &index{}}
		p.lacksDisks.Store(true)
		checks := Checks{Servers: p.checkReady, DataServices: p.checkDisks}

		for _, event := range []string{"the first start", "a restart"} {
			lease := NewLease(p, "a", checks, slog.New(slog.DiscardHandler))
			require.NoError(t, lease.Take(t.Context()), event)
		}
	})
}

// Neither the short faults of a holder nor the good moments of a standby may add up.
func TestFlakyNetworkCausesNoHandover(t *testing.T) {
	flap := func(p *program) {
		for range 10 {
			p.lacksDisks.Store(false)
			time.Sleep(expiry / 2)
			p.lacksDisks.Store(true)
			time.Sleep(expiry / 2)
		}
	}

	withPair(t, func(t *testing.T, a, b *program) {
		flap(a)
		b.lacksDisks.Store(true)
		requireNoTakeover(t, a, b)

		flap(b)
		requireNoTakeover(t, a, b)
	})
}

// TestRenewalIsOneWrite fails if the holder or the standby of an idle store keeps asking the data
// services, or if the holder reads the lease before each write.
func TestRenewalIsOneWrite(t *testing.T) {
	withPair(t, func(t *testing.T, a, b *program) {
		requests := func() int64 { return a.loads.Load() + a.diskChecks.Load() + b.diskChecks.Load() }

		before := requests()
		requireNoTakeover(t, a, b)
		require.Equal(t, before, requests())
	})
}
