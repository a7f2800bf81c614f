// Package gate refuses all requests while the metadata index in Elasticsearch is lost or outdated.
// An empty index would say that no object exists, and an old one that a private bucket is public.
// It also refuses them while the index has another format.
package gate

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"gostore/chapter12/cluster/members"
	"gostore/chapter12/es"
	"gostore/chapter12/internal/fresh"
	"gostore/chapter12/rs"
	"gostore/common/httpd"
)

// maxAge is how long a check of the index counts.
const maxAge = time.Second

// maxLag is how far the disks' counter may get ahead while the index cannot be checked. Maintenance
// takes minutes to raise it that far, unless it adopts a recovered index.
const maxLag = 100

var (
	errUnconfirmed = httpd.Unavailable("too few data services are alive to confirm that the metadata is up to date")
	errNoCounter   = errors.New("cannot read the counter")
)

// index is what a gate needs of an es.Client.
type index interface {
	Recheck(ctx context.Context) error
	StoreID(ctx context.Context) (string, error)
}

// heartbeats is what a gate needs of members.Members.
type heartbeats interface {
	Ready() error
	Live() ([]string, error)
	CheckStore(ctx context.Context) error
	Counters() map[string]int64
	LastCounters() map[string]int64
}

// Gate admits or refuses requests. All requests of one second share a check. It is safe for
// concurrent use.
type Gate struct {
	index        index
	loadCounter  func(context.Context) (es.Counter, error)
	dataServices heartbeats
	check        *fresh.Check

	isOpen  atomic.Bool
	storeID atomic.Value // a string: the ID that the index had at the last check

	acceptedCounter atomic.Int64 // of the index, when it was last up to date
}

// New returns a closed gate. Once Run is running, it opens at the first check that succeeds.
func New(esClient *es.Client, dataServices *members.Members) *Gate {
	loadCounter := func(ctx context.Context) (es.Counter, error) {
		return esClient.Counter().Load(ctx) // concurrent checks must not share a document
	}
	return newGate(esClient, loadCounter, dataServices)
}

func newGate(index index, loadCounter func(context.Context) (es.Counter, error), dataServices heartbeats) *Gate {
	g := &Gate{index: index, loadCounter: loadCounter, dataServices: dataServices}
	g.check = fresh.NewCheck(g.openOrClose, maxAge)
	return g
}

// Admit returns nil if the gate is open after a recent check. It never refuses because of a check
// that had ended before the call, so a refusal ends with its cause.
func (g *Gate) Admit(ctx context.Context) error {
	// The counter needs all copies of all shards, and clients do not. Its check is being repeated.
	lastErr := g.check.Last()
	if g.isOpen.Load() && errors.Is(lastErr, errNoCounter) {
		return nil
	}

	age := maxAge
	if !g.isOpen.Load() || isUnreachable(lastErr) {
		age = 0
	}

	err := g.check.Await(ctx, age)

	// The request would only wait for the same Elasticsearch again, or find it back and unchecked.
	isUnchecked := isUnreachable(err) || ctx.Err() != nil
	if g.isOpen.Load() && !isUnchecked {
		return nil
	}
	return err
}

// isUnreachable reports whether a check has got no response at all from Elasticsearch.
func isUnreachable(err error) bool {
	return errors.Is(err, es.ErrUnreachable) && !errors.Is(err, errNoCounter)
}

// openOrClose opens the gate once data services have confirmed the index, and closes it if the
// index is wrong or left behind. Other errors, such as a server that is down, do not close it.
func (g *Gate) openOrClose(ctx context.Context) error {
	if err := g.checkIndex(ctx); err != nil {
		isWrong := errors.Is(err, es.ErrLost) || errors.Is(err, es.ErrOutdated)
		if isWrong || es.IsOtherFormat(err) || errors.Is(err, errUnconfirmed) || g.isLeftBehind() {
			g.isOpen.Store(false)
		}
		return err
	}

	g.isOpen.Store(true)
	return nil
}

// isLeftBehind reports whether the store has gone on without us, perhaps on another Elasticsearch.
// If ours is down and returns, no request may reach it before the next check.
func (g *Gate) isLeftBehind() bool {
	onDisks := es.ConfirmedCounter(g.dataServices.Counters())
	return onDisks > g.acceptedCounter.Load()+maxLag
}

// checkIndex returns nil if the index is usable and up to date, and the data services belong to the
// same store. It closes the gate if the index has another ID than at the last check.
func (g *Gate) checkIndex(ctx context.Context) error {
	if err := g.index.Recheck(ctx); err != nil {
		return err
	}

	// A new ID means that the index was replaced. CheckStore would not notice that while all data
	// services are down.
	storeID, _ := g.index.StoreID(ctx) // cannot fail after Recheck has succeeded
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
	lastHeard := es.ConfirmedCounter(g.dataServices.LastCounters())
	counter, err := g.loadCounter(ctx)
	if err != nil {
		return fmt.Errorf("%w: %w", errNoCounter, err)
	}

	if err := counter.Check(onDisks); err != nil {
		return err
	}

	// An index does not become current because the disks that know better fall silent.
	if counter.Value < lastHeard && len(onDisks) < rs.DataShards {
		return errUnconfirmed
	}

	g.acceptedCounter.Store(counter.Value)
	return nil
}

// Run makes the checks, until ctx is done.
func (g *Gate) Run(ctx context.Context) {
	g.check.Run(ctx)
}

// Refresh brings Problem up to date.
func (g *Gate) Refresh(ctx context.Context) {
	g.check.Refresh(ctx, maxAge)
}

// Problem returns why this API service cannot serve clients, or nil. It sends no request, but relies
// on the last check.
func (g *Gate) Problem() error {
	if err := g.check.Last(); err != nil {
		return err
	}

	live, err := g.dataServices.Live()
	if err != nil {
		return err
	}
	if len(live) < rs.DataShards {
		return fmt.Errorf("it knows only %d live data services", len(live))
	}
	return nil
}

// Handler passes the requests that the gate admits to next.
func (g *Gate) Handler(next http.Handler) http.Handler {
	return httpd.Checked(next, func(r *http.Request) error {
		return g.Admit(r.Context())
	})
}
