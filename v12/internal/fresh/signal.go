package fresh

import (
	"context"
	"sync"
	"time"
)

// Signal tells any number of goroutines that something in memory has changed, so that they need not
// poll it. The zero value is ready for use. It is safe for concurrent use.
type Signal struct {
	mu   sync.Mutex
	next chan struct{} // nil while no goroutine waits
}

// Next returns a channel that the next Notify closes. Call it before you look at the state, or you
// may miss a change.
func (s *Signal) Next() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.next == nil {
		s.next = make(chan struct{})
	}
	return s.next
}

// Notify announces a change.
func (s *Signal) Notify() {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.next != nil {
		close(s.next)
		s.next = nil
	}
}

// Wait returns when changed is ready, after limit, or when ctx is done. changed may be nil.
func Wait(ctx context.Context, changed <-chan struct{}, limit time.Duration) {
	if limit <= 0 {
		return // in tests, timers that are already due can crash the race detector: go.dev/issue/78156
	}

	select {
	case <-ctx.Done():
	case <-changed:
	case <-time.After(limit):
	}
}
