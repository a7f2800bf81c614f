// Package maintenance handles requests of the maintenance program. It lists shards, verifies them,
// and removes those that the program has found to be unneeded, unless they have been used since.
// API services also lease shards here, which protects them from removal for a while.
//
//	GET    /maintenance/?after=TEXT                      lists all shards after TEXT, sorted, one name per line
//	GET    /maintenance/NAME?rate=R                      verifies a shard, reading R bytes per second
//	GET    /maintenance/NAME?removable                   returns an error if a DELETE would be refused now
//	PUT    /maintenance/NAME                             stores a shard that moves here
//	POST   /maintenance/                                 leases the shards or hashes in the body, and lists the shards
//	DELETE /maintenance/NAME?decided=CLOCK&reason=TEXT   removes a shard, or returns 409 if it was in use then
//
// The header Bytes is the number of bytes read or removed. The header Encoding identifies how a
// shard's blob was compressed, and is missing if the shard is corrupt. The header Leased says for
// how long the listed shards are leased.
//
// A list has an empty line every second while the disk returns names. A line like "unreadable ab"
// stands for a partition that cannot be read. A PUT leaves an existing file alone, and may use half
// of the disk's reserved space. It gets 507 if the disk is full or retiring.
//
// [WithStatus], [Counter], [Pointer], [Join], [Used] and [Footprint] serve the other requests.
package maintenance

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"net/http"
	"path"
	"strconv"
	"strings"
	"time"

	"gostore/chapter12/dataservice/objects"
	"gostore/chapter12/dataservice/store"
	"gostore/common/httpd"
)

// quarantineAge is how long a corrupt file is kept after it was set aside (quarantined), so that an
// operator can look at it.
const quarantineAge = 24 * time.Hour

const (
	maxLeaseBody = 1 << 20 // bytes: enough for 10,000 names
	maxNumber    = 1 << 62 // in a query parameter
)

type handler struct {
	store   *store.Store
	address string // of this data service, for the log
	log     *slog.Logger
}

// Handler serves /maintenance/, except for the path of WithStatus.
func Handler(store *store.Store, address string, log *slog.Logger) http.Handler {
	h := &handler{store: store, address: address, log: log}
	return httpd.Methods{
		http.MethodGet:    h.get,
		http.MethodPost:   h.lease,
		http.MethodPut:    h.receive,
		http.MethodDelete: h.remove,
	}
}

func (h *handler) get(w http.ResponseWriter, r *http.Request) error {
	switch {
	case r.URL.Path == "/maintenance/":
		httpd.MarkRoutine(w, http.StatusOK)
		return h.list(w, r)
	case r.URL.Query().Has("removable"):
		httpd.MarkRoutine(w, http.StatusOK, http.StatusConflict) // no is an answer too
		err := h.store.MayRemove(path.Base(r.URL.Path))
		return conflictIfInUse(err)
	default:
		return h.scrub(w, r)
	}
}

// scrub verifies a shard. For a corrupt or unreadable shard the response is a 200 too, but without
// the header Encoding.
func (h *handler) scrub(w http.ResponseWriter, r *http.Request) error {
	name, err := objects.NameOf(r)
	if err != nil {
		return err
	}
	rate, err := httpd.QueryNumber(r, "rate", 1, maxNumber)
	if err != nil {
		return err
	}

	bytesRead, encoding, err := h.store.Scrub(r.Context(), name, rate)
	w.Header().Set("Bytes", strconv.FormatInt(bytesRead, 10))
	if errors.Is(err, fs.ErrNotExist) {
		return notFound()
	}
	if httpd.IsUnavailable(err) || errors.Is(err, context.Canceled) {
		return err // the shard may be intact
	}
	if err != nil {
		h.log.WarnContext(r.Context(), "damaged shard", "name", name, "address", h.address, "error", err)
		return nil
	}

	w.Header().Set("Encoding", encoding.Hex())
	return nil
}

// lease protects the shards in the body from removal, and responds with those that are here.
func (h *handler) lease(w http.ResponseWriter, r *http.Request) error {
	limited := io.LimitReader(httpd.NewBody(w, r), maxLeaseBody)
	body, err := io.ReadAll(limited)
	if err != nil {
		return err
	}

	wanted := strings.Fields(string(body))
	leased, duration := h.store.LeaseAll(wanted)

	w.Header().Set("Leased", duration.String())
	_, err = io.WriteString(w, strings.Join(leased, "\n"))
	return err
}

// remove deletes a shard, unless it was in use when maintenance decided to remove it, or has been
// used since.
func (h *handler) remove(w http.ResponseWriter, r *http.Request) error {
	name, err := objects.NameOf(r)
	if err != nil {
		return err
	}

	query := r.URL.Query()
	size, err := h.store.Remove(name, query.Get("decided"))
	if errors.Is(err, fs.ErrNotExist) {
		return notFound()
	}
	if err != nil {
		return conflictIfInUse(err)
	}

	reason := strings.ToValidUTF8(query.Get("reason"), "?")
	h.log.InfoContext(r.Context(), "removed", "name", name, "bytes", size, "reason", reason)

	w.Header().Set("Bytes", strconv.FormatInt(size, 10))
	return nil
}

// receive stores a shard that moves here from another data service.
func (h *handler) receive(w http.ResponseWriter, r *http.Request) error {
	name, err := objects.NameOf(r)
	if err != nil {
		return err
	}

	body := h.store.WithinReserve(httpd.NewBody(w, r), store.HalfReserve)
	return h.store.PutIfAbsent(name, body, r.ContentLength)
}

func notFound() error {
	return httpd.Errorf(http.StatusNotFound, "there is no such shard")
}

// conflictIfInUse turns store.ErrInUse into a 409. It returns other errors, and nil, unchanged.
func conflictIfInUse(err error) error {
	if errors.Is(err, store.ErrInUse) {
		return httpd.Errorf(http.StatusConflict, "%v", err)
	}
	return err
}

// SweepQuarantine removes files that were quarantined more than a day ago, now and after each
// interval, but at most once a second, until ctx is done.
func SweepQuarantine(
	ctx context.Context, store *store.Store, steady *SteadyClock, interval time.Duration, log *slog.Logger,
) {
	ticker := time.NewTicker(max(interval, time.Second))
	defer ticker.Stop()

	for ctx.Err() == nil {
		removed, err := store.SweepQuarantine(steady.Now().Add(-quarantineAge))
		for _, name := range removed { // there may be some despite an error
			log.Info("removed", "name", name, "reason", "it was quarantined more than a day ago")
		}
		if err != nil {
			log.Warn("cannot sweep the quarantine", "error", err)
		}

		select {
		case <-ctx.Done():
		case <-ticker.C:
		}
	}
}

// Join handles POST /join/, and returns the ID of the disk. There is nothing else to do: before any
// POST reaches its handler, the server binds an empty disk to the sender's store, and refuses
// senders from other stores.
func Join(diskID string) http.Handler {
	post := func(w http.ResponseWriter, _ *http.Request) error {
		_, err := io.WriteString(w, diskID)
		return err
	}
	return httpd.Methods{http.MethodPost: post}
}
