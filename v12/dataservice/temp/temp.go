// Package temp receives files in two phases. First it writes a file that is not visible yet. Then
// it commits or drops the file.
//
//	POST   /temp/NAME   (header Size) starts an upload and returns its ID, or 507 if there is no space
//	PATCH  /temp/ID     appends the body
//	PUT    /temp/ID     commits: the content is durable and visible to GET /objects/NAME; 204 if it already was
//	DELETE /temp/ID     drops it
//
// The API service sees the whole object, so it checks the hash, and commits only if the hash is
// right. The data service drops an upload that is not used for half an hour, and all uploads when
// it restarts. An ID that is unknown, or in use by another request, gets 404.
//
// Size is an upper bound, because the sender does not know how well the object will compress. With
// the header "Reserve: use", an upload may use the disk's reserved space, and with "Reserve: half"
// half of it. The journal sends the first for its changes. Repairs and checkpoints send the second.
package temp

import (
	"context"
	"log/slog"
	"net/http"
	"sync"
	"time"
	"uuid"

	"gostore/chapter12/dataservice/store"
	"gostore/chapter12/rs"
	"gostore/common/files"
	"gostore/common/httpd"
)

const (
	// lifetime is how long an upload may stay unused.
	lifetime = 30 * time.Minute
	// sweepInterval is the time between two searches for unused uploads.
	sweepInterval = time.Minute
)

// Uploads holds the uploads in progress. It is safe for concurrent use.
type Uploads struct {
	store *store.Store

	mu   sync.Mutex
	byID map[string]*upload
}

// upload is used by one request at a time: the one that took it out of Uploads.
type upload struct {
	name     string
	size     int64 // maximum number of bytes, as announced
	written  int64 // bytes received
	claim    store.Claim
	file     *files.Temp
	check    rs.Precheck // of the bytes received
	lastUsed time.Time
}

// NewUploads returns an Uploads that commits to store.
func NewUploads(store *store.Store) *Uploads {
	return &Uploads{store: store, byID: map[string]*upload{}}
}

// begin starts an upload with an empty file.
func (us *Uploads) begin(name string, size int64, claim store.Claim) (id string, err error) {
	// Until the upload has begun, its sender can still choose another data service.
	if err := us.store.RefuseIfUnreadable(name); err != nil {
		return "", err
	}

	file, err := us.store.Create(size, claim)
	if err != nil {
		return "", err
	}

	id = uuid.New().String()
	us.release(id, &upload{name: name, size: size, claim: claim, file: file})
	return id, nil
}

// commitFile stores the file of an upload, and reports whether it is new.
func (us *Uploads) commitFile(upload *upload) (isNew bool, err error) {
	if upload.claim == store.NoReserve {
		return us.store.CommitForClient(upload.file, upload.name, &upload.check)
	}
	return us.store.Commit(upload.file, upload.name)
}

// take removes an upload from those in progress, so that no other request can use it.
func (us *Uploads) take(id string) (*upload, error) {
	us.mu.Lock()
	defer us.mu.Unlock()

	upload, found := us.byID[id]
	if !found {
		return nil, httpd.Errorf(http.StatusNotFound, "there is no such upload, or it is in use")
	}

	delete(us.byID, id)
	return upload, nil
}

// release makes an upload available to the next request with its ID.
func (us *Uploads) release(id string, upload *upload) {
	us.mu.Lock()
	defer us.mu.Unlock()

	upload.lastUsed = time.Now()
	us.byID[id] = upload
}

// Sweep drops unused uploads until ctx is done.
func (us *Uploads) Sweep(ctx context.Context, log *slog.Logger) {
	ticker := time.NewTicker(sweepInterval)
	defer ticker.Stop()

	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}

		unused := us.takeUnusedSince(time.Now().Add(-lifetime))
		for _, upload := range unused {
			if err := upload.file.Drop(); err != nil {
				log.Warn("cannot drop an unused upload", "error", err)
			}
		}
	}
}

// takeUnusedSince removes and returns the uploads that were last used before cutoff.
func (us *Uploads) takeUnusedSince(cutoff time.Time) []*upload {
	us.mu.Lock()
	defer us.mu.Unlock()

	var unused []*upload
	for id, upload := range us.byID {
		if upload.lastUsed.Before(cutoff) {
			delete(us.byID, id)
			unused = append(unused, upload)
		}
	}
	return unused
}
