// Package buffers reuses memory. Each small object briefly needs several megabytes. Without reuse, the garbage
// collector would run after every few objects, and the kernel would clear the same pages again and again.
package buffers

import "sync"

// Pool holds buffers of one size. It is safe for concurrent use.
type Pool struct {
	size int
	pool sync.Pool // of *[]byte
}

// New returns a pool of buffers of size bytes.
func New(size int) *Pool { return &Pool{size: size} }

// Get returns a buffer of n bytes with arbitrary content. If n is larger than the pool's buffers, or much smaller, the
// buffer does not come from the pool.
func (p *Pool) Get(n int) []byte {
	if n < p.size/8 || n > p.size {
		return make([]byte, n)
	}
	if b, ok := p.pool.Get().(*[]byte); ok {
		return (*b)[:n]
	}
	return make([]byte, n, p.size)
}

// Put returns a buffer from Get to the pool. The caller must not use it afterwards.
func (p *Pool) Put(b []byte) {
	if cap(b) == p.size {
		p.pool.Put(&b)
	}
}
