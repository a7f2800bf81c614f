// Package guard protects a data service from an operator's mistakes: a copy of a disk that runs
// beside the original, and requests from another store. [Index] protects an API service from an
// empty Elasticsearch.
package guard

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"

	"gostore/common/files"
	"gostore/common/httpd"
	"gostore/common/metrics"
	"gostore/common/peer"
	"gostore/common/rabbitmq"
)

// Guard protects one data service.
type Guard struct {
	detector *detector
	protect  func(next http.Handler) http.Handler // refuses the requests of other stores
}

// New returns the guard of root, which is open as dir. The data service belongs to no store, as in
// chapter 2, and refuses requests that name one. Call New before broker runs.
func New(broker *rabbitmq.Client, address, root string, dir *files.Dir, log *slog.Logger) *Guard {
	cloneDetector := newDetector(broker, address, root, dir, log)
	return &Guard{detector: cloneDetector, protect: refuseStores}
}

// Ownership knows which store a data service belongs to.
type Ownership interface {
	// Store returns the identity of that store, or "" if there is none yet.
	Store(ctx context.Context) (string, error)
	// Handler refuses the requests of other stores, and passes the rest to next.
	Handler(next http.Handler) http.Handler
}

// With makes the data service ignore the messages and refuse the requests of all stores but its
// owner. It returns g.
func (g *Guard) With(owner Ownership) *Guard {
	g.detector.broker.Store = owner.Store
	g.protect = owner.Handler
	return g
}

// Serve serves the requests that the data service may accept, like httpd.Serve. If another data
// service turns out to run on a copy of the disk, it stops and returns an error.
func (g *Guard) Serve(ctx context.Context, listener net.Listener, handler http.Handler, stats *metrics.Set) error {
	ctx, stop := context.WithCancel(ctx)

	detectorDone := make(chan error, 1)
	go func() {
		err := g.detector.listen(ctx)
		if err != nil {
			stop()
		}
		detectorDone <- err
	}()

	serveErr := httpd.Serve(ctx, listener, g.protect(handler), stats, g.detector.log)

	stop()
	cloneErr := <-detectorDone
	return errors.Join(serveErr, cloneErr)
}

// DiskID returns the ID of the root. Only a copy of it has the same one.
func (g *Guard) DiskID() string { return g.detector.id }

// Await waits until Serve has found no copy of the disk, or until ctx is done. It returns DiskID.
func (g *Guard) Await(ctx context.Context) string {
	select {
	case <-g.detector.admitted:
	case <-ctx.Done():
	}
	return g.DiskID()
}

// Ready returns an error while Await would wait.
func (g *Guard) Ready() error {
	if !g.detector.isAdmitted() {
		return errors.New("just started, checking that no other data service runs on a copy of STORE_ROOT")
	}
	return nil
}

// refuseStores refuses requests that name a store, as those of chapter 3 and later do.
func refuseStores(next http.Handler) http.Handler {
	return httpd.Checked(next, func(r *http.Request) error {
		if r.Header.Get(peer.StoreHeader) != "" {
			return httpd.Errorf(http.StatusBadRequest, "a data service of chapter 2 does not serve later chapters")
		}
		return nil
	})
}
