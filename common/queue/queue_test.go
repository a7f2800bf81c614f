package queue

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/requestid"
)

// TestOnce checks that Add drops a duplicate, and an item that does not fit.
func TestOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		queue := New[string](2)
		for _, item := range []string{"a", "a", "b", "c"} {
			queue.Add(requestid.With(t.Context(), "of-"+item), item)
		}

		var done, requestIDs []string
		go queue.Run(t.Context(), func(ctx context.Context, item string) (again bool) {
			done = append(done, item)
			requestIDs = append(requestIDs, requestid.Of(ctx))
			return false
		})
		synctest.Wait()
		require.Equal(t, []string{"a", "b"}, done)
		require.Equal(t, []string{"of-a", "of-b"}, requestIDs)

		// An item that no longer waits is not a duplicate.
		queue.Add(t.Context(), "a")
		synctest.Wait()
		require.Equal(t, []string{"a", "b", "a"}, done)
	})
}

// TestAgain checks that Run retries an item until it succeeds, but not forever.
func TestAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		queue := New[string](2)
		queue.Add(t.Context(), "fails twice")
		queue.Add(t.Context(), "always fails")

		attempts := map[string]int{}
		go queue.Run(t.Context(), func(_ context.Context, item string) (again bool) {
			attempts[item]++
			return item == "always fails" || attempts[item] < 3
		})

		time.Sleep(time.Minute)
		synctest.Wait()
		require.Equal(t, map[string]int{"fails twice": 3, "always fails": maxAttempts}, attempts)
	})
}
