package suite

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tools/cluster"
)

// proxyAnswer is what a proxy responds while it has no route to Elasticsearch.
type proxyAnswer struct {
	status int
	body   string
}

// proxyAnswersInstead lets a proxy respond in the place of Elasticsearch. Clients must get 503: a
// client that gets 404 for a stored object may delete its own copy. A service that starts then must
// not create another store.
func proxyAnswersInstead(t *testing.T, s *Store) {
	target, err := url.Parse(s.Servers.URLs().Elasticsearch)
	require.NoError(t, err)
	forward := s.Gates.NewProxy(target)

	var answer atomic.Pointer[proxyAnswer]
	proxy := s.Gates.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if a := answer.Load(); a != nil {
			w.WriteHeader(a.status)
			_, _ = w.Write([]byte(a.body)) // the client may have left
			return
		}
		forward.ServeHTTP(w, r)
	}))

	s = s.Another(t, func(cfg *cluster.Config) { cfg.Servers = gated{s.Servers, proxy.URL} })
	defer answer.Store(nil) // the cleanup goes through the proxy too

	name := NewName()
	body := NewBody(1000)
	s.Put(t, name, body)

	for _, a := range []proxyAnswer{
		{http.StatusNotFound, "404 page not found\n"},
		{http.StatusNotFound, `{"message":"no Route matched with those values"}`},
		{http.StatusConflict, `{"message":"conflict"}`},
		{http.StatusOK, "<html>We will be back soon</html>"},
	} {
		answer.Store(&a)
		s.requireUnavailable(t, name, "")
		s.awaitHealthError(t, "not from Elasticsearch")

		answer.Store(nil)
		s.awaitObject(t, name, body)
	}

	answer.Store(&proxyAnswer{http.StatusNotFound, "404 page not found\n"})
	s.restartUnhealthy(t, s.Cluster.API...)
	s.awaitHealthError(t, "not from Elasticsearch")
	s.requireUnavailable(t, name, "")

	answer.Store(nil)
	s.awaitObject(t, name, body)
}

// restartWithoutMetadata restarts the store with an empty Elasticsearch, in which it creates a new
// index. Stored objects must not get 404, not even before the data services are back. When the old
// index returns, the store must serve them without another restart.
func restartWithoutMetadata(t *testing.T, s *Store) {
	s = s.Another(t, func(*cluster.Config) {})
	name := NewName()
	body := NewBody(1000)
	s.Put(t, name, body)
	s.AwaitJournal(t)

	version := s.Send(t, http.MethodGet, s.IndexURL()+"/_doc/"+name+"_1", nil)
	var document struct {
		Source json.RawMessage `json:"_source"`
	}
	require.NoError(t, json.Unmarshal(version.Body, &document))

	for _, p := range s.Cluster.All() {
		p.Kill()
	}
	createEmpty := s.DeleteIndex(t)
	s.DeleteIndices(t, s.Cluster.Index())

	s.restartUnhealthy(t, s.Cluster.API...)
	s.awaitHealthError(t, "no data service is alive")
	s.requireUnavailable(t, name, "no data service is alive")

	s.restartUnhealthy(t, s.Cluster.Data...)
	s.awaitHealthError(t, s.LostSection())
	s.requireUnavailable(t, name, s.LostSection())

	if journaling().has(s.chapter) {
		s.runRecover(t)
	} else {
		s.DeleteIndex(t)
		createEmpty()
		require.Equal(t, http.StatusCreated, s.putJSON(t, s.IndexURL()+"/_doc/"+name+"_1", document.Source))
	}
	s.awaitObject(t, name, body)
}

// indexOnNoNode replaces the index with one whose shard Elasticsearch does not assign. Versions 8
// and 9 do that to a new index if the disk is over 90 % full. Health checks must fail, and errors must
// point to the disk, in running services and in those that start then.
func indexOnNoNode(t *testing.T, s *Store) {
	const hint = "check the disk of Elasticsearch"

	s = s.Another(t, func(*cluster.Config) {})
	name := NewName()
	s.Put(t, name, NewBody(10))

	var indices map[string]struct{ Mappings json.RawMessage }
	require.NoError(t, json.Unmarshal(s.Send(t, http.MethodGet, s.IndexURL(), nil).Body, &indices))
	const format = `{"settings":{"routing.allocation.enable":"none"},"mappings":%s}`
	definition := fmt.Appendf(nil, format, indices[s.Cluster.Index()].Mappings)

	s.DeleteIndex(t)
	require.Equal(t, http.StatusOK, s.putJSON(t, s.IndexURL()+"?wait_for_active_shards=0", definition))

	s.awaitHealthError(t, hint)
	got := s.Send(t, http.MethodGet, ObjectURL(s.API[0], name), nil)
	RequireError(t, http.StatusServiceUnavailable, got)
	require.Regexp(t, "(missing shards|No shard available).*"+hint, string(got.Body))

	s.restartUnhealthy(t, s.Cluster.API...)
	s.awaitHealthError(t, hint)
	s.requireUnavailable(t, name, hint)
}

// restartUnhealthy kills processes and starts them again. It does not wait for them.
func (s *Store) restartUnhealthy(t *testing.T, processes ...*cluster.Process) {
	t.Helper()
	for _, p := range processes {
		p.Kill()
		require.NoError(t, p.Start())
	}
}

// awaitHealthError waits until /healthz of every API service fails with this cause.
func (s *Store) awaitHealthError(t *testing.T, cause string) {
	t.Helper()
	for _, api := range s.API {
		Eventually(t, 6*recoveryTimeout, func() error {
			got, err := s.Do(t.Context(), http.MethodGet, api+"/healthz", nil)
			if err != nil {
				return err
			}
			if got.Status != http.StatusServiceUnavailable || !strings.Contains(string(got.Body), cause) {
				return fmt.Errorf("/healthz returns %d %s", got.Status, got.Body)
			}
			return nil
		})
	}
}

// requireUnavailable checks that reads and writes of a stored object get 503 with this cause.
func (s *Store) requireUnavailable(t *testing.T, name, cause string) {
	t.Helper()
	api := s.API[0]

	for _, r := range []struct{ method, url string }{
		{http.MethodGet, ObjectURL(api, name) + "?version=1"},
		{http.MethodGet, ObjectURL(api, name)},
		{http.MethodGet, api + "/versions/"},
		{http.MethodDelete, ObjectURL(api, name)},
		{http.MethodPut, ObjectURL(api, NewName())},
	} {
		got := s.Send(t, r.method, r.url, nil)
		require.Equal(t, http.StatusServiceUnavailable, got.Status, "%v: %s", r, got.Body)
		require.Contains(t, string(got.Body), cause, "%v", r)
	}
}

// awaitObject waits until every API service returns an object.
func (s *Store) awaitObject(t *testing.T, name string, body []byte) {
	t.Helper()
	for _, api := range s.API {
		Eventually(t, 6*recoveryTimeout, func() error { return s.TryGet(t.Context(), api, name, body) })
	}
}
