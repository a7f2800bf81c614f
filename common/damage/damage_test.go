package damage

import (
	"context"
	"io"
	"log/slog"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/requestid"
)

// TestLog checks that damage neither floods the log nor stays out of it.
func TestLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var output strings.Builder
		log := NewLog(slog.New(slog.NewTextHandler(&output, nil)))
		logs := func(ctx context.Context, name, address string) bool {
			output.Reset()
			log.Report(ctx, name, address, io.ErrUnexpectedEOF)
			return output.Len() > 0
		}

		ctx := requestid.With(t.Context(), "first")
		require.True(t, logs(ctx, "a.0", "host1"), "a damaged shard is not logged")
		require.False(t, logs(ctx, "a.0", "host1"), "a request logs a shard twice")
		require.True(t, logs(ctx, "a.1", "host1"), "another shard is not logged")
		require.True(t, logs(ctx, "a.0", "host2"), "another copy is not logged")
		require.True(t, logs(requestid.With(ctx, "second"), "a.0", "host1"), "another request logs nothing")

		canceled, cancel := context.WithCancel(ctx)
		cancel()
		require.False(t, logs(canceled, "a.2", "host1"), "a canceled request blames a shard")

		time.Sleep(repeatAfter)
		require.True(t, logs(ctx, "a.0", "host1"), "a shard is never logged again")

		for i := range maxLogged {
			log.Report(ctx, strconv.Itoa(i), "host1", io.ErrUnexpectedEOF)
		}
		require.LessOrEqual(t, len(log.loggedAt), maxLogged, "memory is not bounded")
	})
}
