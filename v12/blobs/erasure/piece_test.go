package erasure

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/rs"
	"gostore/common/budget"
	"gostore/common/metrics"
)

// TestShardFilesCountAgainstBudget uses the smallest budget, which is enough for one piece.
func TestShardFilesCountAgainstBudget(t *testing.T) {
	var ctx context.Context
	keepContext := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { ctx = r.Context() })
	request := httptest.NewRequestWithContext(t.Context(), http.MethodPut, "/", nil)
	budget.New(64<<20, metrics.New()).Handler(keepContext).ServeHTTP(httptest.NewRecorder(), request)

	client := newTestClient(t)
	blob := rs.NewBlob(MaxWhole, [32]byte{})
	for range 2 {
		_, release, err := client.takeFileMemory(ctx, blob)
		require.NoError(t, err)

		_, _, err = client.takeFileMemory(ctx, blob)
		require.ErrorIs(t, err, errNoMemory)
		release()
	}
}
