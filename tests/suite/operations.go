package suite

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/metrics"
	"gostore/common/names"
	"gostore/common/rabbitmq"
	"gostore/common/requestid"
	"gostore/tools/cluster"
	"gostore/tools/samples"
)

// countsTimeout is how long a service may take to count and log a request after its response.
const countsTimeout = 10 * time.Second

// counts maps the name and labels of a metric to its value, added up over several services.
type counts map[string]float64

// countsOf reads the metrics of services from their debug addresses, and adds them up.
func (s *Store) countsOf(t *testing.T, services []*cluster.Process) counts {
	t.Helper()
	sum := counts{}
	for _, p := range services {
		page := s.debugPage(t, p, "/metrics")
		parsed, err := samples.Parse(strings.NewReader(page))
		require.NoError(t, err)

		for _, sample := range parsed {
			sum[sample.Metric.String()] += float64(sample.Value)
		}
	}
	return sum
}

// debugPage reads a page from a debug address, on a connection of its own.
func (s *Store) debugPage(t *testing.T, p *cluster.Process, path string) string {
	t.Helper()
	request, err := http.NewRequest(http.MethodGet, "http://"+p.Debug+path, nil)
	require.NoError(t, err)
	request.Close = true

	response, err := s.HTTP.Do(request)
	require.NoError(t, err)
	got, err := readResponse(response)
	require.NoError(t, err)

	RequireStatus(t, http.StatusOK, got, "GET", path, "on the debug address of", p.Name)
	return string(got.Body)
}

// requireMore waits until each metric in more has grown by exactly that amount since before.
func (s *Store) requireMore(t *testing.T, services []*cluster.Process, before, more counts) {
	t.Helper()
	Eventually(t, countsTimeout, func() error {
		now := s.countsOf(t, services)
		for name, n := range more {
			if now[name]-before[name] != n {
				return fmt.Errorf("%s: %v, and %v before; want %v more", name, now[name], before[name], n)
			}
		}
		return nil
	})
}

// metricsOfPutAndGet checks the metrics of an API service for a PUT and a GET.
func metricsOfPutAndGet(t *testing.T, s *Store) {
	name, body := NewName(), NewBody(1<<20+1) // from chapter 9 on, smaller objects are not located
	api := s.Cluster.API[:1]
	before := s.countsOf(t, api)
	s.Put(t, name, body)
	s.RequireObject(t, name, body)
	RequireError(t, http.StatusNotFound, s.Get(t, NewName()))
	more := counts{
		`gostore_http_requests_total{handler="objects", method="PUT", status="200"}`: 1,
		`gostore_http_requests_total{handler="objects", method="GET", status="200"}`: 1,
		`gostore_http_requests_total{handler="objects", method="GET", status="404"}`: 1,
		`gostore_http_request_seconds_count{handler="objects", method="GET"}`:        2,
		`gostore_http_received_bytes_total{handler="objects"}`:                       float64(len(body)),
		`gostore_http_in_flight`: 0,
		`gostore_http_waiting`:   0,
	}
	if versioning().has(s.chapter) {
		more["gostore_elasticsearch_errors_total"] = 0
	}
	s.requireMore(t, api, before, more)
	now := s.countsOf(t, api)
	sent := `gostore_http_sent_bytes_total{handler="objects"}`
	require.InDelta(t, len(body), now[sent]-before[sent], 200, "the object, and a line")
	if locating().has(s.chapter) {
		require.Greater(t, now["gostore_locate_seconds_count"], before["gostore_locate_seconds_count"])
		require.Contains(t, now, "gostore_broker_reconnects_total")
	}
	if versioning().has(s.chapter) {
		added := `gostore_elasticsearch_requests_total{status="201"}`
		require.InDelta(t, 1, now[added]-before[added], 0)
	}
}

// metricsOfShards checks the metrics of data services for a PUT and a GET. From chapter 9 on, data
// services receive small and large objects in different ways, and must count both.
func metricsOfShards(t *testing.T, s *Store) {
	s = s.Quiet(t)
	for _, size := range []int{100_000, 1<<20 + 1} {
		s.requireCounted(t, NewName(), NewBody(size))
	}
}

func (s *Store) requireCounted(t *testing.T, name string, body []byte) {
	t.Helper()
	before := s.countsOf(t, s.Cluster.Data)
	s.Put(t, name, body)
	files := 1.0
	if redundancy().has(s.chapter) {
		files = Shards // although the PUT returns after five
	}
	s.requireMore(t, s.Cluster.Data, before,
		counts{"gostore_shards_written_total": files, "gostore_objects_known": files, "gostore_shards_read_total": 0})
	require.Len(t, s.contentFiles(t, body), int(files))
	s.RequireObject(t, name, body)
	now := s.countsOf(t, s.Cluster.Data)
	needed := 1.0
	if redundancy().has(s.chapter) {
		needed = DataShards
	}
	require.GreaterOrEqual(t, now["gostore_shards_read_total"]-before["gostore_shards_read_total"], needed)
	require.Equal(t, before["gostore_shards_corrupt_total"], now["gostore_shards_corrupt_total"])
}

// metricsOfMissingAnswers freezes a data service. API services still ask it until they miss its
// heartbeat, and must count the missing replies.
func metricsOfMissingAnswers(t *testing.T, s *Store) {
	before := s.countsOf(t, s.Cluster.API[:1])
	require.NoError(t, s.Cluster.Data[0].Freeze())
	RequireError(t, http.StatusServiceUnavailable, s.Send(t, http.MethodGet, s.locateURL(NewName(), NewBody(10)), nil))
	Eventually(t, countsTimeout, func() error {
		now := s.countsOf(t, s.Cluster.API[:1])
		for _, name := range []string{"gostore_locate_answers_missing_total", "gostore_locate_seconds_count"} {
			if now[name] <= before[name] { // it may have grown by more than one, because repairs locate shards too
				return fmt.Errorf("%s: %v, as before", name, now[name])
			}
		}
		return nil
	})
}

// metricsOfDisks checks that every process with a STORE_ROOT reports its free disk space, and that
// API and data services do not serve their metrics on the port for requests.
func metricsOfDisks(t *testing.T, s *Store) {
	s.NeedProcesses(t)
	for _, p := range s.storageProcesses() {
		values := s.countsOf(t, []*cluster.Process{p})
		require.Positive(t, values["gostore_disk_free_bytes"], "%s does not report its free disk space", p.Name)
	}

	for _, p := range slices.Concat(s.Cluster.Data, s.Cluster.API) {
		got := s.Send(t, http.MethodGet, p.URL()+"/metrics", nil)
		RequireError(t, http.StatusNotFound, got, "GET /metrics on the LISTEN_ADDRESS of", p.Name)
	}
}

// metricsOfCorruption damages a file. A GET must detect and count the damage. From chapter 5 on,
// the repair must log the request ID of that GET.
func metricsOfCorruption(t *testing.T, s *Store) {
	name, body, id := NewName(), NewBody(100_000), NewName()
	put := s.Put
	if redundancy().has(s.chapter) {
		put = s.PutSix
	}
	put(t, name, body)
	files := s.contentFiles(t, body)
	data, api := s.countsOf(t, s.Cluster.Data), s.countsOf(t, s.Cluster.API)
	for _, file := range files {
		if !redundancy().has(s.chapter) || strings.HasSuffix(file, ".0") {
			flip(t, file, 1000)
		}
	}
	Eventually(t, RepairTimeout, func() error { // a GET may not need the corrupt shard
		// chapter 4 aborts the response, so this may fail
		_, _ = s.DoWith(t.Context(), http.MethodGet, ObjectURL(s.API[0], name), http.Header{"X-Request-Id": {id}}, nil)
		if s.countsOf(t, s.Cluster.Data)["gostore_shards_corrupt_total"] == data["gostore_shards_corrupt_total"] {
			return errors.New("no corrupt shard is counted")
		}
		return nil
	})
	if redundancy().has(s.chapter) {
		Eventually(t, RepairTimeout, func() error { return hasLine(s.Cluster.API[0], "msg=repaired", "request_id="+id) })
		now := s.countsOf(t, s.Cluster.API)
		require.Greater(t, now["gostore_shards_repaired_total"], api["gostore_shards_repaired_total"])
	}
}

// hasLine returns an error unless a service has logged a line with all these parts.
func hasLine(p *cluster.Process, parts ...string) error {
	log, err := os.ReadFile(p.LogFile())
	if err != nil {
		return err
	}
	for line := range strings.Lines(string(log)) {
		if containsAll(line, parts) {
			return nil
		}
	}
	return fmt.Errorf("%s has logged no line with %s", p.Name, strings.Join(parts, " and "))
}

func containsAll(line string, parts []string) bool {
	for _, part := range parts {
		if !strings.Contains(line, part) {
			return false
		}
	}
	return true
}

// requestIDInLogs sends a PUT with a request ID. The API service must log the ID, and so must every
// data service that stores a part of the object.
func requestIDInLogs(t *testing.T, s *Store) {
	s.NeedProcesses(t)
	name := NewName()
	body := NewBody(100_000)
	id := NewName()

	header := http.Header{"Digest": {digest(body)}, "X-Request-Id": {id}}
	got := s.SendWith(t, http.MethodPut, ObjectURL(s.API[0], name), header, body)
	RequireStatus(t, http.StatusOK, got, "a PUT with a request ID")
	require.Equal(t, id, got.Header.Get("X-Request-Id"), "the response does not have the ID of its request")

	Eventually(t, countsTimeout, func() error {
		return hasLine(s.Cluster.API[0], "method=PUT", "path=/objects/"+names.Segment(name), "request_id="+id)
	})
	if s.Servers == nil {
		return // chapter 1 has no data services
	}

	files := s.filesOfObject(t, body)
	require.NotEmpty(t, files, "no data service has a file of the object")
	for _, file := range files {
		owner := s.OwnerOf(t, file)
		Eventually(t, countsTimeout, func() error { return hasLine(owner, "method=PUT", "request_id="+id) })
	}
}

// filesOfObject returns the files of an object on all data services.
func (s *Store) filesOfObject(t *testing.T, body []byte) []string {
	t.Helper()
	if namedFiles().has(s.chapter) {
		return s.RequireFiles(t, 1, body[:prefixLen])
	}
	return s.contentFiles(t, body)
}

// badRequestID sends IDs that would be hard to find in a log, or would forge a log line. The store
// must replace them.
func badRequestID(t *testing.T, s *Store) {
	tooLong := strings.Repeat("x", 65)
	for _, badID := range []string{"", "a b", `a"b`, "a=b", "ü", tooLong} {
		header := http.Header{"X-Request-Id": {badID}}
		got := s.SendWith(t, http.MethodGet, ObjectURL(s.API[0], NewName()), header, nil)
		RequireError(t, http.StatusNotFound, got, "the GET of an unknown object")

		id := got.Header.Get("X-Request-Id")
		require.Regexp(t, `^[A-Z2-7]{26}$`, id, "the request ID %q is not replaced by a random one", badID)

		if s.Cluster != nil {
			api := s.Cluster.API[0]
			Eventually(t, countsTimeout, func() error { return hasLine(api, "status=404", "request_id="+id) })
			require.Error(t, hasLine(api, "request_id="+tooLong), "the log has a request ID that is too long")
		}
	}
}

// requestIDInMessages subscribes like a data service. A locate request must carry the ID of the
// client's request.
func requestIDInMessages(t *testing.T, s *Store) {
	s.NeedProcesses(t)
	var seenIDs sync.Map
	s.subscribe(t, "dataServers", func(ctx context.Context, _ rabbitmq.Message) {
		seenIDs.Store(requestid.Of(ctx), true)
	})

	id := NewName()
	body := NewBody(1<<20 + 1) // from chapter 9 on, smaller objects are not located
	header := http.Header{"Digest": {digest(body)}, "X-Request-Id": {id}}
	got := s.SendWith(t, http.MethodPut, ObjectURL(s.API[0], NewName()), header, body)
	RequireStatus(t, http.StatusOK, got, "a PUT with a request ID")
	if growing().has(s.chapter) {
		// From chapter 11 on, the broker is asked only for a blob that is not where it belongs.
		s.SendWith(t, http.MethodGet, s.locateURL("", NewBody(10)), header, nil)
	}

	Eventually(t, countsTimeout, func() error {
		if _, found := seenIDs.Load(id); !found {
			return errors.New("no locate message has the ID of the client's request")
		}
		return nil
	})
}

// subscribe passes the messages of one of the store's exchanges to handle, until the end of the
// test. It returns when it listens.
func (s *Store) subscribe(t *testing.T, exchange string, handle func(context.Context, rabbitmq.Message)) {
	t.Helper()
	listener := s.newBrokerClient(t, settingOf(s.Cluster.API[0].Env, "RABBITMQ_PREFIX"))
	listener.Subscribe(exchange, handle)
	connect(t, listener)
}

// newBrokerClient returns a client of the store's broker, for the exchanges with this prefix.
func (s *Store) newBrokerClient(t *testing.T, prefix string) *rabbitmq.Client {
	t.Helper()
	server := settingOf(s.Cluster.API[0].Env, "RABBITMQ_SERVER")
	client, err := rabbitmq.New(server, prefix, nil, metrics.New(), slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	client.Network = s.Network
	return client
}

// connect runs a client until the end of the test. It returns when the client is connected.
func connect(t *testing.T, client *rabbitmq.Client) {
	t.Helper()
	var running sync.WaitGroup
	running.Go(func() { client.Run(t.Context()) })
	t.Cleanup(running.Wait) // the context ends before this runs

	Eventually(t, countsTimeout, client.Ready)
}

// settingOf returns the value of a setting, or "".
func settingOf(env []string, name string) string {
	for _, setting := range env {
		if value, found := strings.CutPrefix(setting, name+"="); found {
			return value
		}
	}
	return ""
}
