// Package owner reserves an empty disk for the store that STORE_ID names. Its heartbeats name that store, so all others
// ignore it. Nothing is written until the store accepts the disk, so the operator can still correct a typo.
package owner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"

	"gostore/common/files"
	"gostore/common/guard"
	"gostore/common/httpd"
	"gostore/common/peer"
)

// Guard keeps other stores away from a disk, even before the first write has bound it to its own.
type Guard struct {
	bound *guard.Owner
	named string
}

// Open opens a root, and guards it for the named store, or for the first one that writes if named is "". The caller
// closes the directory.
func Open(ctx context.Context, root, named string) (*files.Dir, *Guard, error) {
	dir, err := files.Open(root)
	if err != nil {
		return nil, nil, err
	}
	bound := guard.NewOwner(root, dir)
	switch owner, _ := bound.Store(ctx); { // the broker reports the error
	case owner == "": // it has nothing to serve, and must not join before it can store its ID
		err = dir.Failure()
	case named != "" && owner != named:
		err = fmt.Errorf("STORE_ID=%.250q, but STORE_ROOT belongs to store %q: see docs/operations.md", named, owner)
	}
	if err != nil {
		return nil, nil, errors.Join(err, dir.Close())
	}
	return dir, &Guard{bound, named}, nil
}

// Store returns the store that the disk belongs to or is reserved for, or "".
func (g *Guard) Store(ctx context.Context) (string, error) {
	owner, err := g.bound.Store(ctx)
	return cmp.Or(owner, g.named), err
}

// Handler returns 409 to other stores, before they can bind the disk. One may still know this address from an old disk.
func (g *Guard) Handler(next http.Handler) http.Handler {
	next = g.bound.Handler(next)
	refuse := httpd.Handler(func(http.ResponseWriter, *http.Request) error {
		return httpd.Errorf(http.StatusConflict, "data service is reserved for store %q", g.named)
	})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if sender := r.Header.Get(peer.StoreHeader); sender != "" && g.named != "" && sender != g.named {
			refuse.ServeHTTP(w, r)
			return
		}
		next.ServeHTTP(w, r)
	})
}
