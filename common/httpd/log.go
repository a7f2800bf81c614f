package httpd

import (
	"errors"
	"io"
	"log/slog"
	"net/http"
	"os"
	"sync/atomic"
	"time"

	"gostore/common/metrics"
)

// logged writes one log line after each request.
func logged(next http.Handler, log *slog.Logger) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		answer := record(w)
		start := time.Now()
		defer func() { answer.log(r, log, time.Since(start)) }() // even if a panic cuts the connection
		next.ServeHTTP(answer, r)
	})
}

// Note adds a field to the log line of a request.
func Note(w http.ResponseWriter, key, value string) {
	answer := record(w)
	answer.notes = append(answer.notes, slog.String(key, value))
}

// record wraps w in a recorder, unless it is one already.
func record(w http.ResponseWriter) *recorder {
	if answer, ok := w.(*recorder); ok {
		return answer
	}
	return &recorder{ResponseWriter: w, waiting: &metrics.Gauge{}}
}

// recorder remembers the outcome of a request for Handler, the log and the metrics.
type recorder struct {
	http.ResponseWriter
	waiting  *metrics.Gauge // requests that wait in Admit
	handler  string         // name of the route, or ""
	notes    []slog.Attr
	status   int // 0 until the header has been written
	bytes    int64
	received atomic.Int64 // bytes of the request's body
	err      error        // returned by the handler
	failed   error        // returned by a write
}

func (a *recorder) WriteHeader(status int) {
	if status >= http.StatusOK { // 1xx responses are not final
		a.status = status
	}
	a.ResponseWriter.WriteHeader(status)
}

func (a *recorder) Write(p []byte) (int, error) {
	a.begun()
	n, err := a.ResponseWriter.Write(p)
	a.bytes += int64(n)
	if err != nil {
		a.failed = err
	}
	return n, err
}

// fileRecorder adds ReadFrom to a recorder, so that io.Copy can hand it a whole file.
type fileRecorder struct{ *recorder }

func (a fileRecorder) ReadFrom(f io.Reader) (int64, error) {
	a.begun()
	n, err := io.Copy(a.ResponseWriter, f)
	a.bytes += n
	if err != nil {
		a.failed = err
	}
	return n, err
}

// Unwrap gives http.ResponseController access to the original writer.
func (a *recorder) Unwrap() http.ResponseWriter { return a.ResponseWriter }

func (a *recorder) begun() {
	if a.status == 0 {
		a.status = http.StatusOK
	}
}

// clientLeft reports whether a write failed because the client closed the connection. A client that has only
// stopped reading is still there.
func (a *recorder) clientLeft() bool {
	return a.failed != nil && !errors.Is(a.failed, os.ErrDeadlineExceeded)
}

// cut reports whether the handler failed after it had sent a success status.
func (a *recorder) cut() bool { return a.err != nil && a.status < http.StatusBadRequest }

func (a *recorder) log(r *http.Request, log *slog.Logger, took time.Duration) {
	a.begun() // an empty response is a 200 too
	attrs := []slog.Attr{
		slog.String("method", r.Method), slog.String("path", r.URL.EscapedPath()), slog.Int("status", a.status),
		slog.Int64("bytes", a.bytes), slog.Duration("took", took), slog.String("from", r.RemoteAddr),
	}
	attrs = append(attrs, a.notes...)
	if a.err != nil {
		attrs = append(attrs, slog.String("error", a.err.Error()))
	}
	level, message := a.level(r)
	log.LogAttrs(r.Context(), level, message, attrs...)
}

func (a *recorder) level(r *http.Request) (level slog.Level, message string) {
	switch {
	case isHealthCheck(r), (isScrape(r) || r.URL.Path == "/maintenance/clock") && a.status == http.StatusOK:
		return slog.LevelDebug, "request" // these arrive every few seconds
	case a.clientLeft():
		return slog.LevelInfo, "client left"
	case a.status >= http.StatusInternalServerError, a.cut():
		return slog.LevelWarn, "request"
	}
	return slog.LevelInfo, "request"
}
