package guard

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
	"gostore/common/peer"
)

// Owner protects a data service from other stores. A STORE_ROOT belongs to the first store that
// writes to it. The file "store" records the identity of that store.
type Owner struct {
	dir      *files.Dir
	path     string       // of the file "store"
	readErr  error        // from reading that file
	identity atomic.Value // a string; "" while there is no owner
	adoptMu  sync.Mutex   // lets only one store become the owner
}

// NewOwner reads the owner of root, which is open as dir.
func NewOwner(root string, dir *files.Dir) *Owner {
	owner := &Owner{dir: dir, path: filepath.Join(root, "store")}

	line, err := os.ReadFile(owner.path)
	if !errors.Is(err, fs.ErrNotExist) {
		owner.readErr = err
	}
	owner.identity.Store(strings.TrimSpace(string(line)))

	return owner
}

// Store returns the identity of the owner, or "" if there is none yet.
func (o *Owner) Store(context.Context) (string, error) {
	identity := o.identity.Load().(string)
	return identity, o.readErr
}

// Handler returns 409 to requests from other stores, and passes all others to next. A request
// without an identity, for example from curl, cannot delete stored data.
func (o *Owner) Handler(next http.Handler) http.Handler { return httpd.Checked(next, o.checkSender) }

// checkSender returns a 409 if the store that has sent r may not do so. The first store that writes
// becomes the owner.
func (o *Owner) checkSender(r *http.Request) error {
	sender := r.Header.Get(peer.StoreHeader)
	isWrite := r.Method == http.MethodPost || r.Method == http.MethodPut
	if sender != "" && isWrite {
		if err := o.adopt(sender); err != nil {
			return err
		}
	}

	owner, err := o.Store(r.Context())
	if err != nil {
		return err
	}

	bothKnown := sender != "" && owner != ""
	if bothKnown && sender == owner {
		return nil
	}
	if !bothKnown && !isRemoval(r) {
		return nil
	}
	return httpd.Errorf(http.StatusConflict,
		"data service belongs to store %q, but the request is from %q", owner, sender)
}

// isRemoval reports whether r deletes stored data, or asks whether it may. An unfinished upload in
// /temp/ is not stored data.
func isRemoval(r *http.Request) bool {
	deletes := r.Method == http.MethodDelete && !strings.HasPrefix(r.URL.Path, "/temp/")
	return deletes || r.URL.Query().Has("removable")
}

// adopt makes store the owner if there is none yet. The new owner is durable when adopt returns.
func (o *Owner) adopt(store string) error {
	o.adoptMu.Lock()
	defer o.adoptMu.Unlock()

	if o.readErr != nil {
		return o.readErr
	}
	if o.identity.Load() != "" {
		return nil
	}

	if err := o.dir.Write(o.path, []byte(store+"\n")); err != nil {
		return err
	}
	o.identity.Store(store)
	return nil
}
