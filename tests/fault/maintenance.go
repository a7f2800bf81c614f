package fault

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/tests/suite"
	"gostore/tools/gate"
)

// maintenanceTests lists the tests for what chapter 8 adds.
func maintenanceTests() []suite.Test {
	return []suite.Test{
		{Name: "PutStallsOverAPass", Run: putStallsOverAPass, Needs: suite.OwnStore | suite.Simulated},
		{Name: "FrozenBeforeItsVersion", Run: frozenBeforeItsVersion, Needs: suite.Alone | suite.OwnStore | suite.Simulated},
		{Name: "LeasedContentStays", Run: leasedContentStays, Needs: suite.OwnStore | suite.Simulated},
		{Name: "LeaseDuringSecondSearch", Run: leaseDuringSecondSearch, Needs: suite.OwnStore | suite.Simulated},
		{Name: "NewVersionOfOrphan", Run: newVersionOfOrphan, Needs: suite.OwnStore | suite.Simulated},
		{Name: "UploadAwaitsItsVersion", Run: uploadAwaitsItsVersion, Needs: suite.OwnStore | suite.Simulated},
		{Name: "UploadNeverAddsItsVersion", Run: uploadNeverAddsItsVersion, Needs: suite.OwnStore | suite.Simulated},
		{Name: "DoubtRemovesNothing", Run: doubtRemovesNothing, Needs: suite.OwnStore | suite.Simulated},
		{Name: "StaleSearchesRemoveNothing", Run: staleSearchesRemoveNothing, Needs: suite.OwnStore | suite.Simulated},
		{Name: "OrphansGoInTheEnd", Run: orphansGoInTheEnd, Needs: suite.OwnStore | suite.Simulated},
		{Name: "CollectorUnderLoad", Run: collectorUnderLoad, Needs: suite.OwnStore | suite.Simulated},
	}
}

// collecting returns settings that make maintenance remove orphans and old versions soon, and the settings in more.
func collecting(more ...string) []string {
	return append([]string{"ORPHAN_AGE=1s", "KEEP_VERSIONS=1"}, more...)
}

// putStallsOverAPass starts a PUT of a body that is already stored. Before the PUT ends, no version names the body any
// more, and maintenance removes its shards. The PUT must get 503, or 200 and a readable object.
func putStallsOverAPass(t *testing.T, s *suite.Store) {
	s = s.Collected(t, "KEEP_VERSIONS=1")
	for _, size := range []int{1000, 3 * suite.Stripe} {
		old, name, body := suite.NewName(), suite.NewName(), suite.NewBody(size)
		s.Put(t, old, body)
		p := s.BeginPut(t, s.API[0], name, body, size/2)
		s.Put(t, old, suite.NewBody(10))
		sent := size / 2
		suite.Eventually(t, suite.MaintenanceTimeout, func() error {
			p.Write(t, body[sent:sent+1]) // a silent client would time out if maintenance is slow
			sent++
			return s.CheckGone(t, body)
		})
		p.Write(t, body[sent:])
		got, err := p.Answer(time.Minute)
		require.NoError(t, err)
		if got.Status == http.StatusOK {
			s.RequireObject(t, name, body)
			continue
		}
		suite.RequireError(t, http.StatusServiceUnavailable, got)
		suite.RequireError(t, http.StatusNotFound, s.Get(t, name))
		require.NoError(t, s.TryPut(t.Context(), s.API[1], old, body), "it can be stored again")
	}
}

// frozenBeforeItsVersion freezes an API service after it has leased shards and before it adds the version. It wakes up
// after maintenance has removed the shards. No version may appear.
func frozenBeforeItsVersion(t *testing.T, s *suite.Store) {
	s, set := s.Interfere(t, collecting()...)
	s.RestartMaintenance(t, "UPLOAD_AGE=1ms") // no tombstone explains these orphans
	api := s.Cluster.API[0]
	name, body := suite.NewName(), suite.NewBody(1000)
	// The name has been used before, so the PUT must read the newest version before it can add the next.
	s.PutInTime(t, name, suite.NewBody(10))
	require.Equal(t, http.StatusNoContent, s.Send(t, http.MethodDelete, suite.ObjectURL(api.URL(), name), nil).Status)
	const requestID = "frozen"
	frozen := make(chan struct{})
	freeze := sync.OnceFunc(func() { _ = api.Freeze(); close(frozen) })
	set(func(r *http.Request, query string) (int, string) {
		isWrite := r.Method == http.MethodPut || strings.HasSuffix(r.URL.Path, "/_bulk")
		isOfPut := r.Header.Get("X-Opaque-Id") == requestID // maintenance reads the versions of that name too
		if isOfPut && !isWrite && strings.Contains(r.URL.Path+query, name) {
			freeze()
		}
		return 0, ""
	})
	answered := make(chan error, 1)
	go func() {
		header := http.Header{"X-Request-Id": {requestID}}
		hash.SetHeader(header, hash.Of(body))
		got, err := s.DoWith(t.Context(), http.MethodPut, suite.ObjectURL(api.URL(), name), header, body)
		if err == nil && got.Status != http.StatusOK {
			err = fmt.Errorf("%d %s", got.Status, got.Body)
		}
		answered <- err
	}()
	select {
	case <-frozen:
	case err := <-answered:
		require.FailNow(t, "the PUT has ended before it was frozen", "%v", err)
	}
	start := time.Now()
	s.RequireGone(t, body)
	frozenFor := time.Since(start)

	require.NoError(t, api.Resume())
	require.Error(t, <-answered)
	set(nil)
	for _, url := range s.API {
		suite.RequireError(t, http.StatusNotFound, s.Send(t, http.MethodGet, suite.ObjectURL(url, name), nil))
	}

	const tooLate = 4 * time.Second
	if s.IsSimulated() {
		require.Less(t, frozenFor, tooLate, "so late, a timeout alone could stop the PUT")
	}
	if frozenFor >= tooLate {
		t.Skipf("no version has appeared, but after %v a timeout alone could have stopped the PUT", frozenFor)
	}
}

// leasedContentStays puts a body whose shards are orphans. Its version does not reach Elasticsearch, but might still
// be on its way. So the shards must stay for another ORPHAN_AGE.
func leasedContentStays(t *testing.T, s *suite.Store) {
	const orphanAge = 6 * time.Second
	s, set := s.Interfere(t, collecting("ORPHAN_AGE="+orphanAge.String(), "UPLOAD_AGE=1ms")...)
	s.RestartMaintenance(t, "ORPHAN_AGE=200ms") // the pause between two passes

	old := suite.NewName()
	body := suite.NewBody(1000)
	s.PutInTime(t, old, body)
	s.PutInTime(t, old, suite.NewBody(10))
	pause(t.Context(), orphanAge/2) // without a new lease, the shards would go this much too early

	name := suite.NewName()
	began := suite.LeaseWithoutVersion(t, set, name, func() {
		require.Error(t, s.TryPut(t.Context(), s.API[0], name, body), "a PUT gets 200, although it has added no version")
	})
	s.RequireKeptUntil(t, began.Add(orphanAge), body)
}

// uploadAwaitsItsVersion completes an upload, but keeps its version from being added for longer than ORPHAN_AGE. The
// shards must stay, and the client must be able to repeat its last request.
func uploadAwaitsItsVersion(t *testing.T, s *suite.Store) {
	s, set := s.Interfere(t, collecting("ORPHAN_AGE=6s")...)
	s.RestartMaintenance(t, "ORPHAN_AGE=300ms") // the pause between two passes
	u := s.BeginUpload(t, suite.NewBody(100_000))
	s.RequirePatch(t, s.API[0], u, 0, 50_000)
	set(func(r *http.Request, _ string) (int, string) {
		if strings.Contains(r.URL.Path, "/_doc/"+u.Name) && r.Method == http.MethodPut {
			return http.StatusServiceUnavailable, "{}"
		}
		return 0, ""
	})
	suite.RequireError(t, http.StatusServiceUnavailable, s.Patch(t, s.API[0], u, 50_000, 100_000))
	old, stored := suite.NewName(), suite.NewBody(1000)
	s.Put(t, old, stored)
	s.Put(t, old, suite.NewBody(10))
	s.RequireGone(t, stored) // they are newer than the upload's, which would be gone too
	s.RequireNoUnexpected(t)
	set(nil)
	s.RequirePatch(t, s.API[1], u, 100_000, 100_000)
	s.RequireUploaded(t, u)
}

// uploadNeverAddsItsVersion fails just before it adds its version, and nobody retries. Its content must go when the
// upload has expired, and the name must still work.
func uploadNeverAddsItsVersion(t *testing.T, s *suite.Store) {
	s, set := s.Interfere(t, collecting("ORPHAN_AGE=6s")...)
	u := s.BeginUpload(t, suite.NewBody(1000))
	set(func(r *http.Request, _ string) (int, string) {
		if strings.Contains(r.URL.Path, "/_doc/"+u.Name) && r.Method == http.MethodPut {
			return http.StatusServiceUnavailable, "{}"
		}
		return 0, ""
	})
	suite.RequireError(t, http.StatusServiceUnavailable, s.Patch(t, s.API[0], u, 0, 1000))
	set(nil)
	s.RestartMaintenance(t, "ORPHAN_AGE=300ms") // the pause between two passes
	s.RestartMaintenance(t, "UPLOAD_AGE=1ms")
	s.RequireGone(t, u.Body)
	suite.RequireError(t, http.StatusNotFound, s.Patch(t, s.API[1], u, 1000, 1000))
	suite.RequireError(t, http.StatusNotFound, s.Get(t, u.Name))
	s.Put(t, u.Name, u.Body)
	s.RequireObject(t, u.Name, u.Body)
}

// doubtRemovesNothing adds orphans while Elasticsearch gives incomplete or wrong responses. Maintenance must remove
// nothing and log the reason. Afterwards it must remove the orphans.
func doubtRemovesNothing(t *testing.T, s *suite.Store) {
	other := s.Quiet(t) // makes the shards of the orphans
	s, set := s.Interfere(t, "ORPHAN_AGE=6s", "KEEP_VERSIONS=1", "UPLOAD_AGE=1ms")
	s.RestartMaintenance(t, "ORPHAN_AGE=300ms") // the pause between two passes
	bodies := map[string][]byte{}
	for range 30 {
		name, body := suite.NewName(), suite.NewBody(suite.Wide)
		s.PutInTime(t, name, body)
		bodies[name] = body
	}
	s.AwaitPasses(t, 1)
	for _, doubt := range []struct {
		cause string
		fault gate.Fault
	}{
		{"EOF", func(*http.Request, string) (int, string) { return gate.HangUp, "" }},
		{"flood-stage", writes(http.StatusForbidden, floodStage)},
		{"503", always(http.StatusServiceUnavailable)},
		{"429", always(http.StatusTooManyRequests)},
		{"returned a partial result", onSearch(`{"_shards":{"total":2,"successful":1,"failed":1},"hits":{"hits":[]}}`)},
		{"returned a partial result",
			onSearch(`{"timed_out":true,"_shards":{"total":2,"successful":2,"failed":0},"hits":{"hits":[]}}`)},
		{"returned a partial result",
			onSearch(`{"timed_out":false,"_shards":{"total":1,"successful":1,"failed":0},"hits":{"hits":[]}}`)},
		{"orphans that no deletion explains", onSearch(`{"_shards":{"total":1},` +
			`"hits":{"total":{"value":0},"hits":[]},"aggregations":{"blobs":{"buckets":[]}}}`)},
	} {
		set(doubt.fault)
		orphan := s.PutOrphan(t, other)
		awaitWarning(t, s, doubt.cause)
		require.Equal(t, suite.Shards*(len(bodies)+1), countShards(t, s), doubt.cause)
		set(nil)
		s.RequireGone(t, orphan)
		require.Equal(t, suite.Shards*len(bodies), countShards(t, s), doubt.cause)
	}
	createEmpty := s.DeleteIndex(t)
	s.AwaitMaintenance(t, stoppedBy(s.LostSection()))
	createEmpty()
	s.AwaitMaintenance(t, stoppedBy("gone back in time"))
	require.Equal(t, suite.Shards*len(bodies), countShards(t, s))
	defer func() {
		s.DeleteIndices(t, "other-"+s.Cluster.Index())
	}()
	program := s.Cluster.Maintenance // of another store, which has no data services
	require.NoError(t, program.Stop())
	program.Env = append(program.Env, "ES_INDEX=other-"+s.Cluster.Index())
	require.NoError(t, program.Start())
	suite.Eventually(t, suite.MaintenanceTimeout, func() error {
		if !strings.Contains(program.LogTail(), "no data service is alive") {
			return errors.New("it has found data services")
		}
		return nil
	})
	require.Equal(t, suite.Shards*len(bodies), countShards(t, s))
}

// isSearchForBlobs reports whether a request asks which blobs the documents name. Chapter 12 scrolls, or
// searches for some hashes. Earlier chapters use an aggregation.
func isSearchForBlobs(r *http.Request, query string) bool {
	isScroll := r.URL.Query().Has("scroll")
	return isScroll || strings.Contains(query, `"prefix":{"blob`) || strings.Contains(query, `"composite"`)
}

// onSearch responds to the searches for the blobs that documents name.
func onSearch(answer string) gate.Fault {
	return func(r *http.Request, query string) (int, string) {
		if isSearchForBlobs(r, query) {
			return http.StatusOK, answer
		}
		return 0, ""
	}
}

// always refuses every request.
func always(status int) gate.Fault {
	return func(*http.Request, string) (int, string) {
		return status, fmt.Sprintf(`{"error":{"type":"refused","reason":"by the test"},"status":%d}`, status)
	}
}

// writes responds to the requests that change something.
func writes(status int, answer string) gate.Fault {
	return func(r *http.Request, _ string) (int, string) {
		isSearch := slices.Contains([]string{"_search", "scroll", "_mget"}, path.Base(r.URL.Path))
		if isSearch || r.Method == http.MethodGet {
			return 0, ""
		}
		return status, answer
	}
}

// floodStage is Elasticsearch's response to changes of an index when its disk is nearly full.
const floodStage = `{"error":{"type":"cluster_block_exception","reason":"index [metadata] blocked by: ` +
	`[FORBIDDEN/12/disk usage exceeded flood-stage watermark, index has read-only-allow-delete block];"},"status":403}`

func stoppedBy(cause string) func(m suite.Maintenance) error {
	return func(m suite.Maintenance) error {
		if !strings.Contains(m.Stopped, cause) {
			return fmt.Errorf("stopped: %q", m.Stopped)
		}
		return nil
	}
}

// awaitWarning waits for two lines in the log of the maintenance program that name a cause.
func awaitWarning(t *testing.T, s *suite.Store, cause string) {
	t.Helper()
	suite.Eventually(t, suite.MaintenanceTimeout, func() error {
		if strings.Count(s.Cluster.Maintenance.LogTail(), cause) < 2 {
			return fmt.Errorf("no two lines say %q", cause)
		}
		return nil
	})
}

func countShards(t *testing.T, s *suite.Store) int {
	t.Helper()
	return len(s.ObjectFiles(t, s.Cluster.Data...))
}

// orphansGoInTheEnd kills a data service and the collector while orphans are removed. After their return, no orphan may
// be left.
func orphansGoInTheEnd(t *testing.T, s *suite.Store) {
	other := s.Quiet(t)                                          // makes the shards of the orphans
	s = s.Collected(t, "MAINTENANCE_FORCE=40", "UPLOAD_AGE=1ms") // no tombstone explains these orphans
	s.Put(t, suite.NewName(), suite.NewBody(suite.Wide))
	var orphans [][]byte
	for range 40 {
		orphans = append(orphans, s.PutOrphan(t, other))
	}
	s.Cluster.Data[3].Kill()
	suite.Eventually(t, suite.MaintenanceTimeout, func() error {
		if n := countShards(t, s); n > suite.Shards*40 {
			return fmt.Errorf("%d shards", n)
		}
		return nil
	})
	s.Cluster.Maintenance.Kill()
	require.NoError(t, errors.Join(s.Cluster.Data[3].Resume(), s.Cluster.Maintenance.Resume()))
	for _, body := range orphans {
		s.RequireGone(t, body)
	}
	require.NoError(t, s.Cluster.AwaitHealthy(t.Context()))
	require.Equal(t, suite.Shards, countShards(t, s))
}

// collectorUnderLoad puts, deletes and gets a few blobs under many names. Meanwhile the collector runs as fast as it
// can, its searches return outdated results, and services are killed. No acknowledged object may be lost or wrong.
func collectorUnderLoad(t *testing.T, s *suite.Store) {
	duration := 10 * time.Second
	if suite.IsLong() {
		duration = time.Minute
	}
	s, set := s.Interfere(t, collecting()...)
	s.RestartMaintenance(t, "ORPHAN_AGE=100ms") // the pause between two passes
	set(func(r *http.Request, query string) (int, string) {
		if isSearchForBlobs(r, query) {
			return gate.Slow, ""
		}
		return 0, ""
	})
	clients := make([]*owner, 6)
	for i := range clients {
		clients[i] = &owner{store: s, state: map[string][]byte{}}
	}
	// A busy machine needs more rounds for the same number of requests.
	for start, fruitless := time.Now(), 0; time.Since(start) < duration || acknowledgedTo(clients) <= 20; {
		before := acknowledgedTo(clients)
		changeAll(t, s, clients)
		if acknowledgedTo(clients) == before {
			fruitless++
		}
		require.Less(t, fruitless, 5, "rounds without an acknowledged request")
		if s.IsSimulated() {
			require.Zero(t, fruitless, "rounds without an acknowledged request")
		}
	}
	t.Logf("%d requests were acknowledged", acknowledgedTo(clients))
	s.AwaitMaintenance(t, func(m suite.Maintenance) error {
		if m.OrphansRemoved == 0 {
			return errors.New("no orphan was removed")
		}
		return nil
	})
}

func acknowledgedTo(clients []*owner) (requests int) {
	for _, c := range clients {
		requests += c.acknowledged
	}
	return requests
}

// changeAll lets clients work for a while, kills a service in the meantime, and checks the clients' objects.
func changeAll(t *testing.T, s *suite.Store, clients []*owner) {
	var bodies [][]byte // more bodies than names
	for _, size := range []int{1000, 70_000, suite.Stripe + 1} {
		bodies = append(bodies, suite.NewBody(size), suite.NewBody(size+1), suite.NewBody(size+2), suite.NewBody(size+3))
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	var working sync.WaitGroup
	for _, c := range clients {
		c.bodies = bodies
		working.Go(func() { c.work(ctx) })
	}
	pause(ctx, time.Duration(rand.Int64N(int64(time.Second))))
	p := s.Cluster.All()[rand.IntN(len(s.Cluster.All()))]
	p.Kill()
	require.NoError(t, p.Resume())
	working.Wait()
	require.NoError(t, resumeAll(s))
	for _, c := range clients {
		require.NoError(t, c.wrong)
		suite.Eventually(t, suite.RepairTimeout, func() error { return c.checkAll(t.Context()) })
	}
}

// owner is a client with names that nobody else changes, one for each run of work.
type owner struct {
	store        *suite.Store
	bodies       [][]byte
	state        map[string][]byte // by name: last acknowledged body, nil if deleted; missing if unknown
	acknowledged int
	wrong        error // set if a GET has returned the wrong body or status
}

func (o *owner) work(ctx context.Context) {
	for name := suite.NewName(); ctx.Err() == nil && o.wrong == nil; {
		api := o.store.API[rand.IntN(len(o.store.API))]
		switch rand.IntN(4) {
		case 0:
			o.change(ctx, http.MethodDelete, api, name, nil)
		case 1:
			o.wrong = o.check(ctx, api, name)
		default:
			o.change(ctx, http.MethodPut, api, name, o.bodies[rand.IntN(len(o.bodies))])
		}
		pause(ctx, 50*time.Millisecond)
	}
}

func (o *owner) change(ctx context.Context, method, api, name string, body []byte) {
	got, err := o.store.Do(context.WithoutCancel(ctx), method, suite.ObjectURL(api, name), body)
	_, known := o.state[name]
	delete(o.state, name)
	switch {
	case err != nil:
	case got.Status/100 == 2:
		o.state[name] = body
		o.acknowledged++
	case got.Status == http.StatusNotFound && known:
		o.state[name] = nil
	}
}

// check returns an error if a GET returns the wrong body or status. A failed request is not an error.
func (o *owner) check(ctx context.Context, api, name string) error {
	want, known := o.state[name]
	got, err := o.store.Do(context.WithoutCancel(ctx), http.MethodGet, suite.ObjectURL(api, name), nil)
	if !known || err != nil || got.Status >= http.StatusInternalServerError {
		return nil
	}
	return differs(name, want, got)
}

func differs(name string, want []byte, got suite.Answer) error {
	switch {
	case want == nil && got.Status == http.StatusNotFound:
		return nil
	case want != nil && got.Status == http.StatusOK && bytes.Equal(want, got.Body):
		return nil
	}
	return fmt.Errorf("GET %s: %d with %d bytes, want %d: %s", name, got.Status, len(got.Body), len(want), hash.Of(want))
}

// checkAll returns nil if every object is as last acknowledged.
func (o *owner) checkAll(ctx context.Context) error {
	var errs []error
	for name, want := range o.state {
		got, err := o.store.Do(ctx, http.MethodGet, suite.ObjectURL(o.store.API[0], name), nil)
		if err == nil {
			err = differs(name, want, got)
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}
