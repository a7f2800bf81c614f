package httpd

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/common/metrics"
)

// sendTus passes a request such as "HEAD /uploads/x" through withTus. override may be "".
func sendTus(next http.Handler, request, override string) *httptest.ResponseRecorder {
	method, path, _ := strings.Cut(request, " ")
	r := httptest.NewRequest(method, path, nil)
	if override != "" {
		r.Header.Set(methodOverride, override)
	}

	response := httptest.NewRecorder()
	withTus(next).ServeHTTP(response, r)
	return response
}

// TestTusRefusals refuses requests before their handler, as a guard does. After a 503 for its HEAD,
// a tus client would give up what it has uploaded.
func TestTusRefusals(t *testing.T) {
	refuse := Checked(http.NotFoundHandler(), func(*http.Request) error { return Unavailable("busy") })

	for _, test := range []struct {
		request, override string
		status            int
		version, cache    string
	}{
		{"POST /objects/cat", "", http.StatusServiceUnavailable, TusVersion, ""},
		{"PATCH /uploads/token", "", http.StatusServiceUnavailable, TusVersion, ""},
		{"HEAD /uploads/token", "", http.StatusLocked, TusVersion, "no-store"},
		{"POST /uploads/token", "HEAD", http.StatusLocked, TusVersion, "no-store"},
		{"HEAD /objects/cat", "", http.StatusServiceUnavailable, "", ""},
		{"POST /versions/cat", "", http.StatusServiceUnavailable, "", ""},
	} {
		got := sendTus(refuse, test.request, test.override)

		assert.Equal(t, test.status, got.Code, test.request)
		assert.Equal(t, test.version, got.Header().Get("Tus-Resumable"), test.request)
		assert.Equal(t, test.cache, got.Header().Get("Cache-Control"), test.request)
	}
}

// TestMethodOverride checks which method a guard and its handler see. "" stands for a refusal.
func TestMethodOverride(t *testing.T) {
	for _, test := range []struct{ request, override, want string }{
		{"POST /uploads/token", "PATCH", "PATCH"},
		{"OPTIONS /uploads/token", "DELETE", "DELETE"},
		{"POST /objects/cat", "OPTIONS", "OPTIONS"},
		{"GET /objects/cat", "OPTIONS", "OPTIONS"},
		{"PUT /objects/cat", "POST", "POST"},
		{"DELETE /objects/cat", "DELETE", "DELETE"},
		{"POST /objects/cat", "PATCH", ""},
		{"POST /objects/cat", "DELETE", ""},
		{"POST /objects/cat", "GET", ""},
		{"GET /objects/cat", "POST", ""},
		{"OPTIONS /objects/cat", "POST", ""},
		{"PROPFIND /objects/cat", "POST", ""},
		{"DELETE /objects/cat", "POST", ""},
		{"OPTIONS /versions/cat", "GET", "OPTIONS"},
	} {
		seen := ""
		handler := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { seen = r.Method })
		got := sendTus(handler, test.request, test.override)

		assert.Equal(t, test.want, seen, "%s as %s", test.request, test.override)
		assert.Equal(t, test.want == "", got.Code == http.StatusMethodNotAllowed)
	}
}

// TestTusRefusalOfPort checks that the rules of tus also hold if the Port refuses a request.
func TestTusRefusalOfPort(t *testing.T) {
	port := withoutRules()
	port.Hosts = NewHosts()
	listener := port.Listener(listen(t))

	var serving sync.WaitGroup
	defer serving.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	serving.Go(func() {
		assert.NoError(t, ServeTus(ctx, listener, http.NotFoundHandler(), metrics.New(), slog.New(slog.DiscardHandler)))
	})

	r, err := http.NewRequestWithContext(ctx, http.MethodHead, "http://"+listener.Addr().String()+"/uploads/x", nil)
	require.NoError(t, err)
	r.Host = "unknown.example"
	response, err := http.DefaultClient.Do(r)
	require.NoError(t, err)
	defer response.Body.Close() // it is empty

	require.Equal(t, http.StatusForbidden, response.StatusCode)
	require.Equal(t, TusVersion, response.Header.Get("Tus-Resumable"))
}
