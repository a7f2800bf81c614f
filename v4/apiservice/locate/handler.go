package locate

import (
	"encoding/json"
	"net/http"

	"gostore/common/hash"
	"gostore/common/httpd"
	"gostore/common/names"
)

// Handler serves GET /locate/HASH. The hash is base64, percent-encoded.
func Handler(locator *Locator) http.Handler {
	return httpd.Methods{http.MethodGet: locator.get}
}

// get responds with the address of the data service that holds the object, as JSON.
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

	address, complete, err := l.Locate(r.Context(), blobHash.Hex())
	if err != nil {
		return err
	}
	if address == "" {
		if !complete {
			return httpd.Unavailable("not all data services replied: try again")
		}
		return httpd.Errorf(http.StatusNotFound, "no data service holds this content")
	}

	w.Header().Set("Content-Type", "application/json")
	return json.NewEncoder(w).Encode(address)
}
