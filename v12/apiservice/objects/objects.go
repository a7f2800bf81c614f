// Package objects stores the body of an object as a new version, and opens versions for reading.
// Elasticsearch has the names and versions, and package blobs has the bytes.
//
// A protocol hands a body to Put, or appends it to an Upload over several requests. This package
// decides whether the body becomes one blob or a list of pieces. It stores the blobs first, and then
// adds the version, so every visible version has its bytes. If it cannot add the version, the
// maintenance program later removes the unused blobs.
package objects

import (
	"time"

	"gostore/chapter12/blobs"
	"gostore/chapter12/blobs/leases"
	"gostore/chapter12/es"
	"gostore/chapter12/internal/buffers"
	"gostore/chapter12/tenants/quota"
	"gostore/common/budget"
)

// Service stores and opens objects. It is safe for concurrent use.
type Service struct {
	blobs       *blobs.Blobs
	esClient    *es.Client
	leaseClient *leases.Client
	quotas      *quota.Ledger

	pool    *buffers.Pool // for small objects
	cutter  *cutter
	guesses *guesses

	maxIdle time.Duration
	now     func() time.Time
}

// Config has the settings of a Service.
type Config struct {
	MaxIdle  time.Duration    // an upload expires if it stores nothing for this long
	Now      func() time.Time // decides how long an upload has been idle
	SpoolDir string           // pieces without a buffer wait in this directory
	Quotas   *quota.Ledger

	MemoryLimit int64 // of the process, in bytes
}

// New returns a Service.
func New(blobStore *blobs.Blobs, esClient *es.Client, leaseClient *leases.Client, cfg Config) *Service {
	return &Service{
		blobs:       blobStore,
		esClient:    esClient,
		leaseClient: leaseClient,
		quotas:      cfg.Quotas,

		pool:    buffers.New(MaxSmall),
		cutter:  newCutter(cfg.SpoolDir, buffersFor(cfg.MemoryLimit)),
		guesses: newGuesses(budget.CacheSize(cfg.MemoryLimit), esClient.Blobs),

		maxIdle: cfg.MaxIdle,
		now:     cfg.Now,
	}
}
