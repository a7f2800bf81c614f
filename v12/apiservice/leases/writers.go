package leases

import (
	"context"
	"sync"
)

// Writers makes the writers of a name queue. If 40 of them tried the next version number together, 39 would fail and
// try again. Correctness does not depend on the queue: each API service has its own, and Elasticsearch still decides
// who gets a number. The zero value is ready for concurrent use.
type Writers struct {
	mu     sync.Mutex
	queues map[string]*queue // only of names that are being written
}

type queue struct {
	lock    chan struct{} // a semaphore
	writers int           // that hold the lock or wait for it
}

// Lock waits until earlier writers of name have called unlock. It returns an error if ctx is done first.
func (w *Writers) Lock(ctx context.Context, name string) (unlock func(), err error) {
	q := w.join(name)
	select {
	case q.lock <- struct{}{}:
		return func() { <-q.lock; w.leave(name) }, nil
	case <-ctx.Done():
		w.leave(name)
		return nil, context.Cause(ctx)
	}
}

func (w *Writers) join(name string) *queue {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.queues == nil {
		w.queues = map[string]*queue{}
	}
	if w.queues[name] == nil {
		w.queues[name] = &queue{lock: make(chan struct{}, 1)}
	}
	w.queues[name].writers++
	return w.queues[name]
}

func (w *Writers) leave(name string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.queues[name].writers--
	if w.queues[name].writers == 0 {
		delete(w.queues, name)
	}
}
