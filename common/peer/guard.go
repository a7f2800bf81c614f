package peer

import (
	"context"
	"errors"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"

	"gostore/common/files"
	"gostore/common/httpd"
)

// StoreHeader carries the identity of the store that sends a request.
const StoreHeader = "Gostore-Store"

// NamesStore reports whether a request carries the identity of a store, as those from chapter 3 on do.
func NamesStore(r *http.Request) bool { return r.Header.Get(StoreHeader) != "" }

// Guard protects a data service from other stores. A STORE_ROOT belongs to the first store that writes to it. The
// file "store" records the identity of that store.
type Guard struct {
	dir      *files.Dir
	path     string
	err      error        // from reading the file
	owner    atomic.Value // a string; "" while there is no owner
	adopting sync.Mutex   // held by adopt
}

// NewGuard returns the guard of root, which is open as dir.
func NewGuard(root string, dir *files.Dir) *Guard {
	g := &Guard{dir: dir, path: filepath.Join(root, "store")}
	line, err := os.ReadFile(g.path)
	if !errors.Is(err, fs.ErrNotExist) {
		g.err = err
	}
	g.owner.Store(strings.TrimSpace(string(line)))
	return g
}

// Store returns the identity of the owner, or "" if there is none yet.
func (g *Guard) Store(context.Context) (string, error) { return g.owner.Load().(string), g.err }

// Handler returns 409 to requests from other stores, and passes all others to next. A request without an identity,
// for example from curl, cannot delete stored data.
func (g *Guard) Handler(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := g.admit(r); err != nil {
			httpd.Handler(func(http.ResponseWriter, *http.Request) error { return err }).ServeHTTP(w, r)
			return
		}
		next.ServeHTTP(w, r)
	})
}

func (g *Guard) admit(r *http.Request) error {
	sender := r.Header.Get(StoreHeader)
	if sender != "" && (r.Method == http.MethodPost || r.Method == http.MethodPut) {
		if err := g.adopt(sender); err != nil {
			return err
		}
	}
	owner, err := g.Store(r.Context())
	removes := r.Method == http.MethodDelete && !strings.HasPrefix(r.URL.Path, "/temp/")
	unknown := sender == "" || owner == ""
	if err == nil && (unknown && removes || !unknown && sender != owner) {
		err = httpd.Errorf(http.StatusConflict, "data service belongs to store %q, but the request is from %q", owner, sender)
	}
	return err
}

// adopt makes store the owner if there is none yet. The new owner is durable when adopt returns.
func (g *Guard) adopt(store string) error {
	g.adopting.Lock()
	defer g.adopting.Unlock()
	if g.err != nil || g.owner.Load() != "" {
		return g.err
	}
	if err := g.dir.Write(g.path, []byte(store+"\n")); err != nil {
		return err
	}
	g.owner.Store(store)
	return nil
}
