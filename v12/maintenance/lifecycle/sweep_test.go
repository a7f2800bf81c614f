package lifecycle

import (
	"log/slog"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/buckets"
	"gostore/chapter12/es"
	"gostore/common/metrics"
	"gostore/tools/stack/elastic"
)

// TestNewPartKeepsUpload lets a part arrive just before the sweeper looks at the clock. However long the sweeper has
// paused, it must not compare that time with an older list of parts, and end an upload that is in use.
func TestNewPartKeepsUpload(t *testing.T) {
	server, err := elastic.Listen("127.0.0.1:0", t.TempDir())
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, server.Close()) })
	log := slog.New(slog.DiscardHandler)
	metadata, err := es.New(es.Config{URL: server.URL(), Index: "metadata"}, metrics.New(), log)
	require.NoError(t, err)
	t.Cleanup(metadata.Close)
	add := func(name string, at time.Time) {
		headers := map[string]string{"Last-Modified": at.UTC().Format(http.TimeFormat)}
		_, err := metadata.Add(t.Context(), es.Metadata{Name: name, Hash: "any", Headers: headers})
		require.NoError(t, err)
	}

	const day = 24 * time.Hour
	upload, later := buckets.UploadsPrefix+"photos/film"+buckets.IDSeparator+"id", time.Now().Add(2*day)
	add(upload, time.Now())
	now := sync.OnceValue(func() time.Time {
		add(buckets.PartName("id", 1), later)
		return later
	})
	require.NoError(t, NewSweeper(metadata, now, day, day, log).endUploads(t.Context(), nil))
	m, _, err := metadata.Newest(t.Context(), upload)
	require.NoError(t, err)
	require.EqualValues(t, 1, m.Version, "the sweeper ends an upload that has just received a part")
}
