package objects

import (
	"errors"
	"io"
	"net/http"

	"gostore/chapter12/dataservice/store"
	"gostore/common/httpd"
)

// maxPutSize is the maximum size in bytes of a shard that is sent in one request. It is enough for
// an object of 1 MiB. Larger shards are streamed to /temp/ and then committed.
const maxPutSize = 264 << 10

// put stores a shard that arrives in one request, and responds with the duration of its lease: how
// long the shard is safe from removal. put keeps the shard in memory until it is verified.
func (h *handler) put(w http.ResponseWriter, r *http.Request) error {
	name, err := NameOf(r)
	if err != nil {
		return err
	}
	if r.ContentLength < 0 || r.ContentLength > maxPutSize {
		return httpd.Errorf(http.StatusBadRequest, "a shard of %d bytes is too large for one request: at most %d",
			r.ContentLength, maxPutSize)
	}

	content := h.buffers.Get(int(r.ContentLength))
	defer h.buffers.Put(content)
	if _, err := io.ReadFull(httpd.NewBody(w, r), content); err != nil {
		return err
	}

	leaseDuration, err := h.store.Put(name, content)
	if errors.Is(err, store.ErrOtherEncoding) {
		return httpd.Errorf(http.StatusConflict, "%v", err)
	}
	if err != nil {
		return err
	}

	_, err = io.WriteString(w, leaseDuration.String())
	return err
}
