package maintenance

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/files"
	"gostore/common/httpd"
	"gostore/common/peer"
)

const month = 30 * 24 * time.Hour

// newSteadyRoot returns a new root, and a function that starts its clock as after a crash.
func newSteadyRoot(t *testing.T) (root string, start func() *SteadyClock) {
	root = t.TempDir()
	dir, err := files.Open(root)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, dir.Close()) })

	return root, func() *SteadyClock { return OpenSteadyClock(root, dir, slog.New(slog.DiscardHandler)) }
}

// TestMonthOffIsCaughtUp fails if restarts gain time, or if one each day keeps the store behind.
func TestMonthOffIsCaughtUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, start := newSteadyRoot(t)
		require.Zero(t, start().Lag())

		time.Sleep(month)
		for range 3 {
			require.Equal(t, month, start().Lag())
		}

		for range 7 {
			c := start()
			require.Positive(t, c.Lag())
			time.Sleep(24 * time.Hour)
			c.SaveIfMoved()
		}
		require.Zero(t, start().Lag())
	})
}

// TestDamagedTimeFallsBack fails if a disk without a readable time believes the wall clock.
func TestDamagedTimeFallsBack(t *testing.T) {
	for _, name := range []string{"counter", "store"} {
		synctest.Test(t, func(t *testing.T) {
			root, start := newSteadyRoot(t)
			require.NoError(t, os.WriteFile(filepath.Join(root, "time"), []byte(`{"ti`), 0o600))

			used := time.Now().Add(-month)
			require.NoError(t, os.WriteFile(filepath.Join(root, name), nil, 0o600))
			require.NoError(t, os.Chtimes(filepath.Join(root, name), used, used))

			require.Equal(t, month, start().Lag(), name)
		})
	}
}

// TestConfirmRefusesBadRequests checks that only a complete request ends the lag, and for good.
func TestConfirmRefusesBadRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, start := newSteadyRoot(t)
		start()
		time.Sleep(month)

		confirm := func(store string, seconds any) int {
			request := httptest.NewRequest(http.MethodPatch, fmt.Sprint("/maintenance/clock?confirmed=", seconds), nil)
			request.Header.Set(peer.StoreHeader, store)
			response := httptest.NewRecorder()
			httpd.Handler(start().confirm).ServeHTTP(response, request)
			return response.Code
		}

		require.Equal(t, http.StatusBadRequest, confirm("", time.Now().Unix()))
		require.Equal(t, http.StatusBadRequest, confirm("ours", "today"))
		require.Equal(t, month, start().Lag())

		require.Equal(t, http.StatusOK, confirm("ours", time.Now().Unix()))
		require.Zero(t, start().Lag())
	})
}
