package httpd

import (
	"context"
	"log/slog"
	"net"
	"net/http"

	"gostore/common/metrics"
)

// TusVersion is the version of tus, the protocol of resumable uploads (chapter 6).
const TusVersion = "1.0.0"

const methodOverride = "X-HTTP-Method-Override"

// ServeTus is like Serve, for an API that starts resumable uploads at /objects/NAME and continues
// them at /uploads/TOKEN. It applies the rules of tus that also hold for a request that is refused
// before it reaches its handler:
//
//   - X-HTTP-Method-Override replaces the method. So signatures and permissions apply to the
//     method that takes effect.
//   - The response has the header Tus-Resumable.
//   - The response to a HEAD of an upload may not be cached. It has the status 423 instead of 503,
//     because after a 503 tus-js-client would start a new upload.
func ServeTus(ctx context.Context, listener net.Listener, handler http.Handler, stats *metrics.Set,
	log *slog.Logger) error {
	return serve(ctx, listener, withTus(withPortRules(handler)), stats, log)
}

// withTus applies the rules that ServeTus lists.
func withTus(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !isForUpload(r) && !isTusCreation(r) {
			next.ServeHTTP(w, r)
			return
		}

		response := recorderOf(w)
		response.Header().Set("Tus-Resumable", TusVersion)

		if method := r.Header.Get(methodOverride); method != "" {
			AddLogField(response, "override", method)
			if !mayOverride(r, method) {
				Handler(refuseOverride).ServeHTTP(response, r)
				return
			}

			r = r.WithContext(r.Context()) // a copy, so that the caller's request stays unchanged
			r.Method = method
		}

		response.isTusHead = r.Method == http.MethodHead && isForUpload(r)
		next.ServeHTTP(response, r)
	})
}

// finishTusHead completes the header of the response to a HEAD, and returns the status to send.
func finishTusHead(header http.Header, status int) int {
	header.Set("Cache-Control", "no-store")

	if status == http.StatusServiceUnavailable {
		return http.StatusLocked
	}
	return status
}

func isForUpload(r *http.Request) bool { return routeOf(r) == "uploads" }

// isTusCreation reports whether a tus client has sent r to the URL that starts uploads.
func isTusCreation(r *http.Request) bool {
	hasTusHeader := r.Header.Get("Tus-Resumable") != "" || r.Header.Get(methodOverride) != ""
	return routeOf(r) == "objects" && (r.Method == http.MethodPost || hasTusHeader)
}

// mayOverride reports whether r may be handled as if it had this method. An upload starts at the
// URL of its object, which a proxy may protect by method. So only a write may stand for a POST there.
func mayOverride(r *http.Request, method string) bool {
	if isForUpload(r) || method == r.Method || method == http.MethodOptions {
		return true
	}

	isWrite := r.Method == http.MethodPut || r.Method == http.MethodPatch
	return isWrite && method == http.MethodPost
}

func refuseOverride(_ http.ResponseWriter, r *http.Request) error {
	err := Errorf(http.StatusMethodNotAllowed, "%.80s cannot stand for %.80s here: start an upload with POST, "+
		"and send later requests to its Location", r.Method, r.Header.Get(methodOverride))
	err.Header = http.Header{"Allow": {"OPTIONS, POST"}}
	return err
}
