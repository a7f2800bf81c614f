package lifecycle

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/chapter12/tenants/buckets"
	"gostore/common/embedded/elastic"
	"gostore/common/metrics"
	"gostore/tools/gate"
)

// TestNewPartKeepsUpload lets a part arrive just before the sweeper looks at the clock. However
// long the sweeper has paused, it must not compare that time with an older list of parts, and end
// an upload that is in use.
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

// TestSweepGoesOnAfterFailure checks that a step that fails keeps no later one from running. Each
// step begins with a refresh, so the test refuses and counts these.
func TestSweepGoesOnAfterFailure(t *testing.T) {
	server, err := elastic.Listen("127.0.0.1:0", t.TempDir())
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, server.Close()) })
	serverURL, err := url.Parse(server.URL())
	require.NoError(t, err)

	var refreshes atomic.Int32
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/_refresh") {
			refreshes.Add(1)
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		gate.NewProxy(serverURL).ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)

	log := slog.New(slog.DiscardHandler)
	metadata, err := es.New(es.Config{URL: proxy.URL, Index: "metadata"}, metrics.New(), log)
	require.NoError(t, err)
	t.Cleanup(metadata.Close)

	sw := NewSweeper(metadata, time.Now, time.Hour, time.Hour, log)
	lifecycle := buckets.Lifecycle{Rules: buckets.Rules{{ID: "any"}}}
	for _, name := range []string{"photos", "films"} {
		bucket := buckets.Bucket{Created: time.Now()}
		err := sw.store.Change(t.Context(), func(all map[string]buckets.Bucket) error {
			all[name] = bucket
			return nil
		})
		require.NoError(t, err)
		require.NoError(t, sw.store.LifecycleOf(name, bucket).Save(t.Context(), lifecycle))
	}

	require.Error(t, sw.Sweep(t.Context()))
	require.EqualValues(t, 4, refreshes.Load(), "Sweep must try both buckets, the uploads and the hidden versions")
}

// TestSuccessorIsNotDurable shows the sweeper a new version whose writes are never acknowledged, so
// that a new primary may lack it. The old version must stay, although removing it would work.
func TestSuccessorIsNotDurable(t *testing.T) {
	ctx := t.Context()
	server, err := elastic.Listen("127.0.0.1:0", t.TempDir())
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, server.Close()) })
	proxyURL, setFault := gate.HTTP(t, server.URL())

	log := slog.New(slog.DiscardHandler)
	metadata, err := es.New(es.Config{URL: proxyURL, Index: "metadata"}, metrics.New(), log)
	require.NoError(t, err)
	t.Cleanup(metadata.Close)

	headers := map[string]string{buckets.VersionHeader: buckets.NullID}
	old := es.Metadata{Name: "photos/a", Version: 1, Hash: "old", Headers: headers}
	successor := es.Metadata{Name: "photos/a", Version: 2, Hash: "new", Headers: headers}
	require.NoError(t, metadata.Create(ctx, old))
	require.NoError(t, metadata.Create(ctx, successor))

	setFault(func(r *http.Request, _ string) (int, string) {
		if r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, "a_2") {
			return gate.Lost, ""
		}
		return 0, ""
	})

	sw := NewSweeper(metadata, time.Now, time.Hour, time.Hour, log)
	require.ErrorIs(t, sw.removeHidden(ctx), es.ErrUnreachable)
	_, err = sw.removeOld(ctx, old, []es.Metadata{successor})
	require.ErrorIs(t, err, es.ErrUnreachable)

	_, err = metadata.Version(ctx, old.Name, old.Version)
	require.NoError(t, err)
}

// TestSweepWithDamagedVersions checks that a damaged version neither stops the sweeper, nor makes it
// remove what that version may need.
func TestSweepWithDamagedVersions(t *testing.T) {
	ctx := t.Context()
	server, err := elastic.Listen("127.0.0.1:0", t.TempDir())
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, server.Close()) })

	log := slog.New(slog.DiscardHandler)
	metadata, err := es.New(es.Config{URL: server.URL(), Index: "metadata"}, metrics.New(), log)
	require.NoError(t, err)
	t.Cleanup(metadata.Close)

	part := buckets.PartName("id", 1)
	headers := map[string]string{buckets.VersionHeader: buckets.NullID}
	for _, name := range []string{part, "photos/a", "photos/a", "photos/b", "photos/b"} {
		_, err := metadata.Add(ctx, es.Metadata{Name: name, Hash: "any", Headers: headers})
		require.NoError(t, err)
	}

	upload := buckets.UploadsPrefix + "photos/film" + buckets.IDSeparator + "id"
	for id, name := range map[string]string{"first": upload, "second": "photos/a"} {
		require.NoError(t, metadata.Document(id).Overwrite(ctx, es.Metadata{Name: name, Version: 3}))
	}

	require.NoError(t, NewSweeper(metadata, time.Now, time.Hour, time.Hour, log).Sweep(ctx))

	_, err = metadata.Version(ctx, part, 1)
	require.NoError(t, err, "a damaged upload counts as ended")
	_, err = metadata.Version(ctx, "photos/a", 1)
	require.NoError(t, err, "a version below a damaged one is removed")
	_, err = metadata.Version(ctx, "photos/b", 1)
	require.ErrorIs(t, err, es.ErrNotFound, "the sweeper stops at a damaged version")
}
