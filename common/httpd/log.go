package httpd

import (
	"errors"
	"io"
	"log/slog"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"gostore/common/metrics"
)

// withLog writes one log line after each request.
func withLog(next http.Handler, log *slog.Logger) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		response := recorderOf(w)
		response.logger = log
		start := time.Now()
		defer func() { // even if a panic cuts the connection
			response.log(r, time.Since(start))
		}()

		next.ServeHTTP(response, r)
	})
}

// recorderOf wraps w in a recorder, unless it is one already.
func recorderOf(w http.ResponseWriter) *recorder {
	if response, ok := w.(*recorder); ok {
		return response
	}
	return &recorder{ResponseWriter: w, waiting: &metrics.Gauge{}}
}

// recorder remembers the outcome of a request for Handler, the log and the metrics.
type recorder struct {
	http.ResponseWriter
	waiting *metrics.Gauge // the server's requests that wait for a permit
	handler string         // name of the route, or ""
	logger  *slog.Logger   // nil outside Serve
	notes   []slog.Attr    // more fields for the log line
	routine []int          // statuses that are not logged: see MarkRoutine

	finishHeader func(http.Header) // if not nil, it runs just before the header is sent
	deadline     time.Time         // of the whole transfer, or zero: see LimitTransfer
	isTusHead    bool              // the request asks for the offset of an upload: see ServeTus

	status   int          // 0 until the header has been written
	sent     int64        // bytes of the response's body
	received atomic.Int64 // bytes of the request's body
	err      error        // returned by the handler
	writeErr error        // returned by a write
}

func (rec *recorder) WriteHeader(status int) {
	if rec.isTusHead {
		status = finishTusHead(rec.Header(), status)
	}
	if status >= http.StatusOK { // 1xx responses are not final
		rec.begin(status)
	}
	rec.ResponseWriter.WriteHeader(status)
}

func (rec *recorder) Write(p []byte) (int, error) {
	rec.markBegun()

	n, err := rec.ResponseWriter.Write(p)
	rec.sent += int64(n)
	if err != nil {
		rec.writeErr = err
	}
	return n, err
}

// fileRecorder adds ReadFrom to a recorder, so that io.Copy can hand it a whole file.
type fileRecorder struct{ *recorder }

func (rec fileRecorder) ReadFrom(file io.Reader) (int64, error) {
	rec.markBegun()

	n, err := io.Copy(rec.ResponseWriter, file)
	rec.sent += n
	if err != nil {
		rec.writeErr = err
	}
	return n, err
}

// Unwrap gives http.ResponseController access to the original writer.
func (rec *recorder) Unwrap() http.ResponseWriter { return rec.ResponseWriter }

// markBegun records the 200 that net/http sends if the handler has not chosen a status.
func (rec *recorder) markBegun() {
	if rec.status == 0 {
		rec.begin(http.StatusOK)
	}
}

func (rec *recorder) begin(status int) {
	rec.status = status
	if rec.finishHeader != nil {
		rec.finishHeader(rec.Header())
	}
}

// clientLeft reports whether a write failed because the client closed the connection. A client that
// has only stopped reading is still there.
func (rec *recorder) clientLeft() bool {
	return rec.writeErr != nil && !errors.Is(rec.writeErr, os.ErrDeadlineExceeded)
}

// wasCut reports whether the handler failed after it had sent a success status.
func (rec *recorder) wasCut() bool { return rec.err != nil && rec.status < http.StatusBadRequest }

// log writes the log line of a finished request.
func (rec *recorder) log(r *http.Request, took time.Duration) {
	rec.markBegun() // an empty response is a 200 too

	attrs := []slog.Attr{
		Field("method", r.Method),
		Field("path", WithoutToken(r.URL.EscapedPath())), // the query may have a signature
		slog.Int("status", rec.status),
		slog.Int64("bytes", rec.sent),
		slog.Duration("took", took),
		slog.String("from", r.RemoteAddr),
	}
	attrs = append(attrs, rec.notes...)
	if rec.err != nil {
		attrs = append(attrs, Field("error", rec.err.Error()))
	}

	level, message := rec.levelAndMessage(r)
	rec.logger.LogAttrs(r.Context(), level, message, attrs...)
}

// WithoutToken shortens the secret token in the path of a resumable upload (chapter 6). What is left
// tells uploads apart. It goes by the token's form, because the request may have reached no route.
func WithoutToken(path string) string {
	const (
		route       = "/uploads/"
		tokenDigits = 64
		shownDigits = 8
	)

	prefix, token, _ := strings.Cut(path, route)
	afterDigits := strings.TrimLeft(token, "0123456789abcdef")
	if len(token)-len(afterDigits) < tokenDigits {
		return path
	}
	return prefix + route + token[:shownDigits] + "..."
}

// levelAndMessage returns how to log a finished request.
func (rec *recorder) levelAndMessage(r *http.Request) (slog.Level, string) {
	switch {
	case rec.isRoutine(r):
		return slog.LevelDebug, "request"
	case rec.clientLeft():
		return slog.LevelInfo, "client left"
	case rec.status >= http.StatusInternalServerError, rec.wasCut():
		return slog.LevelWarn, "request"
	default:
		return slog.LevelInfo, "request"
	}
}

// isRoutine reports whether such a request arrives every few seconds, and would flood the log.
func (rec *recorder) isRoutine(r *http.Request) bool {
	if slices.Contains(rec.routine, rec.status) {
		return !rec.wasCut()
	}
	if len(rec.notes) > 0 {
		return false // in S3, which notes the account, the paths below are buckets and keys
	}

	switch r.URL.Path {
	case "/_health":
		return rec.handler == "healthz"
	case "/healthz":
		return r.Method == http.MethodGet || r.Method == http.MethodHead
	case "/metrics":
		return r.Method == http.MethodGet && rec.status == http.StatusOK
	case "/maintenance/clock":
		return rec.status == http.StatusOK
	default:
		return false
	}
}
