// Package objects serves shards over HTTP. Each shard is a file, named by the hash of the object
// and the number of the shard.
//
//	GET /objects/NAME?from=FIRST&to=END   returns the bytes [FIRST, END); NAME is HASH.N
//	GET /objects/NAME?from=-N&to=END      returns the last N bytes
//	PUT /objects/NAME                     stores the body, a whole shard, and leases it
//
// A GET does not verify the bytes. A leased shard is safe from removal for a while, and the
// response to a PUT says for how long. A PUT gets 400 if the body is not that shard or is too
// large, 409 if an intact shard has another encoding, and 507 if the disk is full.
package objects

import (
	"net/http"
	"time"

	"gostore/chapter12/dataservice/store"
	"gostore/chapter12/internal/buffers"
	"gostore/chapter12/rs"
	"gostore/common/httpd"
	"gostore/common/names"
)

// peerTimeout is how long an API service may pause while it receives a body. The API service waits
// minutes for its own client, and then ends this request itself. So this timeout matters only if
// the machine of the API service is down.
const peerTimeout = 30 * time.Minute

type handler struct {
	store   *store.Store
	buffers *buffers.Pool // for small shards that arrive in one request
}

// Handler serves /objects/NAME.
func Handler(store *store.Store) http.Handler {
	h := &handler{store: store, buffers: buffers.New(maxInMemory)}
	return httpd.Methods{http.MethodGet: h.get, http.MethodPut: h.put}
}

// NameOf returns the file name in a request's path, or an error if it is not a valid name.
func NameOf(r *http.Request) (string, error) {
	name, err := names.FromPath(r.URL.EscapedPath())
	if err != nil {
		return "", err
	}
	if _, _, err := rs.ParseName(name); err != nil { // only checks the form HASH.N
		return "", err
	}
	return name, nil
}
