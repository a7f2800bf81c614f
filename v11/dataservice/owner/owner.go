// Package owner reserves an empty disk for the store that STORE_ID names. A store is one whole
// installation. The disk's heartbeats name that store, so all other stores ignore the disk. Nothing
// is written until the store accepts the disk, so the operator can still correct a typo.
package owner

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"gostore/common/files"
	"gostore/common/guard"
	"gostore/common/httpd"
	"gostore/common/peer"
)

// Guard keeps other stores away from a disk, even before the first write has bound the disk to a
// store.
type Guard struct {
	binding     *guard.Owner // knows the store that is recorded on the disk
	reservedFor string       // STORE_ID, or ""
}

// Open opens the directory root, and guards it for the store reservedFor. If reservedFor is "", the
// first store that writes gets the disk. The caller closes the directory.
func Open(ctx context.Context, root, reservedFor string) (*files.Dir, *Guard, error) {
	dir, err := files.Open(root)
	if err != nil {
		return nil, nil, err
	}

	g := &Guard{binding: guard.NewOwner(root, dir), reservedFor: reservedFor}
	if err := g.checkDisk(ctx, dir); err != nil {
		return nil, nil, errors.Join(err, dir.Close())
	}
	return dir, g, nil
}

// checkDisk returns an error if the disk is new and has failed, or if it belongs to another store
// than STORE_ID says.
func (g *Guard) checkDisk(ctx context.Context, dir *files.Dir) error {
	owner, _ := g.binding.Store(ctx) // the broker's client gets the same error, and reports it
	if owner == "" {
		// A new disk has nothing to serve, and must not join before it can store its ID.
		return dir.Failure()
	}

	if g.isReservedForOther(owner) {
		return fmt.Errorf(`STORE_ID=%.250q, but STORE_ROOT belongs to store %q: see "Two stores" in docs/operations.md`,
			g.reservedFor, owner)
	}
	return nil
}

// Store returns the store that the disk belongs to or is reserved for, or "". It returns what it
// knows even with an error.
func (g *Guard) Store(ctx context.Context) (string, error) {
	owner, err := g.binding.Store(ctx)
	if owner == "" {
		owner = g.reservedFor
	}
	return owner, err
}

// Handler returns 409 to other stores, before they can bind the disk. Another store may still know
// this address from an old disk.
func (g *Guard) Handler(next http.Handler) http.Handler {
	next = g.binding.Handler(next)
	refuse := httpd.Handler(func(http.ResponseWriter, *http.Request) error {
		return httpd.Errorf(http.StatusConflict, "data service is reserved for store %q", g.reservedFor)
	})

	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		sender := r.Header.Get(peer.StoreHeader)
		if sender != "" && g.isReservedForOther(sender) {
			refuse.ServeHTTP(w, r)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// isReservedForOther reports whether the disk is reserved, but not for this store.
func (g *Guard) isReservedForOther(store string) bool {
	return g.reservedFor != "" && g.reservedFor != store
}
