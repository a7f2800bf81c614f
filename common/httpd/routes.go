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

// Routes selects a handler by the first segment of the path: "objects" for /objects/NAME. It does
// not use http.ServeMux, which cleans paths: a name like ".." would get a redirect instead of an
// error.
type Routes map[string]http.Handler

func (routes Routes) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	route := routeOf(r)
	handler, ok := routes[route]
	if !ok {
		known := strings.Join(sortedKeys(routes), ", /")
		Errorf(http.StatusNotFound, "there is no /%.80s here: try /%s", route, known).write(w)
		return
	}

	response := recorderOf(w)
	response.handler = route
	handler.ServeHTTP(response, r)
}

// routeOf returns the first segment of a request's path.
func routeOf(r *http.Request) string {
	path := strings.TrimPrefix(r.URL.EscapedPath(), "/")
	route, _, _ := strings.Cut(path, "/")
	return route
}

// SetRouteName sets the handler name that a request gets in the metrics.
func SetRouteName(w http.ResponseWriter, name string) { recorderOf(w).handler = name }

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
		Errorf(http.StatusMethodNotAllowed, "%.80s is not supported here: use %s", r.Method, allowed).write(w)
		return
	}

	handler.ServeHTTP(w, r)
}

// allowed returns the value of the header Allow, such as "GET, HEAD, PUT".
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

// Handler handles a request. If it returns an error before it has written anything, the client gets
// that error (see AsError). If the response has already begun, the connection is cut, so the client
// does not mistake half a body for a whole one.
type Handler func(w http.ResponseWriter, r *http.Request) error

func (handle Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	response := recorderOf(w)
	response.err = handle(response, r)
	if response.err == nil {
		return
	}

	hasBegun := response.status != 0
	if hasBegun {
		panic(http.ErrAbortHandler) // cuts the connection; net/http recovers and logs nothing
	}

	dropBodyHeaders(response.Header())
	AsError(response.err).write(response)
}

// dropBodyHeaders prepares header for an error response. It deletes all fields that may describe
// the body that was not sent. Only the request ID and the fields for CORS and tus stay.
func dropBodyHeaders(header http.Header) {
	for name := range header {
		isForCORS := name == "Vary" || strings.HasPrefix(name, "Access-Control-")
		isForTus := name == "Tus-Resumable" || name == "Upload-Expires"
		if name != requestid.Header && !isForCORS && !isForTus {
			delete(header, name)
		}
	}
}

// Health handles GET /healthz. It returns 503 with the error of the first failing check, or 200 and
// the number of requests that are waiting for others to finish.
func Health(checks ...func() error) http.Handler {
	get := func(w http.ResponseWriter, _ *http.Request) error {
		for _, check := range checks {
			if err := check(); err != nil {
				return Unavailable("%v", err)
			}
		}

		text := "ok\n"
		if waiting := recorderOf(w).waiting.Get(); waiting > 0 {
			text = fmt.Sprintf("ok, but %.0f requests are waiting for others to finish\n", waiting)
		}
		_, err := io.WriteString(w, text)
		return err
	}

	return Methods{http.MethodGet: get}
}

// Checked passes a request to next if check accepts it. Otherwise it responds with check's error.
func Checked(next http.Handler, check func(*http.Request) error) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := check(r); err != nil {
			// A Handler sends its error, and also records it for the log.
			refuse := Handler(func(http.ResponseWriter, *http.Request) error { return err })
			refuse.ServeHTTP(w, r)
			return
		}

		next.ServeHTTP(w, r)
	})
}

// Observed calls observe after next has responded, with the status that next has sent, or 0, and
// the error of its Handler. It skips responses that were cut off.
func Observed(next http.Handler, observe func(r *http.Request, status int, err error)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		response := recorderOf(w)
		next.ServeHTTP(response, r)
		observe(r, response.status, response.err)
	})
}

// AwaitReady waits until check returns nil. It gives up after 5 s, so that the server can start,
// and /healthz can say what is wrong.
func AwaitReady(ctx context.Context, check func() error) {
	const (
		readyTimeout = 5 * time.Second
		pollInterval = 20 * time.Millisecond
	)

	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()

	for check() != nil && ctx.Err() == nil {
		time.Sleep(pollInterval)
	}
}
