package locate

import (
	"encoding/json"
	"net/http"

	"gostore/chapter12/apiservice/placement"
	"gostore/chapter12/rs"
	"gostore/common/hash"
	"gostore/common/httpd"
	"gostore/common/names"
)

// Handler handles GET /locate/HASH. It returns a JSON map from the number of each shard to the address of its data
// service. If no shard is found, it returns 404, or 503 if some data services have not replied. The hash is base64,
// percent-encoded.
func Handler(l *Locator) http.Handler {
	return httpd.Methods{http.MethodGet: func(w http.ResponseWriter, r *http.Request) error {
		name, err := names.FromPath(r.URL.EscapedPath())
		if err != nil {
			return err
		}
		blob, err := hash.Parse(name)
		if err != nil {
			return err
		}
		locations, complete, err := l.Locate(r.Context(), rs.NewBlob(rs.StripeSize, blob)) // any shard counts
		switch {
		case err != nil:
			return err
		case locations.NumShards() == 0 && !complete:
			return httpd.Unavailable("not all data services replied: try again")
		case locations.NumShards() == 0:
			return httpd.Errorf(http.StatusNotFound, "no data service holds a shard of this content")
		}
		w.Header().Set("Content-Type", "application/json")
		return json.NewEncoder(w).Encode(byShard(locations))
	}}
}

// byShard returns the locations as a map, without the shards that were not found.
func byShard(locations placement.Locations) map[int]string {
	located := map[int]string{}
	for shard, address := range locations {
		if address != "" {
			located[shard] = address
		}
	}
	return located
}
