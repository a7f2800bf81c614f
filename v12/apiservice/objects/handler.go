// Package objects serves objects to clients. Elasticsearch has the names and versions, and the data
// services have the objects' bytes.
//
//	PUT      /objects/NAME               stores the body as the newest version of NAME
//	GET/HEAD /objects/NAME[?version=N]   returns the newest version, or version N
//	DELETE   /objects/NAME               adds a version that marks the object as deleted
//	DELETE   /objects/NAME?version=N     removes version N permanently, unless it is locked
package objects

import (
	"maps"
	"net/http"
	"time"

	"gostore/chapter12/blobs"
	"gostore/chapter12/blobs/erasure"
	"gostore/chapter12/blobs/leases"
	"gostore/chapter12/es"
	"gostore/chapter12/internal/buffers"
	"gostore/chapter12/tenants/quota"
	"gostore/common/httpd"
)

// Service stores and serves objects. It is safe for concurrent use.
type Service struct {
	*blobs.Blobs

	// TimeReached returns the time by which retentions end: see lock.Actor. By default none ends.
	TimeReached func() time.Time

	esClient    *es.Client
	leaseClient *leases.Client
	quotas      *quota.Ledger
	pool        *buffers.Pool // for small objects
	guesses     *guesses
}

// New returns a service that stores the bytes of objects in blobStore, and their versions in
// Elasticsearch. What its GETs remember takes at most cacheSize bytes.
func New(blobStore *blobs.Blobs, esClient *es.Client, leaseClient *leases.Client, quotas *quota.Ledger,
	cacheSize int64) *Service {
	return &Service{
		Blobs:       blobStore,
		TimeReached: func() time.Time { return time.Time{} },
		esClient:    esClient,
		leaseClient: leaseClient,
		quotas:      quotas,
		pool:        buffers.New(erasure.MaxSmall),
		guesses:     newGuesses(cacheSize, esClient.Blobs),
	}
}

// Handler serves /objects/NAME.
// uploadMethods are the methods that start resumable uploads.
func (h *Service) Handler(uploadMethods httpd.Methods) http.Handler {
	methods := httpd.Methods{
		http.MethodPut:    h.put,
		http.MethodGet:    h.get,
		http.MethodDelete: h.delete,
	}
	maps.Copy(methods, uploadMethods)
	return methods
}
