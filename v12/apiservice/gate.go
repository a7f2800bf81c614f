package main

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"sync/atomic"
	"time"

	"gostore/chapter12/apiservice/members"
	"gostore/chapter12/es"
	"gostore/common/httpd"
)

// gate refuses all requests while the index is lost or outdated. An empty index would say that no object exists, and an
// old one that a private bucket is public. An open gate costs a request nothing. It is safe for concurrent use.
type gate struct {
	metadata     *es.Client
	dataServices *members.Members
	isOpen       atomic.Bool
	store        atomic.Value // its identity at the last check
}

// admit returns an error for the client if the gate is closed.
func (g *gate) admit(ctx context.Context) error {
	if g.isOpen.Load() {
		return nil
	}
	return g.check(ctx)
}

// check opens the gate once data services have confirmed the index, and closes it if the index is known to be wrong.
func (g *gate) check(ctx context.Context) error {
	err := g.metadata.Ready(ctx)
	if err == nil {
		if store, _ := g.metadata.Store(ctx); g.store.Swap(store) != store {
			g.isOpen.Store(false) // all data services may be down, so that none can object
		}
		err = cmp.Or(g.dataServices.CheckStore(ctx), g.dataServices.Ready())
	}
	if err == nil || errors.Is(err, es.ErrLost) || errors.Is(err, es.ErrOutdated) {
		g.isOpen.Store(err == nil)
	}
	return err
}

// watch checks the index every second, until ctx is done.
func (g *gate) watch(ctx context.Context) {
	for ctx.Err() == nil {
		_ = g.check(ctx) // requests report the error
		select {
		case <-ctx.Done():
		case <-time.After(time.Second):
		}
	}
}

func (g *gate) handler(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := g.admit(r.Context()); err != nil {
			httpd.Handler(func(http.ResponseWriter, *http.Request) error { return err }).ServeHTTP(w, r)
			return
		}
		next.ServeHTTP(w, r)
	})
}
