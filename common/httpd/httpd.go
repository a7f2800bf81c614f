// Package httpd runs the HTTP servers of go-store. It adds what every server needs: routes that
// leave paths unchanged, one-line errors, request IDs, a log line and metrics for each request,
// timeouts for stalled clients, a limit on connections, and a graceful shutdown.
package httpd

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"gostore/common/metrics"
	"gostore/common/requestid"
)

// HeaderTimeout is how long a server waits for the whole header of a request. It also closes a new
// connection on which nothing arrives for that long.
const HeaderTimeout = 10 * time.Second

const (
	idleTimeout    = 2 * time.Minute  // between two requests on one connection
	drainTimeout   = 10 * time.Second // for requests in flight during a shutdown
	cutOffTimeout  = 4 * time.Second  // for their handlers, after the connections were closed
	maxHeaderBytes = 32 << 10
)

// Serve serves HTTP on listener until ctx is done. Then it closes the listener, gives requests in
// progress up to 10 s to finish, and returns nil. The handlers of uploads that it cuts off get 4 s
// more, to save what they have received. It returns an error if the listener fails. For TLS, the
// listener must come from NewTLSListener. Only the rules of a Port limit connections and hosts.
func Serve(ctx context.Context, listener net.Listener, handler http.Handler, stats *metrics.Set,
	log *slog.Logger) error {
	return serve(ctx, listener, withPortRules(handler), stats, log)
}

// serve is Serve for a handler that applies the rules of the Port itself.
func serve(ctx context.Context, listener net.Listener, handler http.Handler, stats *metrics.Set,
	log *slog.Logger) error {
	// Requests outlive ctx, so that they can finish during the shutdown.
	uploadsCtx, cancelUploads := context.WithCancel(context.WithoutCancel(ctx))
	othersCtx, cancelOthers := context.WithCancel(context.WithoutCancel(ctx))

	var running atomic.Int64
	defer func() {
		cancelOthers() // they have nothing to save
		awaitHandlers(&running)
		cancelUploads()
	}()

	// A request passes through these from the last to the first.
	handler = withMetrics(handler, stats.HTTP())
	handler = withLog(handler, log)
	handler = withRequestID(handler)
	handler = withContext(uploadsCtx, othersCtx, handler)
	handler = withCount(&running, handler)
	handler = withoutTrailers(handler)
	handler = withFieldLimit(handler) // first, so that huge requests do not queue for the log

	log.Info("listening", "address", listener.Addr().String())
	server := &http.Server{
		Handler:             handler,
		ReadHeaderTimeout:   HeaderTimeout,
		IdleTimeout:         idleTimeout,
		MaxHeaderBytes:      maxHeaderBytes,
		MaxHeaderValueCount: maxFields,
		ConnContext:         withSocket,
		ConnState:           trackState,
		ErrorLog:            slog.NewLogLogger(log.Handler(), slog.LevelWarn),
	}
	shed := &shedReporter{count: stats.ConnectionsShed(), log: log}
	return serveUntilDone(ctx, server, limitingListener{Listener: listener, shed: shed, log: log}, log)
}

// serveUntilDone runs server until ctx is done or the listener fails, and then shuts it down.
func serveUntilDone(ctx context.Context, server *http.Server, listener net.Listener, log *slog.Logger) error {
	ctx, cancel := context.WithCancel(ctx)
	stopped := make(chan error, 1)
	go func() {
		<-ctx.Done()
		stopped <- shutDown(server, log)
	}()

	serveErr := server.Serve(listener)
	if errors.Is(serveErr, http.ErrServerClosed) {
		serveErr = nil
	}

	cancel() // if the listener has failed, the shutdown has not begun yet
	stopErr := <-stopped
	return errors.Join(serveErr, stopErr)
}

// shutDown lets the requests in progress finish. After drainTimeout it closes their connections.
func shutDown(server *http.Server, log *slog.Logger) error {
	ctx, cancel := context.WithTimeout(context.Background(), drainTimeout)
	defer cancel()

	err := server.Shutdown(ctx)
	if errors.Is(err, context.DeadlineExceeded) {
		log.Warn("requests cut off", "after", drainTimeout)
		return server.Close()
	}
	return err
}

// withCount counts the handlers that are running.
func withCount(running *atomic.Int64, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		running.Add(1)
		defer running.Add(-1)

		next.ServeHTTP(w, r)
	})
}

// awaitHandlers waits until no handler is running. It gives up after cutOffTimeout, because a
// handler may hang on a disk.
func awaitHandlers(running *atomic.Int64) {
	deadline := time.Now().Add(cutOffTimeout)
	for running.Load() > 0 && time.Now().Before(deadline) {
		time.Sleep(10 * time.Millisecond)
	}
}

// withContext gives each request a context that lasts until the handler returns or its parent is
// canceled. The parent is uploadsCtx if the request has a body, and otherwise othersCtx.
//
// The context of net/http ends too early: at the read deadline, or when the client closes its half
// of the connection, even if it still waits for the response. If a client has really left, reading
// its body or writing the response fails. Everything else in a handler has its own timeout.
func withContext(uploadsCtx, othersCtx context.Context, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		parent := othersCtx
		if r.ContentLength != 0 {
			parent = uploadsCtx
		}

		ctx, cancel := context.WithCancel(parent)
		defer cancel()

		ctx = context.WithValue(ctx, connectionKey{}, r.Context())
		next.ServeHTTP(w, r.WithContext(ctx))
	})
}

// connectionKey is the key under which a request keeps its original context, for HasHungUp.
type connectionKey struct{}

// HasHungUp reports whether the client of a request without a body has closed the connection, or
// its half of it.
func HasHungUp(r *http.Request) bool {
	connectionCtx, ok := r.Context().Value(connectionKey{}).(context.Context)
	return ok && connectionCtx.Err() != nil
}

// withRequestID gives each request an ID, taken from its header if that is valid, and adds it to
// the response.
func withRequestID(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx := requestid.With(r.Context(), r.Header.Get(requestid.Header))
		w.Header().Set(requestid.Header, requestid.Of(ctx))
		next.ServeHTTP(w, r.WithContext(ctx))
	})
}

// Scheme returns "https", or "http" if secure is nil.
func Scheme(secure *tls.Config) string {
	if secure == nil {
		return "http"
	}
	return "https"
}
