// Package gate refuses all requests while the metadata index in Elasticsearch is lost or outdated.
// An empty index would say that no object exists, and an old one that a private bucket is public.
package gate

import (
	"context"
	"errors"
	"net/http"
	"sync/atomic"
	"time"

	"gostore/chapter12/apiservice/members"
	"gostore/chapter12/es"
	"gostore/chapter12/rs"
	"gostore/common/httpd"
)

// Gate admits or refuses requests. An open gate costs a request nothing. It is safe for concurrent
// use.
type Gate struct {
	esClient     *es.Client
	dataServices *members.Members
	isOpen       atomic.Bool
	wasOutdated  atomic.Bool  // at the last comparison with the disks
	storeID      atomic.Value // a string: the ID that the index had at the last check
}

// New returns a closed gate. It opens at the first check that succeeds.
func New(esClient *es.Client, dataServices *members.Members) *Gate {
	return &Gate{esClient: esClient, dataServices: dataServices}
}

// Admit returns nil if the gate is open. Otherwise it checks the index again, and returns the error
// of that check.
func (g *Gate) Admit(ctx context.Context) error {
	if g.isOpen.Load() {
		return nil
	}
	return g.openOrClose(ctx)
}

// openOrClose opens the gate once data services have confirmed the index, and closes it if the
// index is known to be wrong. Other errors, such as a server that is down, do not close it.
func (g *Gate) openOrClose(ctx context.Context) error {
	if err := g.checkIndex(ctx); err != nil {
		if errors.Is(err, es.ErrLost) || errors.Is(err, es.ErrOutdated) {
			g.isOpen.Store(false)
		}
		return err
	}

	g.isOpen.Store(true)
	return nil
}

// checkIndex returns nil if the index is usable and up to date, and the data services belong to the
// same store. It closes the gate if the index has another ID than at the last check.
func (g *Gate) checkIndex(ctx context.Context) error {
	if err := g.esClient.Ready(ctx); err != nil {
		return err
	}

	// A new ID means that the index was replaced. CheckStore would not notice that while all data
	// services are down.
	storeID, _ := g.esClient.StoreID(ctx) // cannot fail after Ready has succeeded
	previousID := g.storeID.Swap(storeID)
	if previousID != storeID {
		g.isOpen.Store(false)
	}

	if err := g.dataServices.CheckStore(ctx); err != nil {
		return err
	}

	// A few heartbeats are enough to close the gate, but opening it needs the complete list.
	listErr := g.dataServices.Ready()
	if err := g.checkCounter(ctx); err != nil {
		return err
	}
	return listErr
}

// checkCounter compares the counter in the index with those in the heartbeats.
func (g *Gate) checkCounter(ctx context.Context) error {
	onDisks := g.dataServices.Counters()
	counter, err := g.esClient.Counter().Load(ctx)
	if err != nil {
		return err
	}

	if err := counter.Check(onDisks); err != nil {
		g.wasOutdated.Store(true)
		return err
	}

	// An index does not become current because the disks that know better fall silent.
	if g.wasOutdated.Load() && len(onDisks) < rs.DataShards {
		return httpd.Unavailable("too few data services are alive to confirm that the metadata is up to date")
	}
	g.wasOutdated.Store(false)
	return nil
}

// Watch checks the index every second, until ctx is done.
func (g *Gate) Watch(ctx context.Context) {
	for ctx.Err() == nil {
		_ = g.openOrClose(ctx) // requests report the error

		select {
		case <-ctx.Done():
		case <-time.After(time.Second):
		}
	}
}

// Handler passes the requests that the gate admits to next.
func (g *Gate) Handler(next http.Handler) http.Handler {
	return httpd.Checked(next, func(r *http.Request) error {
		return g.Admit(r.Context())
	})
}
