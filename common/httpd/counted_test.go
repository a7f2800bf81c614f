package httpd

import (
	"bytes"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/metrics"
	"gostore/common/requestid"
)

// metricLines returns the metrics lines that start with prefix.
func metricLines(stats *metrics.Set, prefix string) []string {
	response := httptest.NewRecorder()
	stats.ServeHTTP(response, nil)

	var lines []string
	for line := range strings.Lines(response.Body.String()) {
		if strings.HasPrefix(line, prefix) {
			lines = append(lines, strings.TrimSpace(line))
		}
	}
	return lines
}

func TestRequestsAreCounted(t *testing.T) {
	discardBody := func(w http.ResponseWriter, r *http.Request) error {
		_, err := io.Copy(io.Discard, NewBody(w, r))
		return err
	}
	routes := Routes{
		"objects": Methods{"PUT": discardBody, "GET": respondWith("12345")},
		"cut":     Handler(failHalfway),
	}
	stats := metrics.New()
	server := startWithMetrics(t, routes, stats)

	server.do(t, "PUT", "/objects/a", bytes.NewReader(make([]byte, 100_000)))
	server.do(t, "PUT", "/objects/b", nil)
	server.do(t, "GET", "/objects/a", nil)
	server.do(t, "BREW", "/objects/a", nil)
	server.do(t, "GET", "/nothing/a", nil)
	_, _, err := server.try(t, "GET", "/cut", nil)
	require.Error(t, err)
	server.stopAndWait(t)

	wantRequests := []string{
		`gostore_http_requests_total{handler="cut",method="GET",status="500"} 1`,
		`gostore_http_requests_total{handler="none",method="GET",status="404"} 1`,
		`gostore_http_requests_total{handler="objects",method="GET",status="200"} 1`,
		`gostore_http_requests_total{handler="objects",method="PUT",status="200"} 2`,
		`gostore_http_requests_total{handler="objects",method="other",status="405"} 1`,
	}
	require.Equal(t, wantRequests, metricLines(stats, "gostore_http_requests_total"))

	lines := metricLines(stats, "gostore_http_")
	require.Contains(t, lines, `gostore_http_received_bytes_total{handler="objects"} 100000`)
	require.Contains(t, lines, `gostore_http_sent_bytes_total{handler="cut"} 4`)
	require.Contains(t, lines, `gostore_http_request_seconds_count{handler="objects",method="PUT"} 2`)

	require.Equal(t, []string{"gostore_http_in_flight 0"}, metricLines(stats, "gostore_http_in_flight"))
	require.Equal(t, []string{"# TYPE gostore_http_request_seconds histogram"},
		metricLines(stats, "# TYPE gostore_http_request_seconds"))
}

func TestClientThatLeavesIsCounted(t *testing.T) {
	stats := metrics.New()
	server := startWithMetrics(t, Routes{"streams": Handler(streamForever)}, stats)

	conn, err := net.Dial("tcp", server.address)
	require.NoError(t, err)
	_, err = io.WriteString(conn, "GET /streams HTTP/1.1\r\nHost: x\r\n\r\n")
	require.NoError(t, err)

	isInFlight := func() bool {
		return metricLines(stats, "gostore_http_in_flight")[0] == "gostore_http_in_flight 1"
	}
	require.Eventually(t, isInFlight, timeout, time.Millisecond)
	require.NoError(t, conn.Close())

	server.nextLogLine(t, "client left")
	require.Equal(t, []string{`gostore_http_requests_total{handler="streams",method="GET",status="499"} 1`},
		metricLines(stats, "gostore_http_requests_total"))
}

// The request ID is in the response, even in an error, and in the handler's context.
func TestRequestID(t *testing.T) {
	echoID := Handler(func(w http.ResponseWriter, r *http.Request) error {
		if r.Method == http.MethodDelete {
			return errors.New("the disk broke")
		}
		_, err := io.WriteString(w, requestid.Of(r.Context()))
		return err
	})
	server := start(t, Routes{"x": echoID})

	gotID, body := server.doWithID(t, "GET", "/x", "my-id.1")
	require.Equal(t, "my-id.1", gotID)
	require.Equal(t, "my-id.1", body)

	for _, path := range []string{"/x", "/nothing"} {
		gotID, _ := server.doWithID(t, "DELETE", path, "my-id.2")
		require.Equal(t, "my-id.2", gotID, path)
	}

	for _, badID := range []string{"", "a b", strings.Repeat("x", 65), `a"b`} {
		gotID, body := server.doWithID(t, "GET", "/x", badID)
		require.Equal(t, gotID, body)
		require.NotEqual(t, badID, gotID)
		require.Len(t, gotID, 26)
	}
}

// doWithID sends a request with a request ID, and returns the ID and the body of the response.
func (s *testServer) doWithID(t *testing.T, method, path, id string) (gotID, body string) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), method, "http://"+s.address+path, nil)
	require.NoError(t, err)
	request.Header.Set("X-Request-Id", id)
	request.Close = true

	response, err := http.DefaultClient.Do(request)
	require.NoError(t, err)
	defer response.Body.Close() // the body has been read by then

	content, err := io.ReadAll(response.Body)
	require.NoError(t, err)
	return response.Header.Get("X-Request-Id"), string(content)
}

// BenchmarkRequest measures what metrics and the request ID add to a logged request, without a
// network.
func BenchmarkRequest(b *testing.B) {
	routes := Routes{"objects": Methods{"GET": respondWith("12345")}}
	counted := withMetrics(routes, metrics.New().HTTP())
	log := slog.New(requestid.Logged(slog.NewTextHandler(io.Discard, nil)))
	benchmarks := []struct {
		name    string
		handler http.Handler
	}{
		{name: "logged", handler: withLog(routes, log)},
		{name: "logged,counted", handler: withLog(counted, log)},
		{name: "logged,counted,identified", handler: withRequestID(withLog(counted, log))},
	}

	for _, bench := range benchmarks {
		b.Run(bench.name, func(b *testing.B) {
			r := httptest.NewRequest(http.MethodGet, "/objects/a", nil)
			b.ReportAllocs()
			for b.Loop() {
				bench.handler.ServeHTTP(httptest.NewRecorder(), r)
			}
		})
	}
}

// BenchmarkServed measures a GET over loopback, with and without metrics and ID.
func BenchmarkServed(b *testing.B) {
	routes := Routes{"objects": Methods{"GET": respondWith("12345")}}
	counted := withMetrics(routes, metrics.New().HTTP())
	log := slog.New(requestid.Logged(slog.NewTextHandler(io.Discard, nil)))
	benchmarks := []struct {
		name    string
		handler http.Handler
	}{
		{name: "without", handler: withLog(routes, log)},
		{name: "with", handler: withRequestID(withLog(counted, log))},
	}

	for _, bench := range benchmarks {
		b.Run(bench.name, func(b *testing.B) {
			server := httptest.NewServer(bench.handler)
			defer server.Close()

			for b.Loop() {
				response, err := server.Client().Get(server.URL + "/objects/a")
				require.NoError(b, err)
				_, err = io.Copy(io.Discard, response.Body)
				require.NoError(b, err)
				require.NoError(b, response.Body.Close())
			}
		})
	}
}
