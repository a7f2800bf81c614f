package suite

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// RequireAsFast checks that requests took about as long as normal ones in the same test: nine in ten at most four times
// as long, plus a little for the scheduler. A request that waits for one of the store's timeouts takes half a second or
// more. The test must run Alone, or the two measurements cannot be compared.
func RequireAsFast(t *testing.T, what string, took, normal []time.Duration) {
	t.Helper()
	const jitter = 100 * time.Millisecond
	t.Logf("%s: nine in ten within %v, normally %v", what, nineInTen(took), nineInTen(normal))
	require.Less(t, nineInTen(took), 4*nineInTen(normal)+jitter, "%s: %v", what, took)
}

// nineInTen returns the time within which at least nine in ten requests ended.
func nineInTen(took []time.Duration) time.Duration {
	return slices.Sorted(slices.Values(took))[len(took)-1-len(took)/10]
}

// TimeRequests returns how long 40 requests of each kind took. None may fail.
func (s *Store) TimeRequests(t *testing.T, stored []byte) map[string][]time.Duration {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute) // with a timeout in each, they would take ten
	defer cancel()
	took := map[string][]time.Duration{}
	measure := func(what string, do func() error) {
		took[what] = append(took[what], timeOf(func() { require.NoError(t, do(), "%s, after %v", what, took) }))
	}
	for range 40 {
		name, body := NewName(), NewBody(100_000)
		measure("PUT", func() error { return s.TryPut(ctx, s.API[0], name, body) })
		measure("GET", func() error { return s.TryGet(ctx, s.API[0], name, body) })
		measure("PUT of stored content", func() error { return s.TryPut(ctx, s.API[0], NewName(), stored) })
	}
	return took
}

func timeOf(do func()) time.Duration {
	start := time.Now()
	do()
	return time.Since(start)
}
