package locate

import (
	"context"
	"encoding/json"
	"net/http"
	"time"

	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/rs"
	"gostore/common/hash"
	"gostore/common/httpd"
	"gostore/common/names"
)

// heartbeatRound is how long it takes to hear from every data service without a roll call.
const heartbeatRound = 1500 * time.Millisecond

// Handler serves GET /locate/HASH. The hash is base64, percent-encoded.
func Handler(locator *Locator) http.Handler {
	return httpd.Methods{http.MethodGet: locator.get}
}

// get responds with a JSON map from the number of each shard to the address of its data service.
// If it finds none, the error is a 404, or a 503 if some data services have not replied.
func (l *Locator) get(w http.ResponseWriter, r *http.Request) error {
	name, err := names.FromPath(r.URL.EscapedPath())
	if err != nil {
		return err
	}
	blobHash, err := hash.Parse(name)
	if err != nil {
		return err
	}

	// The request has no size. Assume a blob that is large enough to have all six shards.
	blob := rs.NewBlob(rs.StripeSize, blobHash)
	locations, complete, err := l.locateAmongAll(r.Context(), blob)
	if err != nil {
		return err
	}
	if locations.NumShards() == 0 {
		if !complete {
			return httpd.Unavailable("not all data services replied: try again")
		}
		return httpd.Errorf(http.StatusNotFound, "no data service holds a shard of this content")
	}

	w.Header().Set("Content-Type", "application/json")
	return json.NewEncoder(w).Encode(byShard(locations))
}

// locateAmongAll is like Locate, but does not trust a roll call, which a data service may have
// missed. If it finds nothing just after connecting, it waits for all heartbeats and asks again.
func (l *Locator) locateAmongAll(ctx context.Context, blob rs.Blob) (
	locations placement.Locations, complete bool, err error) {
	listeningSince, _ := l.broker.ListeningSince() // Locate reports the error
	wait := heartbeatRound - time.Since(listeningSince)

	locations, complete, err = l.Locate(ctx, blob)
	looksAbsent := complete && locations.NumShards() == 0
	if !looksAbsent || wait <= 0 {
		return locations, complete, err
	}

	select {
	case <-ctx.Done():
		return locations, false, ctx.Err()
	case <-time.After(wait):
		return l.Locate(ctx, blob)
	}
}

// byShard returns the locations as a map, without the shards that were not found.
func byShard(locations placement.Locations) map[int]string {
	addresses := map[int]string{}
	for shard, address := range locations {
		if address != "" {
			addresses[shard] = address
		}
	}
	return addresses
}
