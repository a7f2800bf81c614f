// Package buffers reuses memory. Each small object briefly needs several megabytes. Without reuse,
// the garbage collector would run after every few objects, and the kernel would clear the same
// pages again and again.
package buffers

import "sync"

// Pool holds buffers of one size. It is safe for concurrent use.
type Pool struct {
	size   int
	unused sync.Pool // of *[]byte
}

// New returns a pool of buffers of size bytes.
func New(size int) *Pool { return &Pool{size: size} }

// Get returns a buffer of n bytes with arbitrary content. If n is larger than the pool's buffers,
// or less than an eighth of their size, the buffer does not come from the pool.
func (p *Pool) Get(n int) []byte {
	minPooled := p.size / 8 // less would waste most of a buffer
	if n < minPooled || n > p.size {
		return make([]byte, n)
	}

	buffer, ok := p.unused.Get().(*[]byte)
	if !ok {
		return make([]byte, n, p.size) // the full capacity, so that Put can keep it
	}
	return (*buffer)[:n]
}

// Put returns a buffer from Get to the pool, if it has the pool's size. The caller must not use it
// afterwards.
func (p *Pool) Put(buffer []byte) {
	if cap(buffer) == p.size {
		p.unused.Put(&buffer)
	}
}
