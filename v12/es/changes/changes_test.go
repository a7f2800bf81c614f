package changes

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/common/embedded/elastic"
	"gostore/common/metrics"
	"gostore/tools/gate"
)

// everything is what index.run returns if the job has got all names.
const everything = "all names"

// index is an index that runs in this process.
type index struct {
	*es.Client
	t        *testing.T
	url      string
	setFault func(gate.Fault)
	setting  int64
}

func newIndex(t *testing.T) *index {
	server, err := elastic.Listen("127.0.0.1:0", t.TempDir())
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, server.Close()) })
	proxyURL, setFault := gate.HTTP(t, server.URL())

	client, err := es.New(es.Config{URL: proxyURL, Index: "metadata"}, metrics.New(), slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	t.Cleanup(client.Close)
	return &index{Client: client, t: t, url: server.URL(), setFault: setFault}
}

func (x *index) add(name string) {
	_, err := x.Add(x.t.Context(), es.Metadata{Name: name})
	require.NoError(x.t, err)
}

func (x *index) addMany(prefix string, count int) {
	var bulk strings.Builder
	for i := range count {
		fmt.Fprintf(&bulk, `{"index":{"_id":"%s%d_1"}}`+"\n"+`{"name":"%[1]s%[2]d","version":1}`+"\n", prefix, i)
	}

	response, err := http.Post(x.url+"/metadata/_bulk", "application/x-ndjson", strings.NewReader(bulk.String()))
	require.NoError(x.t, err)
	require.NoError(x.t, response.Body.Close())
	require.NoError(x.t, x.RefreshVersions(x.t.Context()))
}

// follow runs a job with a new Follower, as after a restart.
func (x *index) follow(job Job) error {
	return NewFollower(x.Client, "job", x.setting, slog.New(slog.DiscardHandler)).Run(x.t.Context(), job)
}

// run returns the names that a job gets.
func (x *index) run() []string {
	var got []string
	err := x.follow(func(_ context.Context, names []string) error {
		require.LessOrEqual(x.t, len(names), es.MaxNames)
		if names == nil {
			names = []string{everything}
		}
		got = append(got, names...)
		return nil
	})
	require.NoError(x.t, err)
	return got
}

func TestJobGetsChangedNames(t *testing.T) {
	x := newIndex(t)
	x.add("a")
	require.Equal(t, []string{everything}, x.run())
	require.Empty(t, x.run())

	x.add("c")
	x.add("b")
	x.add("c")
	require.Equal(t, []string{"b", "c"}, x.run())
	require.Empty(t, x.run())
}

// TestNoChangeIsMissed writes just before and after the refresh, and while the job runs.
func TestNoChangeIsMissed(t *testing.T) {
	x := newIndex(t)
	x.run()
	x.add("before")

	x.setFault(func(r *http.Request, _ string) (int, string) {
		if strings.HasSuffix(r.URL.Path, "/_refresh") || strings.HasSuffix(r.URL.Path, "/_search") {
			x.add("at " + strings.TrimPrefix(r.URL.Path, "/metadata/_"))
		}
		return 0, ""
	})
	err := x.follow(func(context.Context, []string) error {
		x.setFault(nil)
		x.add("in the job")
		return nil
	})
	require.NoError(t, err)

	require.Equal(t, []string{"at refresh", "at search", "in the job"}, x.run())
}

func TestFailedRunIsRepeated(t *testing.T) {
	x := newIndex(t)
	failure := errors.New("failure")
	fail := func(context.Context, []string) error { return failure }

	require.ErrorIs(t, x.follow(fail), failure)
	require.Equal(t, []string{everything}, x.run())

	x.add("a")
	require.ErrorIs(t, x.follow(fail), failure)
	require.Equal(t, []string{"a"}, x.run())
}

func TestWhenJobGetsAllNames(t *testing.T) {
	x := newIndex(t)
	x.run()
	document := x.MaintenanceDocument("job")

	for reason, change := range map[string]func(p *progress){
		"a week has passed":       func(p *progress) { p.Full = p.Full.Add(-maxAge) },
		"the clock has gone back": func(p *progress) { p.Full = p.Full.Add(maxAge + time.Hour) },
		"the setting has changed": func(p *progress) { p.Setting++ },
		"it is another index":     func(p *progress) { p.Cursor.Histories[0] = "other" },
	} {
		var saved progress
		require.NoError(t, document.Load(t.Context(), &saved))
		change(&saved)
		require.NoError(t, document.Save(t.Context(), saved))

		require.Equal(t, []string{everything}, x.run(), reason)
		require.Empty(t, x.run(), reason)
	}

	require.NoError(t, document.Overwrite(t.Context(), map[string]string{"cursor": "damaged"}))
	require.Equal(t, []string{everything}, x.run())
	require.Empty(t, x.run())
}

func TestCheaperWayWins(t *testing.T) {
	x := newIndex(t)
	x.run()

	x.addMany("most", 2*fewWrites)
	require.Equal(t, []string{everything}, x.run())

	x.addMany("some", fewWrites+1)
	require.Len(t, x.run(), fewWrites+1)
}
