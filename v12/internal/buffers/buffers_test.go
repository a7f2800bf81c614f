package buffers

import (
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPool(t *testing.T) {
	p := New(1 << 20)
	for _, n := range []int{0, 1, 1 << 17, 1 << 20, 1<<20 + 1} {
		b := p.Get(n)
		require.Len(t, b, n)
		p.Put(b)
	}
	require.Less(t, cap(p.Get(100)), 1<<20, "a small request does not get a large buffer")
}

// TestReuse fails without the pool. (The race detector makes pools forget at random.)
func TestReuse(t *testing.T) {
	p := New(1 << 20)
	const rounds = 200
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for range rounds {
		p.Put(p.Get(1 << 20))
	}
	runtime.ReadMemStats(&after)
	require.Less(t, (after.TotalAlloc-before.TotalAlloc)/rounds, uint64(1<<19))
}
