package journal

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tests/s3"
	"gostore/tests/suite"
)

// journaled is a store whose metadata a test destroys.
type journaled struct {
	*suite.Store
	t *testing.T
}

type journalReport struct {
	Complete          time.Time
	Segment, Segments int
	Format            int
	Checkpointing     bool
	Stopped           string
}

// await waits until the report's part about the journal satisfies is.
func (j journaled) await(is func(journalReport) bool) journalReport {
	j.t.Helper()
	var report struct{ Journal journalReport }
	suite.Eventually(j.t, suite.MaintenanceTimeout, func() error {
		got, err := j.Do(j.t.Context(), http.MethodGet, j.Cluster.Maintenance.URL()+"/report", nil)
		if err = cmp.Or(err, json.Unmarshal(got.Body, &report)); err == nil && !is(report.Journal) {
			err = fmt.Errorf("%+v", report)
		}
		return err
	})
	return report.Journal
}

// sync waits until the journal has all earlier changes.
func (j journaled) sync() journalReport {
	j.t.Helper()
	now := time.Now()
	return j.await(func(r journalReport) bool { return r.Complete.After(now) })
}

// elastic sends a request to Elasticsearch. @ stands for the name of the index.
func (j journaled) elastic(request, body string) string {
	j.t.Helper()
	expand := strings.NewReplacer("@", j.Cluster.Index()).Replace
	method, path, _ := strings.Cut(expand(request), " ")
	header := http.Header{"Content-Type": {"application/json"}}
	got := j.SendWith(j.t, method, j.Servers.URLs().Elasticsearch+path, header, []byte(expand(body)))
	require.Less(j.t, got.Status, 300, "%s: %s", request, got.Body)
	return string(got.Body)
}

func (j journaled) loseMetadata() {
	if j.isServerStopped() {
		require.NoError(j.t, os.RemoveAll(j.indexDir()))
		return
	}
	j.DeleteIndices(j.t, j.Cluster.Index())
}

// snapshot copies the index. restore puts the copy in its place, with a new history, like a real restore.
func (j journaled) snapshot() (restore func()) {
	if suite.IsServer() {
		return j.copyIndexDir()
	}

	j.elastic("PUT /@/_block/write", "")
	j.elastic("POST /@/_clone/@-snapshot", "")
	j.elastic("PUT /@/_settings", `{"index.blocks.write":null}`)
	return func() {
		j.elastic("DELETE /@", "")
		j.elastic("POST /@-snapshot/_clone/@", `{"settings":{"index.blocks.write":null}}`)
	}
}

// awaitRefusal waits until both APIs of all API services ask for a recovery. A server without an index does not
// even start.
func (j journaled) awaitRefusal(b *s3.Bucket) {
	j.t.Helper()
	if j.isServerStopped() {
		require.ErrorContains(j.t, j.Cluster.Resume(j.t.Context()), " recover")
		return
	}

	for i, api := range j.API {
		suite.Eventually(j.t, suite.MaintenanceTimeout, func() error {
			native, _ := j.Do(j.t.Context(), http.MethodGet, suite.ObjectURL(api, "any"), nil)
			overS3, _ := b.Owner(j.t, i).Do(j.t.Context(), http.MethodGet, "/any", "")
			for _, got := range []suite.Answer{native, overS3} {
				if got.Status != http.StatusServiceUnavailable || !bytes.Contains(got.Body, []byte("admin recover")) {
					return fmt.Errorf("%d %s", got.Status, got.Body)
				}
			}
			return nil
		})
	}
}

type recovered struct {
	Needed                              bool
	Index, OldIndex                     string
	MovedOn                             bool
	Gaps, Undeleted                     int
	Unreadable, Buckets, LeftOutBuckets []string
	Warnings, Expiring, Silent          []string
	Private, Public                     []access
	Versions                            []readded
	Losses                              []loss
	Locks                               []keptLock
}

type access struct{ Bucket string }

type loss struct {
	Name    string
	Version int
}

type readded struct {
	Name         string
	Was, Version int
}

func (j journaled) tryRecover(flags ...string) (r recovered, err error) {
	var stderr bytes.Buffer
	cmd := j.Cluster.Admin(j.t.Context(), append([]string{"recover", "--json"}, flags...)...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err := cmp.Or(err, json.Unmarshal(out, &r)); err != nil {
		return r, fmt.Errorf("%w: %s%s", err, out, &stderr)
	}
	return r, nil
}

// recover recovers the store, and waits until the API services use it again.
func (j journaled) recover(flags ...string) recovered {
	j.t.Helper()
	r, err := j.tryRecover(flags...)
	require.NoError(j.t, err)
	j.startStoppedServer()

	name, body := suite.NewName(), suite.NewBody(suite.Wide)
	for _, api := range j.API {
		suite.Eventually(j.t, suite.MaintenanceTimeout, func() error { return j.TryPut(j.t.Context(), api, name, body) })
	}
	return r
}

// mixedLoad is a list of things that clients have done, each with a way to check that its result is still there.
type mixedLoad struct {
	journaled
	stop func()

	mu   sync.Mutex
	done []result
}

type result struct {
	at    time.Time
	check func() error
}

// startLoad keeps a native and an S3 client busy. They forget what has failed.
func (j journaled) startLoad() *mixedLoad {
	l, ways, u := &mixedLoad{journaled: j}, s3.AllWays(j.t, j.Store), s3.NewBucket(j.t, j.Store).Owner(j.t, 1)
	ctx, cancel := context.WithCancel(j.t.Context())
	var clients sync.WaitGroup
	l.stop = func() { cancel(); clients.Wait() }
	j.t.Cleanup(l.stop)
	for _, do := range []func(n int) (func() error, error){
		func(n int) (func() error, error) { return useBucket(j.t.Context(), u, n) },
		func(n int) (func() error, error) {
			body := suite.NewBody(100 + n%5*9000)
			name, err := ways[n%len(ways)](ctx, body)
			return func() error { return j.TryGet(j.t.Context(), j.API[0], name, body) }, err
		},
	} {
		clients.Go(func() {
			for n, pace := 0, time.Tick(200*time.Millisecond); ctx.Err() == nil; <-pace {
				n++
				if check, err := do(n); err == nil {
					l.mu.Lock()
					l.done = append(l.done, result{time.Now(), check})
					l.mu.Unlock()
				}
			}
		})
	}
	l.awaitMore()
	return l
}

// awaitMore waits until the clients have done some more.
func (l *mixedLoad) awaitMore() {
	want := 0
	suite.Eventually(l.t, suite.MaintenanceTimeout, func() error {
		l.mu.Lock()
		defer l.mu.Unlock()
		if want = cmp.Or(want, len(l.done)+10); len(l.done) < want {
			return fmt.Errorf("%d of %d results", len(l.done), want)
		}
		return nil
	})
}

// useBucket creates a bucket, and changes everything that the journal must keep.
func useBucket(ctx context.Context, u s3.User, n int) (check func() error, err error) {
	u.URL += fmt.Sprint(n)
	ids := map[string]string{} // by number
	expand := func(path string) string { return os.Expand(path, func(number string) string { return ids[number] }) }
	for _, r := range [][]string{
		{"PUT", "", "", "X-Amz-Acl", "public-read"}, {"PUT", "/gone", "x"}, {"DELETE", "/gone", ""},
		{"PUT", "?versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"},
		{"PUT", "/key", suite.NewName(), "X-Amz-Meta-A", "b"}, {"PUT", "/key", suite.NewName()},
		{"DELETE", "/key?versionId=$2", ""}, {"PUT", "/key?tagging", s3.OneTag}, {"DELETE", "/key", ""},
		{"PUT", "?lifecycle", s3.Configuration(s3.Rule("logs/", s3.AfterADay))}, {"PUT", "?acl", "", "X-Amz-Acl", "private"},
	} {
		got, err := u.Do(ctx, r[0], expand(r[1]), r[2], r[3:]...)
		if err != nil || got.Status >= 300 {
			return nil, fmt.Errorf("%v: %s: %w", r, got.Body, err)
		}
		ids[s3.NumberOf(s3.IDOf(got))] = s3.IDOf(got)
	}
	look := func() (seen string, err error) {
		for _, path := range []string{
			"?acl", "?versioning", "?lifecycle", "?versions", "/key?versionId=$1", "/key?tagging&versionId=$1",
		} {
			got, err := u.Do(ctx, http.MethodGet, expand(path), "")
			if err != nil || got.Status != http.StatusOK {
				return "", fmt.Errorf("%s: %s: %w", u.URL+path, got.Body, err)
			}
			seen += fmt.Sprintln(got.Header.Get("X-Amz-Meta-A"), string(got.Body))
		}
		return seen, nil
	}
	before, err := look()
	return func() error {
		now, err := look()
		if err == nil && now != before {
			err = fmt.Errorf("before:\n%s\nnow:\n%s", before, now)
		}
		return err
	}, err
}

// survive destroys the metadata and two disks, and recovers. All that was done before complete must be as it was, also
// after new disks have joined, and maintenance has been at work.
func (l *mixedLoad) survive(complete time.Time) {
	id, dead := l.Cluster.StoreID(), l.Cluster.Data[1:3]
	if suite.IsServer() { // so that it loses the directory of the index
		l.Cluster.Server.Kill()
	}

	l.loseMetadata()
	for _, p := range dead {
		p.Whole().Kill()
		require.NoError(l.t, os.RemoveAll(p.Root))
	}
	l.stop()
	require.Empty(l.t, l.recover().Unreadable)
	check := func() {
		require.Less(l.t, l.done[0].at, complete)
		for _, r := range l.done {
			if r.at.Before(complete) {
				require.NoError(l.t, r.check())
			}
		}
	}
	check()
	require.NoError(l.t, l.Cluster.Resume(l.t.Context()))
	l.sync()
	require.Empty(l.t, l.AwaitPasses(l.t, 2).Lost)
	check()
	require.Equal(l.t, id, l.Cluster.StoreID())
}
