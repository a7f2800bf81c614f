// Package tus serves resumable uploads. It supports the protocol tus 1.0.0
// (https://tus.io/protocols/resumable-upload) with the extensions creation, creation-with-upload,
// expiration and termination.
//
//	POST    /objects/NAME   starts an upload; Location in the response is /uploads/TOKEN
//	HEAD    /uploads/TOKEN  returns the offset to resume from
//	PATCH   /uploads/TOKEN  appends the body at that offset; the last byte adds the version
//	DELETE  /uploads/TOKEN  ends the upload
//	OPTIONS                 returns what is supported
package tus

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"strconv"
	"sync"
	"time"

	"gostore/chapter12/apiservice/objects"
	"gostore/chapter12/apiservice/protocol"
	"gostore/chapter12/tenants/accounts"
	"gostore/common/httpd"
)

const (
	// contentType marks a request whose body has bytes of the object.
	contentType = "application/offset+octet-stream"
	// patchTimeout is how long HEAD waits for a running PATCH. If the client of the PATCH has
	// disconnected, the PATCH ends sooner.
	patchTimeout = 20 * time.Second
)

// Service answers requests of tus clients. It is safe for concurrent use.
type Service struct {
	Objects *objects.Service

	runningPatches sync.Map // by upload ID: a channel that is closed when the PATCH ends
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
	protocol.LogChange(w, "TusCreate", first.Object.Name)

	if err := s.Objects.CheckQuota(r.Context(), *first.Object); err != nil {
		return err
	}

	body := httpd.NewBody(w, r)
	hasContent := r.Header.Get("Content-Type") == contentType
	if !hasContent && r.ContentLength < 0 { // it may still have a trailer
		if _, err := io.Copy(io.Discard, body); err != nil {
			return err
		}
	}

	token := accounts.SignToken(r.Context(), newToken())
	upload, err := s.Objects.BeginUpload(r.Context(), idOf(token), first)
	if err != nil {
		return err
	}

	// The URL is relative, so that no header of the client or a proxy can make it point to another
	// server.
	w.Header().Set("Location", "/uploads/"+token)
	httpd.AddLogField(w, "upload", httpd.WithoutToken("/uploads/"+token))

	if hasContent {
		if err := upload.Append(r.Context(), body, r.ContentLength); err != nil {
			return err
		}
	} else if upload.Size() == 0 { // no PATCH will follow
		if err := upload.Finish(r.Context()); err != nil {
			return err
		}
	}

	setHeaders(w, upload)
	w.WriteHeader(http.StatusCreated)
	return nil
}

// setHeaders tells the client how far the upload is, when it expires, and which version it has
// added. The log line gets that version too.
func setHeaders(w http.ResponseWriter, upload *objects.Upload) {
	w.Header().Set("Upload-Offset", strconv.FormatInt(upload.Offset(), 10))
	setExpiry(w, upload)

	if number := upload.VersionNumber(); number > 0 {
		w.Header().Set("X-Object-Version", strconv.FormatInt(number, 10))
		httpd.AddLogAttrs(w, slog.Int64("size", upload.Size()), slog.Int64("version", number))
	}
}

func setExpiry(w http.ResponseWriter, upload *objects.Upload) {
	w.Header().Set("Upload-Expires", upload.Expires().UTC().Format(http.TimeFormat))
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

	upload, err := s.Objects.FindUpload(r.Context(), id)
	if err != nil {
		return err
	}
	if upload.Offset() == upload.Size() { // an API service may have died before it added the version
		protocol.LogChange(w, "TusFinish", upload.Name())
		if err := upload.Finish(r.Context()); err != nil {
			return err
		}
	}

	setHeaders(w, upload)
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("Upload-Length", strconv.FormatInt(upload.Size(), 10))
	if upload.Metadata() != "" {
		w.Header().Set("Upload-Metadata", upload.Metadata())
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

	upload, err := s.Objects.FindUpload(r.Context(), id)
	if err != nil {
		return err
	}
	protocol.LogChange(w, "TusAppend", upload.Name())
	setExpiry(w, upload) // an error response has it too

	if offset != upload.Offset() {
		return upload.ConflictError(r.Context())
	}

	body := httpd.NewBody(w, r)
	if err := upload.Append(r.Context(), body, r.ContentLength); err != nil {
		return err
	}

	setHeaders(w, upload)
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// delete ends an upload.
func (s *Service) delete(w http.ResponseWriter, r *http.Request) error {
	id, err := requestedID(r)
	if err != nil {
		return err
	}

	httpd.AddLogField(w, "operation", "TusTerminate")
	if err := s.Objects.EndUpload(r.Context(), id); err != nil {
		return err
	}

	w.WriteHeader(http.StatusNoContent)
	return nil
}
