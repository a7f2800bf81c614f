// Package objects serves content over HTTP. The content of each object is a file, named by its
// hash.
//
//	GET    /objects/NAME   returns the content; NAME is the hash in hexadecimal
//	POST   /objects/NAME   verifies it from end to end: 404 if it is missing, corrupt or unreadable
package objects

import (
	"net/http"
	"time"

	"gostore/chapter4/dataservice/store"
	"gostore/common/hash"
	"gostore/common/httpd"
	"gostore/common/names"
)

// peerTimeout is how long an API service may pause while it receives a body. The API service waits
// minutes for its own client, and then ends this request itself. So this timeout matters only if
// the machine of the API service is down.
const peerTimeout = 30 * time.Minute

type handler struct {
	store *store.Store
}

// Handler serves /objects/NAME.
func Handler(store *store.Store) http.Handler {
	h := &handler{store: store}
	return httpd.Methods{http.MethodGet: h.get, http.MethodPost: h.checkBlob}
}

// nameOf returns the file name in a request's path, or an error if it is not a valid name.
func nameOf(r *http.Request) (string, error) {
	name, err := names.FromPath(r.URL.EscapedPath())
	if err != nil {
		return "", err
	}
	if _, err := hash.ParseHex(name); err != nil {
		return "", err
	}
	return name, nil
}
