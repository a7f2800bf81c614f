package httpd

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"gostore/common/requestid"
)

// Routes selects a handler by the first segment of the path: "objects" for /objects/NAME. It does not use
// http.ServeMux, which cleans paths: a name like ".." would get a redirect instead of an error.
type Routes map[string]http.Handler

func (routes Routes) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	first, _, _ := strings.Cut(strings.TrimPrefix(r.URL.EscapedPath(), "/"), "/")
	handler, ok := routes[first]
	if !ok {
		Errorf(http.StatusNotFound, "there is no /%s here: try /%s", first, strings.Join(sortedKeys(routes), ", /")).write(w)
		return
	}
	answer := record(w)
	Name(answer, first)
	handler.ServeHTTP(answer, r)
}

// Name sets the handler name that a request gets in the metrics.
func Name(w http.ResponseWriter, name string) { record(w).handler = name }

// Methods selects a handler by the method of the request. HEAD falls back to GET.
type Methods map[string]Handler

func (methods Methods) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	handler, ok := methods[r.Method]
	if !ok && r.Method == http.MethodHead {
		handler, ok = methods[http.MethodGet]
	}
	if !ok {
		allowed := methods.allowed()
		w.Header().Set("Allow", allowed)
		Errorf(http.StatusMethodNotAllowed, "%s is not supported here: use %s", r.Method, allowed).write(w)
		return
	}
	handler.ServeHTTP(w, r)
}

func (methods Methods) allowed() string {
	all := maps.Clone(methods)
	if get, ok := all[http.MethodGet]; ok {
		all[http.MethodHead] = get
	}
	return strings.Join(sortedKeys(all), ", ")
}

func sortedKeys[V any](m map[string]V) []string {
	return slices.Sorted(maps.Keys(m))
}

// Handler handles a request. If it returns an error before it has written anything, the client gets that error (see
// AsError). If the response has already begun, the connection is cut, so the client does not mistake half a body for
// a whole one.
type Handler func(w http.ResponseWriter, r *http.Request) error

func (handle Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	answer := record(w)
	answer.err = handle(answer, r)
	switch {
	case answer.err == nil:
	case answer.status != 0:
		panic(http.ErrAbortHandler) // cuts the connection; net/http recovers and logs nothing
	default:
		maps.DeleteFunc(answer.Header(), ofBody)
		AsError(answer.err).write(answer)
	}
}

// ofBody reports whether an error response must drop a header, because it may describe the body that was not sent. Only
// the request ID and the headers for CORS stay.
func ofBody(name string, _ []string) bool {
	return name != requestid.Header && name != "Vary" && !strings.HasPrefix(name, corsPrefix)
}

// Health handles GET /healthz. It returns 503 with the error of the first failing check, or 200 and the number of
// requests that are waiting in Admit.
func Health(checks ...func() error) http.Handler {
	return Methods{http.MethodGet: func(w http.ResponseWriter, _ *http.Request) error {
		for _, check := range checks {
			if err := check(); err != nil {
				return Unavailable("%v", err)
			}
		}
		text := "ok\n"
		if n := record(w).waiting.Get(); n > 0 {
			text = fmt.Sprintf("ok, but %.0f requests are waiting for others to finish\n", n)
		}
		_, err := io.WriteString(w, text)
		return err
	}}
}

// Checked responds with the error of check. If there is none, it passes the request to next.
func Checked(next http.Handler, check func(*http.Request) error) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := check(r); err != nil {
			refuse := Handler(func(http.ResponseWriter, *http.Request) error { return err })
			refuse.ServeHTTP(w, r)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// AwaitReady waits until check returns nil. It gives up after 5 s, so that the server can start, and /healthz can say
// what is wrong.
func AwaitReady(ctx context.Context, check func() error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	for check() != nil && ctx.Err() == nil {
		time.Sleep(20 * time.Millisecond)
	}
}

// isScrape reports whether a request collects metrics.
func isScrape(r *http.Request) bool { return r.URL.Path == "/metrics" && r.Method == http.MethodGet }

// isHealthCheck reports whether a request is a health check.
func isHealthCheck(r *http.Request) bool {
	return r.URL.Path == "/healthz" && (r.Method == http.MethodGet || r.Method == http.MethodHead)
}
