// Package cache remembers values of different sizes, up to a limit in bytes.
package cache

import (
	"math"
	"sync"

	"github.com/hashicorp/golang-lru/v2/simplelru"
)

// overhead is what an entry takes in the map and the list, in bytes, with a short key.
const overhead = 256

// Cache drops the least recently used values when it is full. It is safe for concurrent use. All
// callers get the same value, so they must not change it.
type Cache[K comparable, V any] struct {
	limit int64 // bytes

	mu      sync.Mutex
	entries *simplelru.LRU[K, entry[V]]
	used    int64 // bytes
}

type entry[V any] struct {
	value V
	size  int64
}

// New returns a cache that takes at most limit bytes.
func New[K comparable, V any](limit int64) *Cache[K, V] {
	c := &Cache[K, V]{limit: limit}
	onRemoval := func(_ K, removed entry[V]) { c.used -= removed.size }

	c.entries, _ = simplelru.NewLRU(math.MaxInt, onRemoval) // fails only for a count below 1
	return c
}

// Get returns the value of key, and whether there is one.
func (c *Cache[K, V]) Get(key K) (V, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()

	found, ok := c.entries.Get(key)
	return found.value, ok
}

// Add remembers a value that takes size bytes, unless it is too large for the cache.
func (c *Cache[K, V]) Add(key K, value V, size int64) {
	c.mu.Lock()
	defer c.mu.Unlock()

	c.entries.Remove(key) // so that its size no longer counts

	size += overhead
	if size > c.limit {
		return
	}
	for c.used+size > c.limit {
		c.entries.RemoveOldest()
	}

	c.entries.Add(key, entry[V]{value: value, size: size})
	c.used += size
}

// Remove forgets the value of key, if there is one.
func (c *Cache[K, V]) Remove(key K) {
	c.mu.Lock()
	defer c.mu.Unlock()

	c.entries.Remove(key)
}
