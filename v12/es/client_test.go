package es_test

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/common/httpd"
	"gostore/common/metrics"
	"gostore/common/requestid"
	"gostore/tools/certs"
	"gostore/tools/gate"
)

// behindProxy returns the same server behind a proxy, and a function that sets the proxy's fault.
func (s *server) behindProxy(t *testing.T) (*server, func(gate.Fault)) {
	address, set := gate.HTTP(t, s.url)
	return &server{address, s.index}, set
}

// refusing refuses all requests whose method and path begin with prefix.
func refusing(prefix string, status int, reason string) gate.Fault {
	return func(r *http.Request, _ string) (int, string) {
		if !strings.HasPrefix(r.Method+" "+r.URL.Path, prefix) {
			return 0, ""
		}
		return status, fmt.Sprintf(`{"error":{"type":"exception","reason":%q},"status":%d}`, reason, status)
	}
}

func clientOf(t *testing.T, cfg es.Config, log io.Writer) *es.Client {
	c, err := es.New(cfg, metrics.New(), slog.New(slog.NewTextHandler(log, nil)))
	require.NoError(t, err)
	t.Cleanup(c.Close)
	return c
}

// requireUnavailable checks that an error is a 503 with Retry-After, and names the cause in one line.
func requireUnavailable(t *testing.T, err error, cause string) {
	t.Helper()
	var answer *httpd.Error
	require.ErrorAs(t, err, &answer)
	require.Equal(t, http.StatusServiceUnavailable, answer.Status)
	require.NotZero(t, answer.RetryAfter)
	require.Contains(t, answer.Message, cause)
	require.NotContains(t, err.Error(), "\n")
}

func TestUnreachable(t *testing.T) {
	c, err := es.New(es.Config{URL: "http://me:secret@127.0.0.1:1", Index: "x"}, metrics.New(),
		slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	defer c.Close()
	for range 3 {
		_, err := c.Add(t.Context(), es.Metadata{Name: "x"})
		require.ErrorIs(t, err, es.ErrUnreachable)
		require.ErrorIs(t, c.Ready(t.Context()), es.ErrUnreachable)
		require.ErrorIs(t, c.Each(t.Context(), "x", nil), es.ErrUnreachable)
		require.NotContains(t, err.Error(), "secret")
	}
}

// TestRefusal makes Elasticsearch refuse requests. Errors must contain the reason, and clients must recover.
func TestRefusal(t *testing.T) {
	s, set := start(t).behindProxy(t)
	for status, reason := range map[int]string{
		400: "maximum shards open", 401: "missing authentication credentials", 403: "cluster read-only",
		429: "disk usage exceeded flood-stage watermark", 503: "all shards failed",
	} {
		set(refusing("", status, reason))
		c := s.client(t)
		requireUnavailable(t, errorOf(c.Add(t.Context(), es.Metadata{Name: reason})), reason)
		requireUnavailable(t, c.Ready(t.Context()), reason)
		set(nil)
		require.EqualValues(t, 1, add(t, c, es.Metadata{Name: reason}))
	}
}

// TestReadOnly blocks writes to the index, or to the cluster. Reads must work, even for a client that starts then.
func TestReadOnly(t *testing.T) {
	s, set := start(t).behindProxy(t)
	running := s.client(t)
	add(t, running, es.Metadata{Name: "x"})
	s.send(t, http.MethodPut, "/@/_block/write", "")
	for reason, fault := range map[string]gate.Fault{
		"index write (api)": nil, "cluster read-only": refusing("PUT", http.StatusForbidden, "cluster read-only"),
	} {
		set(fault)
		for _, c := range []*es.Client{running, s.client(t)} {
			requireUnavailable(t, errorOf(c.Add(t.Context(), es.Metadata{Name: "x"})), reason)
			require.NoError(t, errorOf(c.Latest(t.Context(), "x")))
		}
	}
}

// requireNoPartialResult checks that ask fails if a refresh or a search is incomplete.
func requireNoPartialResult(t *testing.T, ask func(*es.Client) error) {
	s, set := start(t).behindProxy(t)
	c := s.client(t)
	require.NoError(t, ask(c))
	for answer, path := range map[string]string{
		`{"_shards":{"total":2,"failed":1}}`:                    "/_refresh",
		`{"_shards":{"total":2,"failed":1},"hits":{"hits":[]}}`: "/_search",
		`{"timed_out":true,"hits":{"hits":[]}}`:                 "/_search",
	} {
		set(func(r *http.Request, _ string) (int, string) {
			if strings.HasSuffix(r.URL.Path, path) {
				return http.StatusOK, answer
			}
			return 0, ""
		})
		requireUnavailable(t, ask(c), "returned a partial result")
	}
}

func TestPartialList(t *testing.T) {
	requireNoPartialResult(t, func(c *es.Client) error { return c.Each(t.Context(), "", nil) })
}

// TestRequestsAreMarkedAndCounted checks that Elasticsearch gets the request ID for its logs, and that only a refused
// request counts as an error.
func TestRequestsAreMarkedAndCounted(t *testing.T) {
	s, set := start(t).behindProxy(t)
	set(func(r *http.Request, body string) (int, string) {
		return refusing("", http.StatusTooManyRequests, "busy with "+r.Header.Get("X-Opaque-Id"))(r, body)
	})
	stats := metrics.New()
	c, err := es.New(es.Config{URL: s.url, Index: s.index}, stats, slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	defer c.Close()
	require.ErrorContains(t, c.Ready(requestid.With(t.Context(), "x1")), "busy with x1")
	set(func(*http.Request, string) (int, string) { return http.StatusCreated, "{}" })
	require.NoError(t, c.Create(t.Context(), es.Metadata{Name: "x", Version: 1}))
	page := httptest.NewRecorder()
	stats.ServeHTTP(page, nil)
	require.Contains(t, page.Body.String(), "\ngostore_elasticsearch_errors_total 2\n", "New and Ready")
	require.Contains(t, page.Body.String(), "\ngostore_elasticsearch_requests_total{status=\"201\"} 1\n")
}

func TestPasswordIsNotShown(t *testing.T) {
	s, set := start(t).behindProxy(t)
	set(refusing("", http.StatusUnauthorized, "unable to authenticate user [me]"))
	var log strings.Builder
	c := clientOf(t, es.Config{URL: strings.Replace(s.url, "://", "://me:secret@", 1), Index: s.index}, &log)
	err := errors.Join(c.Ready(t.Context()), errorOf(c.Add(t.Context(), es.Metadata{Name: "x"})))
	require.Error(t, err)
	require.NotContains(t, err.Error()+log.String(), "secret")
	for _, invalid := range []string{
		"http://me:se cret@host", "http://me:se/cret@host", "https://me:1#secret@host", "://me:secret@host",
	} {
		_, err := (&server{invalid, "x"}).newClient()
		require.Error(t, err, invalid)
		require.NotContains(t, err.Error(), "cret")
	}
}

// TestTLS connects to Elasticsearch over TLS, with a password in the URL. A client that does not know the server's CA
// must not send the password.
func TestTLS(t *testing.T) {
	s := start(t)
	sent := make(chan string, 1000)
	target, err := url.Parse(s.url)
	require.NoError(t, err)
	next := httputil.NewSingleHostReverseProxy(target)
	proxy := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		user, password, _ := r.BasicAuth()
		sent <- user + ":" + password
		next.ServeHTTP(w, r)
	}))
	proxy.TLS = issue(t, "ours")
	proxy.StartTLS()
	t.Cleanup(func() { proxy.CloseClientConnections(); proxy.Close() })
	cfg := es.Config{URL: strings.Replace(proxy.URL, "://", "://me:secret@", 1), Index: s.index}

	var log strings.Builder
	for _, secure := range []*tls.Config{nil, {RootCAs: issue(t, "others").RootCAs}} {
		cfg.TLS = secure
		err := clientOf(t, cfg, &log).Ready(t.Context())
		require.ErrorIs(t, err, es.ErrUnreachable)
		require.ErrorContains(t, err, "certificate signed by unknown authority")
		require.NotContains(t, err.Error(), "secret")
	}
	require.Empty(t, sent)

	cfg.TLS = &tls.Config{RootCAs: proxy.TLS.RootCAs}
	require.EqualValues(t, 1, add(t, clientOf(t, cfg, &log), es.Metadata{Name: "x"}))
	require.Equal(t, "me:secret", <-sent)
	require.NotContains(t, log.String(), "secret")
}

func issue(t *testing.T, name string) *tls.Config {
	config, err := certs.NewConfig(t.TempDir(), name)
	require.NoError(t, err)
	return config
}
