// Package uploads implements resumable uploads. It supports the protocol tus 1.0.0
// (https://tus.io/protocols/resumable-upload) with the extensions creation, creation-with-upload,
// expiration and termination.
//
//	POST    /objects/NAME   starts an upload; Location in the response is /uploads/TOKEN
//	HEAD    /uploads/TOKEN  returns the offset to resume from
//	PATCH   /uploads/TOKEN  appends the body at that offset; the last byte adds the version
//	DELETE  /uploads/TOKEN  ends the upload
//	OPTIONS                 returns what is supported
//
// An upload cuts the object into consecutive pieces. The API service stores each piece like the
// body of a PUT, and then creates a numbered document that records it. If two requests append at
// the same offset, only one can create the document with the next number, and the other fails. API
// services need no other coordination: any of them can continue an upload.
package uploads

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"sync"
	"time"

	"gostore/chapter11/apiservice/accounts"
	"gostore/chapter11/apiservice/leases"
	"gostore/chapter11/apiservice/objects"
	"gostore/chapter11/es"
	"gostore/common/httpd"
)

const (
	// contentType marks a request whose body has bytes of the object.
	contentType = "application/offset+octet-stream"
	// patchTimeout is how long HEAD waits for a running PATCH. If the client of the PATCH has
	// disconnected, the PATCH ends sooner.
	patchTimeout = 20 * time.Second
)

// Service handles uploads. It is safe for concurrent use.
type Service struct {
	blobs    *objects.Blobs
	esClient *es.Client
	cutter   *cutter
	maxIdle  time.Duration

	leaseClient *leases.Client

	runningPatches sync.Map // by upload ID: a channel that is closed when the PATCH ends
}

// Config has the settings of a Service.
type Config struct {
	MaxIdle  time.Duration // an upload expires if it stores nothing for this long
	SpoolDir string        // pieces without a buffer wait in this directory

	MemoryLimit int64 // of the process, in bytes
}

// New returns a Service.
func New(blobs *objects.Blobs, esClient *es.Client, leaseClient *leases.Client, cfg Config) *Service {
	return &Service{
		blobs:    blobs,
		esClient: esClient,
		cutter:   newCutter(cfg.SpoolDir, buffersFor(cfg.MemoryLimit)),
		maxIdle:  cfg.MaxIdle,

		leaseClient: leaseClient,
	}
}

// Creation returns the methods of /objects/NAME that start uploads.
func (s *Service) Creation() httpd.Methods {
	return httpd.Methods{
		http.MethodPost:    withTusVersion(s.create),
		http.MethodOptions: options,
	}
}

// Handler serves /uploads/TOKEN. Like Creation, it relies on httpd.ServeTus.
func (s *Service) Handler() http.Handler {
	return httpd.Methods{
		http.MethodHead:    withTusVersion(s.head),
		http.MethodPatch:   withTusVersion(s.patch),
		http.MethodDelete:  withTusVersion(s.delete),
		http.MethodOptions: options,
	}
}

// create starts an upload. If the request has a body, create appends it.
func (s *Service) create(w http.ResponseWriter, r *http.Request) error {
	first, err := parseCreation(r)
	if err != nil {
		return err
	}

	token := accounts.SignToken(r.Context(), newToken())
	upload, err := s.begin(r.Context(), token, first)
	if err != nil {
		return err
	}

	// The URL is relative, so that no header of the client or a proxy can make it point to another
	// server.
	w.Header().Set("Location", "/uploads/"+token)

	if r.Header.Get("Content-Type") == contentType {
		body := httpd.NewBody(w, r)
		if err := upload.appendWithinBudget(r.Context(), body, r.ContentLength); err != nil {
			return err
		}
	} else if upload.size() == 0 { // no PATCH will follow
		if err := upload.finish(r.Context()); err != nil {
			return err
		}
	}

	upload.setHeaders(w)
	w.WriteHeader(http.StatusCreated)
	return nil
}

// setHeaders tells the client how far the upload is, when it expires, and which version it has
// added.
func (u *upload) setHeaders(w http.ResponseWriter) {
	w.Header().Set("Upload-Offset", strconv.FormatInt(u.offset(), 10))

	expires := time.UnixMilli(u.last.Time).Add(u.maxIdle)
	w.Header().Set("Upload-Expires", expires.UTC().Format(http.TimeFormat))

	version := u.last.Object
	if version != nil && version.Version > 0 {
		w.Header().Set("X-Object-Version", strconv.FormatInt(version.Version, 10))
	}
}

// head tells the client the offset to resume from. If all bytes have arrived but the version is
// missing, head adds it.
func (s *Service) head(w http.ResponseWriter, r *http.Request) error {
	id, err := requestedID(r)
	if err != nil {
		return err
	}

	// A client usually asks because it has lost its connection. The last bytes of its PATCH may not
	// be stored yet.
	s.awaitPatch(r.Context(), id)

	upload, err := s.find(r.Context(), id)
	if err != nil {
		return err
	}
	if upload.offset() == upload.size() { // an API service may have died before it added the version
		if err := upload.finish(r.Context()); err != nil {
			return err
		}
	}

	upload.setHeaders(w)
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("Upload-Length", strconv.FormatInt(upload.size(), 10))
	if upload.first.Metadata != "" {
		w.Header().Set("Upload-Metadata", upload.first.Metadata)
	}
	return nil
}

// awaitPatch waits up to patchTimeout for a PATCH of the upload, if this API service is running
// one.
func (s *Service) awaitPatch(ctx context.Context, id string) {
	ended, isRunning := s.runningPatches.Load(id)
	if !isRunning {
		return
	}

	select {
	case <-ended.(chan struct{}):
	case <-time.After(patchTimeout):
	case <-ctx.Done():
	}
}

// patch appends the body to an upload, if the client has sent the right offset.
func (s *Service) patch(w http.ResponseWriter, r *http.Request) error {
	if r.Header.Get("Content-Type") != contentType {
		return httpd.Errorf(http.StatusUnsupportedMediaType, "send Content-Type: %s", contentType)
	}
	offset, err := parseByteCount(r.Header, "Upload-Offset")
	if err != nil {
		return err
	}
	id, err := requestedID(r)
	if err != nil {
		return err
	}

	// A HEAD of this upload waits until ended is closed.
	ended := make(chan struct{})
	s.runningPatches.Store(id, ended)
	defer close(ended)
	defer s.runningPatches.CompareAndDelete(id, ended) // unless a later PATCH has replaced it

	upload, err := s.find(r.Context(), id)
	if err != nil {
		return err
	}
	upload.setHeaders(w) // an error response keeps Upload-Expires

	if offset != upload.offset() {
		return upload.conflictError(r.Context())
	}

	body := httpd.NewBody(w, r)
	if err := upload.appendWithinBudget(r.Context(), body, r.ContentLength); err != nil {
		return err
	}

	upload.setHeaders(w)
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// delete ends an upload. This works even if the disks are full. It does not remove the pieces.
func (s *Service) delete(w http.ResponseWriter, r *http.Request) error {
	id, err := requestedID(r)
	if err != nil {
		return err
	}

	for {
		upload, err := s.find(r.Context(), id)
		if err != nil {
			return err
		}

		err = upload.addRecord(r.Context(), es.Record{Ended: true})
		if errors.Is(err, es.ErrExists) { // a PATCH was faster
			continue
		}
		if err != nil {
			return err
		}

		w.WriteHeader(http.StatusNoContent)
		return nil
	}
}
