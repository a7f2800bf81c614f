package erasure

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/rs"
	"gostore/common/budget"
	"gostore/common/metrics"
)

// TestOldHomeIsNotReplaced lets one data service refuse its shard without reading it. No other one
// may get that shard, even if the refusal itself is lost.
func TestOldHomeIsNotReplaced(t *testing.T) {
	refusals := map[string]http.HandlerFunc{
		"400":   func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadRequest) },
		"reset": func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
	}
	content := random(MaxWhole)

	for name, refuse := range refusals {
		t.Run(name, func(t *testing.T) {
			var accepted atomic.Int64
			to := serveSix(t, func(_ int, w http.ResponseWriter, _ *http.Request) {
				accepted.Add(1)
				_, _ = io.WriteString(w, "1h") // the writer notices if it is missing
			})
			old := httptest.NewServer(refuse)
			defer old.Close()
			to[0] = old.Listener.Addr().String()

			_, _, err := newTestClient(t).WriteWhole(t.Context(), blobOf(content), content, to, orderOf(to[:]))
			require.ErrorIs(t, err, errTooLarge)
			require.EqualValues(t, rs.Shards-1, accepted.Load())
		})
	}
}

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
