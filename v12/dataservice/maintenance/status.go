package maintenance

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"time"

	"gostore/chapter12/dataservice/probe"
	"gostore/chapter12/dataservice/store"
	"gostore/common/httpd"
)

// probeTimeout is how long a request for the status waits for a probe. After that it gets the last
// one, with its age.
const probeTimeout = time.Second

// WithStatus serves the status of the data service, and passes all other requests to next.
//
//	GET   /maintenance/clock                     returns what is known, without waiting for the disk
//	GET   /maintenance/clock?probe               probes the disk first
//	PATCH /maintenance/clock?confirmed=SECONDS   lets the steady time catch up to a Unix time
//
// The body is the time for a removal. The header Unreadable has the partitions that cannot be
// listed, and the header Disk a probe.Result in JSON. The header Lag says how far the steady time
// is behind the wall clock, if it is.
func WithStatus(next http.Handler, shards *store.Store, disk *probe.Disk, steady *SteadyClock) http.Handler {
	get := func(w http.ResponseWriter, r *http.Request) error {
		if r.URL.Query().Has("probe") {
			ctx, cancel := context.WithTimeout(r.Context(), probeTimeout)
			defer cancel()
			disk.Refresh(ctx)
		}

		result, _ := json.Marshal(disk.Result()) // cannot fail
		w.Header().Set("Disk", string(result))
		w.Header().Set("Unreadable", strings.Join(shards.Unreadable(), " "))
		if lag := steady.Lag(); lag > 0 {
			w.Header().Set("Lag", lag.String())
		}

		_, err := io.WriteString(w, shards.Clock())
		return err
	}

	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/maintenance/clock" {
			httpd.Methods{http.MethodGet: get, http.MethodPatch: steady.confirm}.ServeHTTP(w, r)
			return
		}
		next.ServeHTTP(w, r)
	})
}
