package leases

import (
	"context"
	"sync"
)

// Writers lets the writers of a name add their versions one after the other. If 40 of them tried
// the next version number concurrently, 39 would fail and try again. Correctness does not depend on
// the queue: each API service has its own, and Elasticsearch still decides who gets a number. The
// zero value is ready for concurrent use.
type Writers struct {
	mu     sync.Mutex
	queues map[string]*queue // only of names that are being written
}

type queue struct {
	lock    chan struct{} // a semaphore with one permit
	writers int           // how many hold the lock or wait for it
}

// Lock waits until earlier writers of name have called unlock. It returns an error if ctx is done
// first.
func (w *Writers) Lock(ctx context.Context, name string) (unlock func(), err error) {
	q := w.join(name)

	select {
	case q.lock <- struct{}{}:
	case <-ctx.Done():
		w.leave(name)
		return nil, context.Cause(ctx)
	}

	unlock = func() {
		<-q.lock
		w.leave(name)
	}
	return unlock, nil
}

// join counts one more writer of name, and returns its queue. The first writer creates the queue.
func (w *Writers) join(name string) *queue {
	w.mu.Lock()
	defer w.mu.Unlock()

	if w.queues == nil {
		w.queues = map[string]*queue{}
	}

	q := w.queues[name]
	if q == nil {
		q = &queue{lock: make(chan struct{}, 1)}
		w.queues[name] = q
	}
	q.writers++
	return q
}

// leave undoes join. The last writer deletes the queue.
func (w *Writers) leave(name string) {
	w.mu.Lock()
	defer w.mu.Unlock()

	q := w.queues[name]
	q.writers--
	if q.writers == 0 {
		delete(w.queues, name)
	}
}
