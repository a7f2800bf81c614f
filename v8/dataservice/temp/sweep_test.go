package temp

import (
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// TestSweepDropsUnusedUpload checks that the lifetime of an upload counts from its last use.
func TestSweepDropsUnusedUpload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		upload := beginUpload(t, 3)
		go upload.uploads.Sweep(t.Context(), slog.New(slog.DiscardHandler))

		for range 2 {
			synctest.Sleep(lifetime - time.Second)
			status := upload.patch(strings.NewReader("x"))
			require.Equal(t, http.StatusOK, status, "an upload is dropped before the end of its lifetime")
		}

		synctest.Sleep(lifetime + sweepInterval)
		upload.requireEnded(t, false, "its lifetime")
	})
}
