package native

import (
	"encoding/json"
	"net/http"

	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/rs"
	"gostore/common/hash"
	"gostore/common/httpd"
	"gostore/common/names"
)

// locate responds with a JSON map from the number of each shard to the address of its data service.
// If it finds none, the error is a 404, or a 503 if some data services have not replied.
func (s *Service) locate(w http.ResponseWriter, r *http.Request) error {
	name, err := names.FromPath(r.URL.EscapedPath()) // a hash in base64
	if err != nil {
		return err
	}
	blobHash, err := hash.Parse(name)
	if err != nil {
		return err
	}

	// The request has no size. Assume a blob that is large enough to have all six shards.
	blob := rs.NewBlob(rs.StripeSize, blobHash)
	locations, complete, err := s.Locator.LocateAmongAll(r.Context(), blob)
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
