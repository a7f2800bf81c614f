package budget

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"gostore/common/metrics"
)

// TestSpool checks that the disk space is bounded, and that one owner cannot take all of it.
func TestSpool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(1<<30, metrics.New()).WithSpool(100)
		take := func(owner string, size int64) error {
			ctx := context.WithValue(t.Context(), clientKey{}, &client{budget: b, owner: owner})
			_, err := TakeSpool(ctx, size)
			return err
		}

		require.NoError(t, take("ann", 75))
		require.ErrorIs(t, take("ann", 1), ErrExhausted)
		require.NoError(t, take("bob", 25))
		require.ErrorIs(t, take("", 1), ErrExhausted)
	})
}
