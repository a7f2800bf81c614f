package budget

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/common/metrics"
)

const mib = 1 << 20

// newBudget returns a budget of 168 MiB and a reserve of 24 MiB.
func newBudget() *Budget { return New(256*mib, metrics.New()) }

func requestOf(t *testing.T, b *Budget, owner string) context.Context {
	return requestWithBody(t, b, owner, "")
}

// requestWithBody returns the context that b gives to a request.
func requestWithBody(t *testing.T, b *Budget, owner, body string) context.Context {
	var ctx context.Context
	keepContext := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { ctx = r.Context() })
	request := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", strings.NewReader(body))
	b.Handler(keepContext).ServeHTTP(httptest.NewRecorder(), request)

	SetOwner(ctx, owner)
	return ctx
}

// fill takes cost until it is refused, and returns how often it has succeeded.
func fill(ctx context.Context, cost Cost) int {
	for count := 0; ; count++ {
		if _, err := Take(ctx, cost); err != nil {
			return count
		}
	}
}

// TestShares checks that one owner can exhaust no part of the budget, and that larger requests
// leave the reserve of smaller ones alone.
func TestShares(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBudget()
		long := Cost{Bytes: mib}
		short := Cost{Bytes: 2 * mib, Short: true}
		tiny := Cost{Bytes: mib / 4, Short: true}

		require.Equal(t, 126, fill(requestOf(t, b, ""), long))
		require.Equal(t, 42, fill(requestOf(t, b, "ann"), long))
		require.Equal(t, 1, fill(requestOf(t, b, ""), short))
		require.Equal(t, 1, fill(requestOf(t, b, "ann"), short))
		require.Equal(t, 3, fill(requestOf(t, b, ""), tiny))
		require.Equal(t, 3, fill(requestOf(t, b, "ann"), tiny))
		require.EqualValues(t, 6, b.stats.Refused.Get())

		require.Equal(t, 63+1, fill(requestOf(t, newBudget(), ""), short), "short requests may use both parts")
	})
}

// TestWaitingBlocksNoOthers lets a long request wait for its share. Other owners and short requests
// must pass it, and it must run as soon as memory is free.
func TestWaitingBlocksNoOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBudget()
		began := time.Now()
		release, err := Take(requestOf(t, b, "ann"), Cost{Bytes: 1000 * mib})
		require.NoError(t, err, "a request that is larger than the share runs alone")

		go func() {
			_, err := Take(requestOf(t, b, "ann"), Cost{Bytes: 100 * mib})
			assert.NoError(t, err)
		}()
		synctest.Wait()
		require.EqualValues(t, 1, b.stats.Waiting.Get())

		_, err = Take(requestOf(t, b, "ann"), Cost{Bytes: mib, Short: true})
		require.NoError(t, err)
		_, err = Take(requestOf(t, b, "bob"), Cost{Bytes: mib})
		require.NoError(t, err)

		release()
		synctest.Wait()
		require.EqualValues(t, 102*mib, b.used.Load())
		require.Zero(t, time.Since(began))
	})
}

// TestRefusalLeaksNothing refuses a request that fits into its share, but not into the budget, and
// one that does not fit into its share.
func TestRefusalLeaksNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBudget()
		release, err := Take(requestOf(t, b, "ann"), Cost{Bytes: 100 * mib})
		require.NoError(t, err)

		began := time.Now()
		_, err = Take(requestOf(t, b, "bob"), Cost{Bytes: 100 * mib})
		require.ErrorIs(t, err, ErrExhausted)
		require.NotErrorIs(t, err, ErrOverShare)
		require.Equal(t, maxWait, time.Since(began))

		_, err = Take(requestOf(t, b, "ann"), Cost{Bytes: 100 * mib})
		require.ErrorIs(t, err, ErrOverShare)
		require.ErrorIs(t, err, ErrExhausted)

		release()
		require.Equal(t, 126, fill(requestOf(t, b, "bob"), Cost{Bytes: mib}))
	})
}
