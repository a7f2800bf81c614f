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

// Owner protects a data service from other stores. A STORE_ROOT belongs to the first store that writes to it. The
// file "store" records the identity of that store.
type Owner struct {
	dir      *files.Dir
	path     string
	err      error        // from reading the file
	store    atomic.Value // a string; "" while there is no owner
	adopting sync.Mutex   // held by adopt
}

// NewOwner reads the owner of root, which is open as dir.
func NewOwner(root string, dir *files.Dir) *Owner {
	o := &Owner{dir: dir, path: filepath.Join(root, "store")}
	line, err := os.ReadFile(o.path)
	if !errors.Is(err, fs.ErrNotExist) {
		o.err = err
	}
	o.store.Store(strings.TrimSpace(string(line)))
	return o
}

// Store returns the identity of the owner, or "" if there is none yet.
func (o *Owner) Store(context.Context) (string, error) { return o.store.Load().(string), o.err }

// Handler returns 409 to requests from other stores, and passes all others to next. A request without an identity,
// for example from curl, cannot delete stored data.
func (o *Owner) Handler(next http.Handler) http.Handler { return httpd.Checked(next, o.admit) }

func (o *Owner) admit(r *http.Request) error {
	sender := r.Header.Get(peer.StoreHeader)
	if sender != "" && (r.Method == http.MethodPost || r.Method == http.MethodPut) {
		if err := o.adopt(sender); err != nil {
			return err
		}
	}
	owner, err := o.Store(r.Context())
	removes := r.Method == http.MethodDelete && !strings.HasPrefix(r.URL.Path, "/temp/") || r.URL.Query().Has("removable")
	unknown := sender == "" || owner == ""
	if err == nil && (unknown && removes || !unknown && sender != owner) {
		err = httpd.Errorf(http.StatusConflict, "data service belongs to store %q, but the request is from %q", owner, sender)
	}
	return err
}

// adopt makes store the owner if there is none yet. The new owner is durable when adopt returns.
func (o *Owner) adopt(store string) error {
	o.adopting.Lock()
	defer o.adopting.Unlock()
	if o.err != nil || o.store.Load() != "" {
		return o.err
	}
	if err := o.dir.Write(o.path, []byte(store+"\n")); err != nil {
		return err
	}
	o.store.Store(store)
	return nil
}
