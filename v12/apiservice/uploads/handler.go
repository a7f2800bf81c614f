// Package uploads implements resumable uploads. It supports the protocol tus 1.0.0
// (https://tus.io/protocols/resumable-upload) with the extensions creation, creation-with-upload, expiration and
// termination.
//
//	POST    /objects/NAME   starts an upload; Location in the response is /uploads/ID
//	HEAD    /uploads/ID     returns the offset to resume from
//	PATCH   /uploads/ID     appends the body at that offset; the last byte adds the version
//	DELETE  /uploads/ID     ends the upload
//	OPTIONS                 returns what is supported
//
// An upload is a list of pieces. The API service stores each piece like the body of a PUT, and then creates a numbered
// document that records it. If two requests append at the same offset, only one can create the document with the next
// number, and the other fails. API services need no other coordination: any of them can continue an upload.
package uploads

import (
	"errors"
	"net/http"
	"strconv"
	"sync"
	"time"

	"gostore/chapter12/apiservice/leases"
	"gostore/chapter12/apiservice/objects"
	"gostore/chapter12/buffers"
	"gostore/chapter12/es"
	"gostore/common/httpd"
	"gostore/common/names"
)

const (
	contentType = "application/offset+octet-stream"
	// patchTimeout is how long HEAD waits for a running PATCH. If the client of the PATCH is gone, the PATCH ends sooner.
	patchTimeout = 20 * time.Second
)

// Service handles uploads. It is safe for concurrent use.
type Service struct {
	blobs    *objects.Blobs
	metadata *es.Client
	leases   *leases.Client
	age      time.Duration
	patching sync.Map // by ID: a channel that is closed when the PATCH ends
	cutter   *cutter
}

// New returns a Service. An upload expires if it receives nothing for age.
func New(blobs *objects.Blobs, metadata *es.Client, leases *leases.Client, age time.Duration) *Service {
	c := &cutter{buffers: make(chan struct{}, maxBuffers), slow: make(chan struct{}, 1)}
	c.memory = buffers.New(objects.MaxPiece)
	return &Service{blobs: blobs, metadata: metadata, leases: leases, age: age, cutter: c}
}

// Creation returns the methods of /objects/NAME that start uploads.
func (s *Service) Creation() httpd.Methods {
	return httpd.Methods{http.MethodPost: tus(s.create), http.MethodOptions: options}
}

// Handler serves /uploads/ID.
func (s *Service) Handler() http.Handler {
	return overridden(httpd.Methods{
		http.MethodHead: tus(s.head), http.MethodPatch: tus(s.patch),
		http.MethodDelete: tus(s.delete), http.MethodOptions: options,
	})
}

// create starts an upload. If the request has a body, create appends it.
func (s *Service) create(w http.ResponseWriter, r *http.Request) error {
	first, err := parseCreation(r)
	if err != nil {
		return err
	}
	u, err := s.begin(r.Context(), first)
	if err != nil {
		return err
	}
	// The URL is relative, so that no header of the client or a proxy can make it point to another server.
	w.Header().Set("Location", "/uploads/"+u.first.Upload)
	if r.Header.Get("Content-Type") == contentType {
		err = u.append(r.Context(), httpd.NewBody(w, r), r.ContentLength)
	} else if u.size() == 0 {
		err = u.finish(r.Context())
	}
	if err != nil {
		return err
	}
	u.setHeaders(w)
	w.WriteHeader(http.StatusCreated)
	return nil
}

func (u *upload) setHeaders(w http.ResponseWriter) {
	w.Header().Set("Upload-Offset", strconv.FormatInt(u.offset(), 10))
	w.Header().Set("Upload-Expires", time.UnixMilli(u.last.Time).Add(u.age).UTC().Format(http.TimeFormat))
	if u.last.Object != nil && u.last.Object.Version > 0 {
		w.Header().Set("X-Object-Version", strconv.FormatInt(u.last.Object.Version, 10))
	}
}

// head first waits for a running PATCH of the same upload. A client usually asks for the offset because it has lost its
// connection. The last bytes of its PATCH may not be stored yet.
func (s *Service) head(w http.ResponseWriter, r *http.Request) error {
	id, err := names.FromPath(r.URL.EscapedPath())
	if err != nil {
		return err
	}
	if patch, running := s.patching.Load(id); running {
		select {
		case <-patch.(chan struct{}):
		case <-time.After(patchTimeout):
		case <-r.Context().Done():
		}
	}
	u, err := s.find(r.Context(), id)
	if err != nil {
		return err
	}
	if u.offset() == u.size() { // an API service may have died before it added the version
		if err := u.finish(r.Context()); err != nil {
			return err
		}
	}
	u.setHeaders(w)
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("Upload-Length", strconv.FormatInt(u.size(), 10))
	if u.first.Metadata != "" {
		w.Header().Set("Upload-Metadata", u.first.Metadata)
	}
	return nil
}

func (s *Service) patch(w http.ResponseWriter, r *http.Request) error {
	if r.Header.Get("Content-Type") != contentType {
		return httpd.Errorf(http.StatusUnsupportedMediaType, "send Content-Type: %s", contentType)
	}
	offset, err := strconv.ParseUint(r.Header.Get("Upload-Offset"), 10, 63)
	if err != nil {
		return httpd.Errorf(http.StatusBadRequest, "header Upload-Offset: %.40q is not a number of bytes",
			r.Header.Get("Upload-Offset"))
	}
	id, err := names.FromPath(r.URL.EscapedPath())
	if err != nil {
		return err
	}
	ended := make(chan struct{})
	s.patching.Store(id, ended)
	defer close(ended)
	defer s.patching.CompareAndDelete(id, ended)
	u, err := s.find(r.Context(), id)
	if err != nil {
		return err
	}
	if int64(offset) != u.offset() {
		return u.conflict(r.Context())
	}
	if err := u.append(r.Context(), httpd.NewBody(w, r), r.ContentLength); err != nil {
		return err
	}
	u.setHeaders(w)
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// delete ends an upload. This works even if the disks are full. It does not remove the pieces.
func (s *Service) delete(w http.ResponseWriter, r *http.Request) error {
	id, err := names.FromPath(r.URL.EscapedPath())
	if err != nil {
		return err
	}
	for {
		u, err := s.find(r.Context(), id)
		if err == nil {
			err = u.add(r.Context(), es.Record{Ended: true})
		}
		if errors.Is(err, es.ErrExists) { // a PATCH was faster
			continue
		}
		if err == nil {
			w.WriteHeader(http.StatusNoContent)
		}
		return err
	}
}
