package objects

import (
	"errors"
	"io"
	"net/http"
	"time"

	"gostore/chapter12/dataservice/store"
	"gostore/common/httpd"
)

const (
	// maxPutSize is the maximum size in bytes of a shard that is sent in one request. It is enough
	// for a piece of 8 MiB. Larger shards are streamed to /temp/ and then committed.
	maxPutSize = 2056 << 10

	// maxInMemory is enough for the shard of an object of 1 MiB.
	maxInMemory = 264 << 10
)

// put stores a shard that arrives in one request, and responds with the duration of its lease: how
// long the shard is safe from removal.
func (h *handler) put(w http.ResponseWriter, r *http.Request) error {
	name, err := NameOf(r)
	if err != nil {
		return err
	}
	if r.ContentLength < 0 || r.ContentLength > maxPutSize {
		return httpd.Errorf(http.StatusBadRequest, "a shard of %d bytes is too large for one request: at most %d",
			r.ContentLength, maxPutSize)
	}

	leaseDuration, err := h.storeShard(name, httpd.NewBody(w, r), r.ContentLength)
	if errors.Is(err, store.ErrOtherEncoding) {
		return httpd.Errorf(http.StatusConflict, "%v", err)
	}
	if err != nil {
		return err
	}

	_, err = io.WriteString(w, leaseDuration.String())
	return err
}

// storeShard keeps a small shard in memory until it is verified. A large one goes to the disk as it
// arrives, so that many requests at once need little memory.
func (h *handler) storeShard(name string, body io.Reader, size int64) (lease time.Duration, err error) {
	if size > maxInMemory {
		return h.store.PutLarge(name, body, size)
	}

	content := h.buffers.Get(int(size))
	defer h.buffers.Put(content)

	if _, err := io.ReadFull(body, content); err != nil {
		return 0, err
	}
	return h.store.Put(name, content)
}
