package uploads

import (
	"time"

	"gostore/chapter12/blobs"
	"gostore/chapter12/blobs/leases"
	"gostore/chapter12/es"
	"gostore/chapter12/tenants/quota"
)

// Service handles uploads. It is safe for concurrent use.
type Service struct {
	blobs    *blobs.Blobs
	esClient *es.Client
	cutter   *cutter
	maxIdle  time.Duration
	now      func() time.Time

	leaseClient *leases.Client
	quotas      *quota.Ledger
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
		blobs:    blobStore,
		esClient: esClient,
		cutter:   newCutter(cfg.SpoolDir, buffersFor(cfg.MemoryLimit)),
		maxIdle:  cfg.MaxIdle,
		now:      cfg.Now,

		leaseClient: leaseClient,
		quotas:      cfg.Quotas,
	}
}
