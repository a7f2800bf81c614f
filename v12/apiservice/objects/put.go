package objects

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"

	"gostore/chapter12/apiservice/leases"
	"gostore/chapter12/apiservice/placement"
	"gostore/chapter12/es"
	"gostore/chapter12/rs"
	"gostore/common/hash"
	"gostore/common/httpd"
	"gostore/common/names"
)

// put stores the body, checks that it has the announced hash, and then adds a version to the metadata. So every
// visible version has its blob. If put cannot add the version, maintenance removes the blob later.
func (h *Service) put(w http.ResponseWriter, r *http.Request) error {
	m, blob, err := ParsePut(r)
	if err != nil {
		return err
	}
	allows := ConditionOf(r.Header)
	if _, err := h.leases.Check(r.Context(), m.Name, allows); err != nil {
		return err // so the client need not send the body
	}
	version, err := h.Put(r.Context(), m, blob, httpd.NewBody(w, r), allows)
	if err != nil {
		return err
	}
	w.Header().Set("X-Object-Version", strconv.FormatInt(version, 10))
	return nil
}

// Put stores a body whose hash and size are known, adds version m, and returns its number. The caller may add to
// m.Headers until the last byte of the body has been read.
func (h *Service) Put(ctx context.Context, m es.Metadata, blob hash.Hash, body io.Reader,
	allows leases.Condition) (version int64, err error) {
	if m.Size == 0 && blob != hash.Of(nil) { // no path reads an empty body, so none would compare its hash
		return 0, fmt.Errorf("%w: no body of 0 bytes has %s", hash.ErrMismatch, blob)
	}
	object, giveBack := h.memory.take(m.Size)
	defer giveBack()
	if object == nil {
		return h.putRegular(ctx, m, blob, body, allows)
	}
	ready := make(chan error, 1)
	go func() { ready <- h.versions.Ping(ctx) }()
	if _, err := io.ReadFull(hash.NewReader(body, blob, m.Size), object); err != nil {
		return 0, err
	}
	if err := <-ready; err != nil { // nothing is stored
		return 0, err
	}
	return h.PutBytes(ctx, m, blob, object, allows)
}

// PutBytes stores a body that is in memory, and adds a version for it. The caller must have checked that blob is its
// hash.
func (h *Service) PutBytes(ctx context.Context, m es.Metadata, blob hash.Hash, body []byte,
	allows leases.Condition) (int64, error) {
	version, err := h.putSmall(ctx, m, blob, body, allows)
	if errors.Is(err, errFallback) {
		version, err = h.putRegular(ctx, m, blob, bytes.NewReader(body), allows)
	}
	return version, err
}

func (h *Service) putRegular(ctx context.Context, m es.Metadata, blob hash.Hash, from io.Reader,
	allows leases.Condition) (int64, error) {
	located, err := h.ask(ctx, rs.NewBlob(m.Size, blob))
	if err != nil {
		return 0, err
	}
	body := hash.NewReader(from, blob, m.Size)
	if err := h.store(ctx, rs.NewBlob(m.Size, blob), body, located); err != nil {
		return 0, cmp.Or(body.Err(), err) // if the client's body failed, return that error
	}
	return h.leases.AddVersion(ctx, m, allows)
}

// ParsePut returns the version and the hash that a request's headers announce. It does not read the body.
func ParsePut(r *http.Request) (m es.Metadata, blob hash.Hash, err error) {
	if m, err = ParseMetadata(r); err != nil {
		return m, blob, err
	}
	if blob, err = hash.FromHeader(r.Header); err != nil {
		return m, blob, err
	}
	if (m.Size == 0) != (blob == hash.Of(nil)) {
		return m, blob, fmt.Errorf("%w: no body of %d bytes has %s", hash.ErrMismatch, m.Size, blob)
	}
	m.Hash = blob.String()
	return m, blob, nil
}

// ParseMetadata returns the version that a request adds, without its number and hash.
func ParseMetadata(r *http.Request) (m es.Metadata, err error) {
	if m.Name, err = names.FromPath(r.URL.EscapedPath()); err != nil {
		return m, err
	}
	if err := cmp.Or(noVersion(r), httpd.NoPartialPut(r)); err != nil {
		return m, err
	}
	if m.Size = r.ContentLength; m.Size < 0 {
		return m, httpd.Errorf(http.StatusLengthRequired,
			"send a Content-Length: the length of the body must be known in advance")
	}
	if m.Headers, err = ContentHeaders(r.Header); err != nil {
		return m, err
	}
	m.Meta, err = userMeta(r.Header)
	return m, err
}

// ask locates the blob. At the same time it checks that Elasticsearch responds.
func (h *Service) ask(ctx context.Context, b rs.Blob) (located placement.Locations, err error) {
	ready := make(chan error, 1)
	go func() { ready <- h.versions.Ping(ctx) }()
	located, err = h.locator.LocateForWrite(ctx, b)
	return located, cmp.Or(<-ready, err)
}
