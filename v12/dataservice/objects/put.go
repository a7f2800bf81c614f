package objects

import (
	"errors"
	"io"
	"net/http"

	"gostore/chapter12/dataservice/store"
	"gostore/common/httpd"
)

// maxWhole is the maximum size in bytes of a shard that is sent in one request. It is enough for an object of 1 MiB.
// Larger shards are streamed: see package temp.
const maxWhole = 264 << 10

// put stores a shard that arrives in one request. It keeps the shard in memory until it is verified.
func (h *handler) put(w http.ResponseWriter, r *http.Request) error {
	name, err := NameOf(r)
	if err != nil {
		return err
	}
	if r.ContentLength < 0 || r.ContentLength > maxWhole {
		return httpd.Errorf(http.StatusBadRequest, "a shard of %d bytes is too large for one request: at most %d",
			r.ContentLength, maxWhole)
	}
	file := h.whole.Get(int(r.ContentLength))
	defer h.whole.Put(file)
	if _, err := io.ReadFull(httpd.NewBody(w, r), file); err != nil {
		return err
	}
	age, err := h.store.Put(name, file)
	if errors.Is(err, store.ErrOtherEncoding) {
		return httpd.Errorf(http.StatusConflict, "%v", err)
	}
	if err != nil {
		return err
	}
	_, err = io.WriteString(w, age.String())
	return err
}
