// Package maintenance handles requests of the maintenance program. It lists shards, verifies them, and removes orphans
// that the program has found, unless they have been used since. API services also lease shards here.
//
//	GET    /maintenance/clock                            returns the time
//	GET    /maintenance/?after=TEXT                      lists all shards after TEXT, sorted, one name per line
//	GET    /maintenance/NAME?rate=R                      verifies a shard, reading R bytes per second
//	GET    /maintenance/NAME?removable                   returns an error if a DELETE would be refused now
//	PUT    /maintenance/NAME                             stores a shard that moves here
//	POST   /maintenance/                                 leases the shards or hashes in the body, and lists the shards
//	DELETE /maintenance/NAME?decided=CLOCK&reason=TEXT   removes a shard, or returns 409 if it was in use then
//
// The header Bytes is the number of bytes read or removed. The header Encoding is missing if a shard is corrupt. The
// header Leased says for how long the listed shards are leased.
package maintenance

import (
	"bufio"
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
	"gostore/chapter12/dataservice/writeback"
	"gostore/common/httpd"
)

// quarantineAge is how long a quarantined file is kept, so that an operator can look at it.
const quarantineAge = 24 * time.Hour

type handler struct {
	content *store.Store
	log     *slog.Logger
}

// Handler serves /maintenance/.
func Handler(content *store.Store, log *slog.Logger) http.Handler {
	h := &handler{content, log}
	return httpd.Methods{
		http.MethodGet: h.get, http.MethodPost: h.lease, http.MethodPut: h.receive, http.MethodDelete: h.remove,
	}
}

func (h *handler) get(w http.ResponseWriter, r *http.Request) error {
	switch r.URL.Path {
	case "/maintenance/clock":
		_, err := io.WriteString(w, h.content.Clock())
		return err
	case "/maintenance/":
		return h.list(w, r)
	}
	if r.URL.Query().Has("removable") {
		return orConflict(h.content.MayRemove(path.Base(r.URL.Path)))
	}
	return h.scrub(w, r)
}

// list streams the names. After an error the response breaks off, so that it is not taken for a complete list.
func (h *handler) list(w http.ResponseWriter, r *http.Request) error {
	lines := bufio.NewWriterSize(httpd.Stream(w, r), 32<<10)
	err := h.content.List(r.URL.Query().Get("after"), func(name string) error {
		_, err := lines.WriteString(name + "\n")
		return err
	})
	if err != nil {
		return err
	}
	return lines.Flush()
}

func (h *handler) scrub(w http.ResponseWriter, r *http.Request) error {
	name, err := objects.NameOf(r)
	if err != nil {
		return err
	}
	rate, err := httpd.Number(r, "rate", 1, 1<<62)
	if err != nil {
		return err
	}
	read, encoding, err := h.content.Scrub(r.Context(), name, rate)
	w.Header().Set("Bytes", strconv.FormatInt(read, 10))
	switch {
	case httpd.IsUnavailable(err), errors.Is(err, fs.ErrNotExist), errors.Is(err, context.Canceled):
		return orNotFound(err)
	case err != nil: // corrupt or unreadable
		h.log.WarnContext(r.Context(), "a shard is corrupt", "name", name, "error", err)
	default:
		w.Header().Set("Encoding", encoding.Hex())
	}
	return nil
}

func orNotFound(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return httpd.Errorf(http.StatusNotFound, "there is no such shard")
	}
	return err
}

func orConflict(err error) error {
	if errors.Is(err, store.ErrInUse) {
		return httpd.Errorf(http.StatusConflict, "%v", err)
	}
	return err
}

func (h *handler) lease(w http.ResponseWriter, r *http.Request) error {
	body, err := io.ReadAll(io.LimitReader(httpd.NewBody(w, r), 1<<20)) // enough for 10,000 names
	if err != nil {
		return err
	}
	names, age := h.content.LeaseAll(strings.Fields(string(body)))
	w.Header().Set("Leased", age.String())
	_, err = io.WriteString(w, strings.Join(names, "\n"))
	return err
}

func (h *handler) remove(w http.ResponseWriter, r *http.Request) error {
	name, err := objects.NameOf(r)
	if err != nil {
		return err
	}
	query := r.URL.Query()
	size, err := h.content.Remove(name, query.Get("decided"))
	if err != nil {
		return orConflict(orNotFound(err))
	}
	reason := strings.ToValidUTF8(query.Get("reason"), "?")
	h.log.InfoContext(r.Context(), "removed", "name", name, "bytes", size, "reason", reason)
	w.Header().Set("Bytes", strconv.FormatInt(size, 10))
	return nil
}

// SweepQuarantine removes files that were quarantined more than a day ago, now and after each interval, until ctx
// is done.
func SweepQuarantine(ctx context.Context, content *store.Store, interval time.Duration, log *slog.Logger) {
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for ctx.Err() == nil {
		names, err := content.SweepQuarantine(time.Now().Add(-quarantineAge))
		for _, name := range names {
			log.Info("removed", "name", name, "reason", "it was quarantined more than a day ago")
		}
		if err != nil {
			log.Warn("cannot sweep the quarantine", "error", err)
		}
		select {
		case <-ctx.Done():
		case <-tick.C:
		}
	}
}

// Join handles POST /join/, and returns the ID of STORE_ROOT. Like every POST, it passes the guard only if the data
// service belongs to the sender's store, or has just been bound to it.
func Join(id string) http.Handler {
	return httpd.Methods{http.MethodPost: func(w http.ResponseWriter, _ *http.Request) error {
		_, err := io.WriteString(w, id)
		return err
	}}
}

func (h *handler) receive(w http.ResponseWriter, r *http.Request) error {
	name, err := objects.NameOf(r)
	if err != nil {
		return err
	}
	return h.content.PutIfAbsent(name, writeback.Reader(httpd.NewBody(w, r)), r.ContentLength)
}
