package es_test

import (
	"crypto/tls"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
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

// passOn is the status with which a fault lets the proxy pass a request on to Elasticsearch.
const passOn = 0

// behindProxy returns the same server behind a proxy, and a function that sets the proxy's fault. A
// fault sees each request, and may return a status and a body in place of Elasticsearch.
func (s *server) behindProxy(t *testing.T) (*server, func(gate.Fault)) {
	proxyURL, setFault := gate.HTTP(t, s.url)
	return &server{url: proxyURL, index: s.index}, setFault
}

// refusing refuses all requests whose method and path begin with prefix.
func refusing(prefix string, status int, reason string) gate.Fault {
	return func(r *http.Request, _ string) (int, string) {
		if !strings.HasPrefix(r.Method+" "+r.URL.Path, prefix) {
			return passOn, ""
		}
		return status, fmt.Sprintf(`{"error":{"type":"exception","reason":%q},"status":%d}`, reason, status)
	}
}

// clientWithLog returns a client that logs to log, and is closed when the test ends.
func clientWithLog(t *testing.T, cfg es.Config, log io.Writer) *es.Client {
	client, err := es.New(cfg, metrics.New(), slog.New(slog.NewTextHandler(log, nil)))
	require.NoError(t, err)
	t.Cleanup(client.Close)
	return client
}

// withPassword adds the user "me" and the password "secret" to a URL.
func withPassword(serverURL string) string {
	return strings.Replace(serverURL, "://", "://me:secret@", 1)
}

// requireUnavailable checks that err is a 503 with Retry-After, and names the cause in one line.
func requireUnavailable(t *testing.T, err error, cause string) {
	t.Helper()

	var httpErr *httpd.Error
	require.ErrorAs(t, err, &httpErr)
	require.Equal(t, http.StatusServiceUnavailable, httpErr.Status)
	require.NotZero(t, httpErr.RetryAfter)
	require.Contains(t, httpErr.Message, cause)
	require.NotContains(t, err.Error(), "\n")
}

// TestUnreachable checks that a client starts without Elasticsearch, and then reports it as down.
func TestUnreachable(t *testing.T) {
	cfg := es.Config{URL: "http://me:secret@127.0.0.1:1", Index: "x"} // refuses connections
	client := clientWithLog(t, cfg, io.Discard)

	for range 3 {
		_, err := client.Add(t.Context(), es.Metadata{Name: "x"})
		require.ErrorIs(t, err, es.ErrUnreachable)
		require.NotContains(t, err.Error(), "secret")

		require.ErrorIs(t, client.Ready(t.Context()), es.ErrUnreachable)
		require.ErrorIs(t, client.Each(t.Context(), "x", nil), es.ErrUnreachable)
	}
}

// TestRefusal makes Elasticsearch refuse requests. Errors must contain the reason, and clients must
// recover.
func TestRefusal(t *testing.T) {
	s, setFault := newServer(t).behindProxy(t)
	reasons := map[int]string{
		400: "maximum shards open",
		401: "missing authentication credentials",
		403: "cluster read-only",
		429: "disk usage exceeded flood-stage watermark",
		503: "all shards failed",
	}

	for status, reason := range reasons {
		setFault(refusing("", status, reason))
		client := s.client(t)
		_, err := client.Add(t.Context(), es.Metadata{Name: reason})
		requireUnavailable(t, err, reason)
		requireUnavailable(t, client.Ready(t.Context()), reason)

		setFault(nil)
		require.EqualValues(t, 1, addVersion(t, client, es.Metadata{Name: reason}))
	}
}

// TestReadOnly blocks writes to the index, or to the cluster. Reads must work, even for a client
// that starts then.
func TestReadOnly(t *testing.T) {
	s, setFault := newServer(t).behindProxy(t)
	runningClient := s.client(t)
	addVersion(t, runningClient, es.Metadata{Name: "x"})
	s.send(t, http.MethodPut, "/@/_block/write", "")

	faults := map[string]gate.Fault{
		"index write (api)": nil, // Elasticsearch itself refuses
		"cluster read-only": func(r *http.Request, body string) (int, string) {
			if r.Method != http.MethodPut && !strings.HasSuffix(r.URL.Path, "/_bulk") {
				return passOn, ""
			}
			return refusing("", http.StatusForbidden, "cluster read-only")(r, body)
		},
	}
	for reason, fault := range faults {
		setFault(fault)
		for _, client := range []*es.Client{runningClient, s.client(t)} {
			_, err := client.Add(t.Context(), es.Metadata{Name: "x"})
			requireUnavailable(t, err, reason)

			_, err = client.Latest(t.Context(), "x")
			require.NoError(t, err, "a read fails while writes are blocked")
		}
	}
}

// requireNoPartialResult checks that read fails if a refresh or a search is incomplete.
func requireNoPartialResult(t *testing.T, read func(*es.Client) error) {
	s, setFault := newServer(t).behindProxy(t)
	client := s.client(t)
	require.NoError(t, read(client))

	partialResponses := []struct{ path, body string }{
		{path: "/_refresh", body: `{"_shards":{"total":2,"failed":1}}`},
		{path: "/_search", body: `{"_shards":{"total":2,"failed":1},"hits":{"hits":[]}}`},
		{path: "/_search", body: `{"timed_out":true,"hits":{"hits":[]}}`},
	}
	for _, response := range partialResponses {
		setFault(func(r *http.Request, _ string) (int, string) {
			if strings.HasSuffix(r.URL.Path, response.path) {
				return http.StatusOK, response.body
			}
			return passOn, ""
		})
		requireUnavailable(t, read(client), "returned a partial result")
	}
}

// TestPartialList checks that a list fails, rather than silently leaving out versions.
func TestPartialList(t *testing.T) {
	requireNoPartialResult(t, func(client *es.Client) error {
		return client.Each(t.Context(), "", nil)
	})
}

// TestPartialSkim checks the same for the listings of S3.
func TestPartialSkim(t *testing.T) {
	requireNoPartialResult(t, func(client *es.Client) error {
		if err := client.RefreshVersions(t.Context()); err != nil {
			return err
		}

		_, _, err := client.Skim(t.Context(), "", es.Position{}, 1)
		return err
	})
}

// TestRequestsAreMarkedAndCounted checks that Elasticsearch gets the request ID for its logs, and
// that only a refused request counts as an error.
func TestRequestsAreMarkedAndCounted(t *testing.T) {
	s, setFault := newServer(t).behindProxy(t)
	setFault(func(r *http.Request, body string) (int, string) {
		refuse := refusing("", http.StatusTooManyRequests, "busy with "+r.Header.Get("X-Opaque-Id"))
		return refuse(r, body)
	})

	stats := metrics.New()
	client, err := es.New(es.Config{URL: s.url, Index: s.index}, stats, slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	defer client.Close()

	err = client.Ready(requestid.With(t.Context(), "x1"))
	require.ErrorContains(t, err, "busy with x1", "Elasticsearch does not get the request ID")

	setFault(func(*http.Request, string) (int, string) { return http.StatusCreated, "{}" })
	require.Error(t, client.Ready(t.Context()), "the response describes no index")

	recorder := httptest.NewRecorder()
	stats.ServeHTTP(recorder, nil)
	page := recorder.Body.String()
	require.Contains(t, page, "\ngostore_elasticsearch_errors_total 2\n", "New and Ready must count one error each")
	require.Contains(t, page, "\ngostore_elasticsearch_requests_total{status=\"201\"} 1\n")
}

// TestPasswordIsNotShown checks that no error or log line has the password, even of an invalid URL.
func TestPasswordIsNotShown(t *testing.T) {
	s, setFault := newServer(t).behindProxy(t)
	setFault(refusing("", http.StatusUnauthorized, "unable to authenticate user [me]"))
	var log strings.Builder
	client := clientWithLog(t, es.Config{URL: withPassword(s.url), Index: s.index}, &log)

	err := client.Ready(t.Context())
	require.Error(t, err)
	require.NotContains(t, err.Error(), "secret")

	_, err = client.Add(t.Context(), es.Metadata{Name: "x"})
	require.Error(t, err)
	require.NotContains(t, err.Error(), "secret")
	require.NotContains(t, log.String(), "secret")

	invalidURLs := []string{
		"http://me:se cret@host",
		"http://me:se/cret@host",
		"http://me:1/secret@host", // a valid URL of the host "me"
		"https://me:1#secret@host",
		"://me:secret@host",
		"http://me:se,cret@host", // a comma separates addresses
	}
	for _, invalidURL := range invalidURLs {
		invalid := &server{url: invalidURL, index: "x"}
		_, err := invalid.newClient()
		require.Error(t, err, "New accepts the URL %q", invalidURL)
		require.NotContains(t, err.Error(), "cret")
	}
}

// TestTLS connects to Elasticsearch over TLS, with a password in the URL. A client that does not
// know the server's CA must not send the password.
func TestTLS(t *testing.T) {
	s := newServer(t)
	credentials := make(chan string, 1000)
	proxy := startTLSProxy(t, s.url, credentials)
	cfg := es.Config{URL: withPassword(proxy.URL), Index: s.index}
	var log strings.Builder

	otherCA := &tls.Config{RootCAs: newTLSConfig(t, "others").RootCAs}
	for _, tlsConfig := range []*tls.Config{nil, otherCA} {
		cfg.TLS = tlsConfig
		client := clientWithLog(t, cfg, &log)

		err := client.Ready(t.Context())
		require.ErrorIs(t, err, es.ErrUnreachable)
		require.ErrorContains(t, err, "certificate signed by unknown authority")
		require.NotContains(t, err.Error(), "secret")
	}
	require.Empty(t, credentials, "the password was sent to an unknown server")

	cfg.TLS = &tls.Config{RootCAs: proxy.TLS.RootCAs}
	client := clientWithLog(t, cfg, &log)
	require.EqualValues(t, 1, addVersion(t, client, es.Metadata{Name: "x"}))
	require.Equal(t, "me:secret", <-credentials)
	require.NotContains(t, log.String(), "secret")
}

// startTLSProxy puts TLS in front of a server, and sends "USER:PASSWORD" of each request to
// credentials.
func startTLSProxy(t *testing.T, serverURL string, credentials chan<- string) *httptest.Server {
	target, err := url.Parse(serverURL)
	require.NoError(t, err)
	forward := gate.NewProxy(target)

	proxy := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		user, password, _ := r.BasicAuth()
		credentials <- user + ":" + password
		forward.ServeHTTP(w, r)
	}))
	proxy.TLS = newTLSConfig(t, "ours")
	proxy.StartTLS()

	t.Cleanup(func() {
		proxy.CloseClientConnections()
		proxy.Close()
	})
	return proxy
}

// newTLSConfig returns a configuration with a new CA, and a certificate that it has signed.
func newTLSConfig(t *testing.T, name string) *tls.Config {
	config, err := certs.NewConfig(t.TempDir(), name)
	require.NoError(t, err)
	return config
}
