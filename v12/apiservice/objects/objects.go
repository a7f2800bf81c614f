// Package objects stores the bodies of objects, and opens their versions for reading.
package objects

import (
	"gostore/chapter12/blobs"
	"gostore/chapter12/blobs/erasure"
	"gostore/chapter12/blobs/leases"
	"gostore/chapter12/es"
	"gostore/chapter12/internal/buffers"
	"gostore/chapter12/tenants/quota"
)

// Service stores and serves objects. It is safe for concurrent use.
type Service struct {
	*blobs.Blobs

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
		esClient:    esClient,
		leaseClient: leaseClient,
		quotas:      quotas,
		pool:        buffers.New(erasure.MaxSmall),
		guesses:     newGuesses(cacheSize, esClient.Blobs),
	}
}
