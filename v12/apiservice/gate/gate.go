// Package gate refuses all requests while the index is lost or outdated. An empty index would say that no object
// exists, and an old one that a private bucket is public.
package gate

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

// Gate admits or refuses requests. An open gate costs a request nothing. It is safe for concurrent use.
type Gate struct {
	metadata     *es.Client
	dataServices *members.Members
	isOpen       atomic.Bool
	store        atomic.Value // its identity at the last check
}

// New returns a closed gate. It opens at the first check that succeeds.
func New(metadata *es.Client, dataServices *members.Members) *Gate {
	return &Gate{metadata: metadata, dataServices: dataServices}
}

// Admit returns an error for the client if the gate is closed.
func (g *Gate) Admit(ctx context.Context) error {
	if g.isOpen.Load() {
		return nil
	}
	return g.check(ctx)
}

// check opens the gate once data services have confirmed the index, and closes it if the index is known to be wrong.
func (g *Gate) check(ctx context.Context) error {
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

// Watch checks the index every second, until ctx is done.
func (g *Gate) Watch(ctx context.Context) {
	for ctx.Err() == nil {
		_ = g.check(ctx) // requests report the error
		select {
		case <-ctx.Done():
		case <-time.After(time.Second):
		}
	}
}

// Handler passes the requests that the gate admits to next.
func (g *Gate) Handler(next http.Handler) http.Handler {
	return httpd.Checked(next, func(r *http.Request) error { return g.Admit(r.Context()) })
}
