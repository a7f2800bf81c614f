package objects

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"sync/atomic"
	"time"

	"gostore/chapter12/apiservice/erasure"
	"gostore/chapter12/apiservice/leases"
	"gostore/chapter12/apiservice/placement"
	"gostore/chapter12/buffers"
	"gostore/chapter12/es"
	"gostore/chapter12/rs"
	"gostore/common/hash"
	"gostore/common/httpd"
)

// A small object fits in memory. Each of its shards has a home: a data service that the API service computes from the
// hash, so it need not ask where the shards are. Each shard takes one request. If anything goes wrong, the object takes
// the regular path instead. A GET can still do that, because the client gets no byte before the whole object is
// verified.

// errFallback means that an object has to take the regular path.
var errFallback = errors.New("not a small object, or not at its home")

// memory limits the memory for small objects. An object that does not fit takes the regular path instead of waiting.
type memory struct {
	used    atomic.Int64
	objects *buffers.Pool
}

const (
	maxMemory = 24 << 20
	// perByte is the memory needed per byte of a small object: one byte for the object itself, the rest for its shards
	// and a stripe.
	perByte = 3
)

// take returns a buffer for a small object, and the func that gives it back. The buffer is nil if the object is large,
// or if too much memory is in use.
func (m *memory) take(size int64) (object []byte, giveBack func()) {
	if size > erasure.MaxSmall {
		return nil, func() {}
	}
	if m.used.Add(perByte*size) > maxMemory {
		m.used.Add(-perByte * size)
		return nil, func() {}
	}
	object = m.objects.Get(int(size))
	return object, func() { m.objects.Put(object); m.used.Add(-perByte * size) }
}

// Buffer returns a buffer for a small body, and the func that gives it back. The buffer is nil if the body is large,
// or if too much memory is in use.
func (h *Service) Buffer(size int64) (b []byte, giveBack func()) { return h.memory.take(size) }

// putSmall stores a small object and adds a version. It returns errFallback if the object is large, or if too few
// shards can be stored.
func (h *Service) putSmall(ctx context.Context, m es.Metadata, blob hash.Hash, object []byte,
	allows leases.Condition) (int64, error) {
	b := rs.NewBlob(m.Size, blob)
	if m.Size > erasure.MaxSmall {
		return 0, errFallback
	}
	until, err := h.storeSmall(ctx, b, object)
	if err != nil {
		return 0, errFallback
	}
	return h.leases.AddUntil(ctx, m, until, allows)
}

// storeSmall stores an object at its homes. If one refuses a shard, another data service gets it. The shards are
// leased until the returned time.
func (h *Service) storeSmall(ctx context.Context, b rs.Blob, object []byte) (until time.Time, err error) {
	order, err := h.order(b)
	if err != nil {
		return until, err
	}
	_, until, err = h.shards.WriteSmall(ctx, b, object, placement.Locations{}.PlanWrite(b.Layout, order), order)
	return until, err
}

// sendSmall sends a small object, or returns errFallback before it has sent anything.
func (h *Service) sendSmall(w http.ResponseWriter, r *http.Request, b rs.Blob, p part) error {
	object, giveBack := h.memory.take(b.Size())
	defer giveBack()
	if object == nil {
		return errFallback
	}
	if err := h.shards.ReadSmall(r.Context(), b, h.dataServices.Homes(b), object); err != nil {
		return errFallback
	}
	if p.partial {
		p.setHeaders(w, b.Size())
	}
	return httpd.Send(w, bytes.NewReader(object[p.from:p.to]), p.to-p.from)
}
