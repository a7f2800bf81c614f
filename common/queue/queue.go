// Package queue processes items in the background, one at a time.
package queue

import (
	"context"
	"sync"
	"time"

	"gostore/common/requestid"
)

const (
	// maxAttempts is how often an item is tried. By the last attempt, a dead service is no longer
	// considered alive.
	maxAttempts = 5
	retryPause  = time.Second // between two attempts
)

// Queue is a bounded queue without duplicates. It is safe for concurrent use.
type Queue[T comparable] struct {
	items chan T

	mu      sync.Mutex
	waiting map[T]string // for each item in the queue, the ID of the request that added it
}

// New returns a queue for up to size items.
func New[T comparable](size int) *Queue[T] {
	return &Queue[T]{items: make(chan T, size), waiting: map[T]string{}}
}

// Add adds an item and never blocks. It does nothing if the item is already waiting or the queue is
// full.
func (q *Queue[T]) Add(ctx context.Context, item T) {
	q.mu.Lock()
	defer q.mu.Unlock()

	if _, isWaiting := q.waiting[item]; isWaiting {
		return
	}

	select {
	case q.items <- item:
		q.waiting[item] = requestid.Of(ctx)
	default: // the queue is full
	}
}

// Run calls do with one item at a time, until ctx is done. That also cancels the current call. If
// do returns true, Run tries the item again after a pause, while the others wait. An item can be
// added again as soon as do has started.
func (q *Queue[T]) Run(ctx context.Context, do func(ctx context.Context, item T) (again bool)) {
	for {
		select {
		case <-ctx.Done():
			return
		case item := <-q.items:
			requestID := q.markStarted(item)
			doWithRetries(requestid.With(ctx, requestID), item, do)
		}
	}
}

// markStarted records that item no longer waits, and returns the ID of the request that added it.
func (q *Queue[T]) markStarted(item T) string {
	q.mu.Lock()
	defer q.mu.Unlock()

	requestID := q.waiting[item]
	delete(q.waiting, item)
	return requestID
}

// doWithRetries calls do until it returns false, but at most maxAttempts times.
func doWithRetries[T any](ctx context.Context, item T, do func(ctx context.Context, item T) (again bool)) {
	for range maxAttempts {
		again := do(ctx, item)
		if !again {
			return
		}

		select {
		case <-ctx.Done():
			return
		case <-time.After(retryPause):
		}
	}
}
