package app

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httputil"
	"net/url"

	"gostore/common/httpd"
	"gostore/common/metrics"
)

// startDebug serves DEBUG_ADDRESS, if it is set. The parts have metrics of the same names, so each
// has a path of its own: /api/metrics, /maintenance/metrics, /disk1/metrics and so on. /metrics and
// /debug/pprof are those of the API service, but a profile covers the whole process.
func (s *store) startDebug() error {
	if !s.cfg.debugAddress.IsSet() {
		return nil
	}
	listener, err := s.cfg.debugAddress.Listen(nil)
	if err != nil {
		return err
	}

	log := slog.New(s.log.handler("debug", slog.LevelWarn))
	transport := &http.Transport{DialContext: s.network.Dial, DisableKeepAlives: true}
	proxyTo := func(p part) http.Handler {
		target := &url.URL{Scheme: "http", Host: innerAddress(p.port + debugOffset)}
		return &httputil.ReverseProxy{
			Rewrite:   func(r *httputil.ProxyRequest) { r.SetURL(target) },
			Transport: transport,
			ErrorLog:  slog.NewLogLogger(log.Handler(), slog.LevelWarn),
		}
	}

	mux := http.NewServeMux()
	mux.Handle("/", proxyTo(s.apiService()))
	for _, p := range append(s.dataServices(), s.apiService(), s.maintenance()) {
		mux.Handle("/"+p.name+"/metrics", http.StripPrefix("/"+p.name, proxyTo(p)))
	}

	s.startTask(func(ctx context.Context) error {
		if err := httpd.Serve(ctx, listener, mux, metrics.New(), log); err != nil {
			return fmt.Errorf("DEBUG_ADDRESS is no longer served: %w", err)
		}
		return nil
	})
	return nil
}
