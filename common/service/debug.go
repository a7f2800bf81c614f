package service

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"net/http/pprof"

	"gostore/common/httpd"
	"gostore/common/metrics"
)

const (
	maxDebugConnections = 64
	maxDebugBytes       = 4 << 20
)

// serveDebug serves metrics and net/http/pprof until ctx is done:
//
//	DEBUG_ADDRESS=127.0.0.1:6060 …   and   curl http://127.0.0.1:6060/metrics
//	                                 or    go tool pprof http://127.0.0.1:6060/debug/pprof/profile
func serveDebug(ctx context.Context, listener net.Listener, stats *metrics.Set, log *slog.Logger) {
	mux := http.NewServeMux()
	mux.Handle("/metrics", stats)
	mux.HandleFunc("/debug/pprof/", pprof.Index)
	mux.HandleFunc("/debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("/debug/pprof/trace", pprof.Trace)

	// These requests are counted in a set of their own, because they don't come from clients.
	if err := httpd.Serve(ctx, listener, mux, metrics.New(), log); err != nil {
		log.Error("DEBUG_ADDRESS is no longer served", "error", err)
	}
}

// DebugAddress returns DEBUG_ADDRESS. It must be a loopback address, because a profile reveals what
// the process does.
func (e *Env) DebugAddress() Address {
	address := e.OptionalAddress("DEBUG_ADDRESS", "loopback host:port for /metrics and /debug/pprof")

	isLoopback := address.host == "localhost" || net.ParseIP(address.host).IsLoopback()
	if address.IsSet() && !isLoopback {
		e.Invalidf("DEBUG_ADDRESS=%s: not a loopback address with a port, like 127.0.0.1:6060", address)
	}

	// It has a limit of its own, so that it still answers when the service is overloaded.
	address.rules.Connections = httpd.NewConnections(maxDebugConnections, maxDebugBytes)
	return address
}
