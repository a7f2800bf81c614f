package scan

import (
	"context"
	"io"
	"log/slog"
	"sync"
	"time"

	"gostore/chapter9/es"
	"gostore/chapter9/maintenance/inventory"
	"gostore/chapter9/maintenance/status"
	"gostore/chapter9/rs"
	"gostore/common/hash"
)

// retryPause is the pause before work that has failed is tried again.
const retryPause = 10 * time.Second

// Config has the settings of a Scanner.
type Config struct {
	Interval      time.Duration // between the starts of two scans
	Rate          int64         // bytes to scan per second and data service
	CountInterval time.Duration // the longest wait between two counts
	DeadAge       time.Duration // how long a data service that is down may still come back
}

// Parts are the other parts of the program that a Scanner uses.
type Parts struct {
	DataServices dataServices
	DataClient   dataClient
	References   references
	Repairer     repairer
	State        *status.State
}

// Scanner scans and counts. One scan, one count and any number of reports may run concurrently.
type Scanner struct {
	cfg          Config
	dataServices dataServices
	dataClient   dataClient
	references   references
	repairer     repairer
	state        *status.State
	log          *slog.Logger

	// mu makes beforeCount and the health in the report change together.
	mu          sync.Mutex
	beforeCount observation
}

// New returns a Scanner.
func New(cfg Config, parts Parts, log *slog.Logger) *Scanner {
	return &Scanner{
		cfg:          cfg,
		dataServices: parts.DataServices,
		dataClient:   parts.DataClient,
		references:   parts.References,
		repairer:     parts.Repairer,
		state:        parts.State,
		log:          log,
	}
}

// eachPage calls visit with each page of stored blobs, until it returns an error. It begins at
// from, which is inventory.Start or a hash in hex.
func (s *Scanner) eachPage(ctx context.Context, from string, visit func(inventory.Page) error) error {
	if err := s.references.Refresh(ctx); err != nil {
		return err
	}

	for from != inventory.End {
		page, err := s.listPage(ctx, from)
		if err != nil {
			return err
		}

		if err := visit(page); err != nil {
			return err
		}
		from = page.To
	}
	return nil
}

// listPage returns the page that begins at from. Its work may take minutes, so no list stays open.
func (s *Scanner) listPage(ctx context.Context, from string) (inventory.Page, error) {
	clocks, err := inventory.ReadClocks(ctx, s.dataServices.Live, s.dataClient)
	if err != nil {
		return inventory.Page{}, err
	}

	for page, err := range inventory.Blobs(ctx, s.dataClient, clocks.Addresses(), from) {
		return page, err // leaving the loop ends the listing
	}
	return inventory.Page{From: from, To: inventory.End}, nil
}

// dataServices is implemented by heartbeat.Monitor.
type dataServices interface {
	Live() ([]string, error)
	Choose(size int64, needed int) ([]string, error)
}

// dataClient is implemented by objectstream.Client.
type dataClient interface {
	Clock(ctx context.Context, address string) (string, error)
	List(ctx context.Context, address, after string) (io.ReadCloser, error)
	Shards(ctx context.Context, address string, blobHash hash.Hash) ([]int, error)
	Scrub(ctx context.Context, address, name string, size, rate int64) (read int64, encoding string, err error)
}

// references is implemented by es.References.
type references interface {
	Refresh(ctx context.Context) error
	EachBlob(ctx context.Context, from, to string, do func(es.Blob) error) error
	Referenced(ctx context.Context, sorted []hash.Hash) (es.BlobSet, error)
	Referrers(ctx context.Context, blobHash hash.Hash, limit int) ([]es.Metadata, error)
}

// repairer is implemented by erasure.Repairer.
type repairer interface {
	Repair(ctx context.Context, blob rs.Blob) error
}
