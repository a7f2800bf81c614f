package budget

import (
	"context"
	"sync"

	"golang.org/x/sync/semaphore"
)

// pool is a number of bytes or permits, of which each owner may take a share.
type pool struct {
	total     *semaphore.Weighted
	shareSize int64

	mu     sync.Mutex
	shares map[string]*share // by owner
}

// newPool returns a pool of size bytes, of which each owner may take so many quarters.
func newPool(size, quarters int64) *pool {
	return &pool{total: semaphore.NewWeighted(size), shareSize: size / 4 * quarters, shares: map[string]*share{}}
}

func (p *pool) shareOf(owner string) *share {
	p.mu.Lock()
	defer p.mu.Unlock()

	s, ok := p.shares[owner]
	if !ok {
		s = &share{size: p.shareSize, own: semaphore.NewWeighted(p.shareSize), total: p.total}
		p.shares[owner] = s
	}
	return s
}

// share is what one owner may take from a pool. A request that needs more than the whole share
// takes the whole share, because it could otherwise never run.
type share struct {
	size  int64
	own   *semaphore.Weighted
	total *semaphore.Weighted // of the pool
}

// acquire waits for n bytes, first come first served. The owner's semaphore comes first, so that
// requests beyond a share do not queue in front of other owners. If ctx ends first, acquire returns
// ErrOverShare or ErrExhausted, depending on what it was waiting for.
func (s *share) acquire(ctx context.Context, n int64) error {
	n = min(n, s.size)
	if err := s.own.Acquire(ctx, n); err != nil {
		return ErrOverShare
	}

	if err := s.total.Acquire(ctx, n); err != nil {
		s.own.Release(n)
		return ErrExhausted
	}
	return nil
}

// tryAcquire is like acquire, but returns false instead of waiting.
func (s *share) tryAcquire(n int64) bool {
	n = min(n, s.size)
	if !s.own.TryAcquire(n) {
		return false
	}

	if !s.total.TryAcquire(n) {
		s.own.Release(n)
		return false
	}
	return true
}

func (s *share) release(n int64) {
	n = min(n, s.size)
	s.total.Release(n)
	s.own.Release(n)
}
