// Package temp receives files in two phases. First it writes a file that is not visible yet. Then it commits or drops
// the file.
//
//	POST   /temp/NAME   (header Size) starts an upload and returns its ID, or 507 if there is no space
//	PATCH  /temp/ID     appends the body
//	PUT    /temp/ID     commits: the content is durable and visible to GET /objects/NAME; 204 if it already was
//	DELETE /temp/ID     drops it
//
// The API service sees the whole object, so it checks the hash, and commits only if the hash is right. The data service
// drops an upload that is not used for half an hour, and all uploads when it restarts.
package temp

import (
	"context"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"github.com/google/uuid"

	"gostore/chapter12/dataservice/store"
	"gostore/common/files"
	"gostore/common/httpd"
)

const (
	lifetime = 30 * time.Minute // of an unused upload
	sweep    = time.Minute      // between two searches for unused uploads
)

// Uploads holds the uploads in progress. It is safe for concurrent use.
type Uploads struct {
	store *store.Store

	mu   sync.Mutex
	byID map[string]*upload
}

// upload is used by one request at a time: the one that took it out of Uploads.
type upload struct {
	name    string
	size    int64 // maximum number of bytes, as announced
	written int64 // bytes received
	file    *files.Temp
	used    time.Time
}

// NewUploads returns an Uploads that commits to store.
func NewUploads(store *store.Store) *Uploads {
	return &Uploads{store: store, byID: map[string]*upload{}}
}

// put makes an upload available to the next request with its ID.
func (us *Uploads) put(id string, u *upload) {
	us.mu.Lock()
	defer us.mu.Unlock()
	u.used = time.Now()
	us.byID[id] = u
}

func (us *Uploads) begin(name string, size int64, usesReserve bool) (id string, err error) {
	create := us.store.Create
	if usesReserve && !us.store.Retired {
		create = us.store.CreateInReserve
	}
	file, err := create(size)
	if err != nil {
		return "", err
	}
	id = uuid.NewString()
	us.put(id, &upload{name: name, size: size, file: file})
	return id, nil
}

// take removes an upload from those in progress, so that no other request can use it.
func (us *Uploads) take(id string) (*upload, error) {
	us.mu.Lock()
	defer us.mu.Unlock()
	u, there := us.byID[id]
	if !there {
		return nil, httpd.Errorf(http.StatusNotFound, "there is no such upload, or it is in use")
	}
	delete(us.byID, id)
	return u, nil
}

// Sweep drops unused uploads until ctx is done.
func (us *Uploads) Sweep(ctx context.Context, log *slog.Logger) {
	tick := time.NewTicker(sweep)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			for _, u := range us.takeOld(time.Now().Add(-lifetime)) {
				if err := u.file.Drop(); err != nil {
					log.Warn("cannot drop an unused upload", "error", err)
				}
			}
		}
	}
}

func (us *Uploads) takeOld(before time.Time) (old []*upload) {
	us.mu.Lock()
	defer us.mu.Unlock()
	for id, u := range us.byID {
		if u.used.Before(before) {
			delete(us.byID, id)
			old = append(old, u)
		}
	}
	return old
}
