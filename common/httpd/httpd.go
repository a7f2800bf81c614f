// Package httpd runs the HTTP servers of go-store. It adds what every server needs: routes that leave paths
// unchanged, one-line errors, request IDs, a log line and metrics for each request, timeouts for stalled clients, and
// a graceful shutdown.
package httpd

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"time"

	"gostore/common/metrics"
	"gostore/common/requestid"
)

const (
	headerTimeout = 10 * time.Second // for the whole header of a request
	idleTimeout   = 2 * time.Minute  // between two requests on one connection
	drainTimeout  = 10 * time.Second // for requests in flight during a shutdown
	maxHeader     = 32 << 10         // bytes
)

// Serve serves HTTP on listener until ctx is done. Then it closes the listener, gives requests in progress up to 10 s
// to finish, and returns nil. It returns an error if the listener fails.
func Serve(ctx context.Context, listener net.Listener, handler http.Handler, stats *metrics.Set,
	log *slog.Logger) error {
	handler = counted(handler, stats.HTTP())
	requests, cutOff := context.WithCancel(context.WithoutCancel(ctx))
	defer cutOff()
	log.Info("listening", "address", listener.Addr().String())
	server := &http.Server{
		Handler:           untilAnswered(requests, identified(logged(handler, log))),
		ReadHeaderTimeout: headerTimeout,
		ReadTimeout:       stallTimeout, // also for bodies, until a Body sets other deadlines
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    maxHeader,
		ErrorLog:          slog.NewLogLogger(log.Handler(), slog.LevelWarn),
	}
	ctx, cancel := context.WithCancel(ctx)
	stopped := make(chan error, 1)
	go func() {
		<-ctx.Done()
		stopped <- drain(server, log)
	}()
	err := server.Serve(listener)
	if errors.Is(err, http.ErrServerClosed) {
		err = nil
	}
	cancel() // the server may have failed
	return errors.Join(err, <-stopped)
}

// untilAnswered gives each request a context that lasts until the handler returns or requests is canceled. The
// context of net/http ends too early: at the read deadline, or when the client closes its half of the connection,
// even if it still waits for the response. If a client has really left, reading its body or writing the response
// fails. Everything else in a handler has its own timeout.
func untilAnswered(requests context.Context, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithCancel(requests)
		defer cancel()
		next.ServeHTTP(w, r.WithContext(context.WithValue(ctx, connectedKey{}, r.Context())))
	})
}

type connectedKey struct{}

// HasHungUp reports whether the client of a request without a body has closed the connection, or its half of it.
func HasHungUp(r *http.Request) bool {
	connected, known := r.Context().Value(connectedKey{}).(context.Context)
	return known && connected.Err() != nil
}

// identified gives each request an ID, taken from its header if that is valid, and adds it to the response.
func identified(next http.Handler) http.Handler {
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

func drain(server *http.Server, log *slog.Logger) error {
	ctx, cancel := context.WithTimeout(context.Background(), drainTimeout)
	defer cancel()
	err := server.Shutdown(ctx)
	if errors.Is(err, context.DeadlineExceeded) {
		log.Warn("requests cut off", "after", drainTimeout)
		return server.Close()
	}
	return err
}
