// Package task has the two ways in which maintenance waits: for some time, and for the responses
// to concurrent requests.
package task

import (
	"context"
	"sync"
	"time"
)

// Sleep returns after d, or when ctx is done.
func Sleep(ctx context.Context, d time.Duration) {
	if d <= 0 {
		return // in tests, timers that are already due can crash the race detector: go.dev/issue/78156
	}

	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

// FanOut calls ask concurrently for all keys, and waits. It returns the responses by key, and
// leaves out the keys for which ask has failed.
func FanOut[K comparable, V any](keys []K, ask func(K) (V, error)) map[K]V {
	var mu sync.Mutex
	responses := map[K]V{}

	var requests sync.WaitGroup
	for _, key := range keys {
		requests.Go(func() {
			response, err := ask(key)
			if err != nil {
				return
			}

			mu.Lock()
			defer mu.Unlock()
			responses[key] = response
		})
	}
	requests.Wait()

	return responses
}
