package repair

import (
	"context"
	"io"
	"time"

	"gostore/chapter12/blobs/erasure"
	"gostore/chapter12/blobs/objectstream"
	"gostore/chapter12/cluster/heartbeat"
	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/cluster/vitals"
	"gostore/chapter12/es"
	"gostore/chapter12/health/status"
	"gostore/chapter12/journal"
	"gostore/chapter12/rs"
	"gostore/common/hash"
	"gostore/common/metrics"
)

// Parts are the other parts of the program that a Repairer uses.
type Parts struct {
	DataServices dataServices
	DataClient   dataClient
	Disks        disks
	ShardClient  shardClient
	APIServices  apiServices
	Notices      notices
	References   references
	Metadata     metadata
	Indices      indices
	Commands     commands
	Journal      journalWriter
	Counter      rollbackCounter
	State        *status.State
	Repaired     *metrics.Counter // counts the shards that were rebuilt
}

// dataServices is implemented by members.Members.
type dataServices interface {
	Live() ([]string, error)
	FreeForRepairs(address string) int64
	Last(address string) heartbeat.Beat
	Waiting() []string
	Map() *placement.Map
	Sync(ctx context.Context) error
	Changed() <-chan struct{}
}

// disks is implemented by inventory.Disks.
type disks interface {
	Probe(ctx context.Context, address string) (objectstream.Status, error)
}

// apiServices is implemented by vitals.Monitor.
type apiServices interface {
	Summary() vitals.Summary
	LastDegraded() time.Time
	TakeSuspects() map[string][]hash.Hash
	MarkVerified(process string, blobHash hash.Hash)
	Alerted() <-chan struct{}
}

// notices is implemented by notice.Board.
type notices interface {
	Unreadable() <-chan struct{}
}

// dataClient is implemented by objectstream.Client.
type dataClient interface {
	queryClient
	fileClient
}

// queryClient has the requests with which a pass learns the state of a data service.
type queryClient interface {
	Status(ctx context.Context, address string) (objectstream.Status, error)
	List(ctx context.Context, address, after string) (io.ReadCloser, error)
	Shards(ctx context.Context, address string, blobHash hash.Hash) ([]int, error)
}

// fileClient has the requests with which the executor works on single shard files.
type fileClient interface {
	Scrub(ctx context.Context, address, name string, size, rate int64) (read int64, encoding string, err error)
	MayRemove(ctx context.Context, address, name string) error
	Clock(ctx context.Context, address string) (string, error)
	Lease(ctx context.Context, address string, names ...string) ([]string, time.Duration, error)
	Remove(ctx context.Context, address, name, clock, reason string) (freed int64, err error)
	Get(ctx context.Context, address, name string, from, to int64, timeout time.Duration) (*objectstream.Download, error)
	Copy(ctx context.Context, address, name string, file io.Reader, size int64) error
}

// shardClient is implemented by erasure.Client.
type shardClient interface {
	Open(ctx context.Context, blob rs.Blob, locations placement.Locations) *erasure.Reader
	FindValid(ctx context.Context, blob rs.Blob, locations placement.Locations) placement.Locations
	Write(ctx context.Context, blob rs.Blob, stripes erasure.Stripes, to placement.Locations,
		order placement.Order, quorum int) (stored placement.Locations, written int, err error)
}

// stripeReader is implemented by erasure.Reader.
type stripeReader interface {
	NextStripe() (*rs.Stripe, error)
	Damaged() bool
	Close()
}

// references is implemented by es.References.
type references interface {
	Refresh(ctx context.Context) error
	Referenced(ctx context.Context, sorted []hash.Hash) (es.BlobSet, error)
	ReferencedWithSizes(ctx context.Context, sorted []hash.Hash) (es.BlobSet, error)
	ReadTable(ctx context.Context, scope es.Scope) (*es.ReferenceTable, error)
	ReferencedNow(ctx context.Context, sorted []hash.Hash) (es.BlobSet, error)
	Referrers(ctx context.Context, blobHash hash.Hash, limit int) ([]es.Metadata, error)
}

// rollbackCounter notices if the metadata has gone back to an older state. It is implemented by
// rollback.Counter.
type rollbackCounter interface {
	PerPartition() func(context.Context, hash.Hash) error
}

// metadata is implemented by es.Client.
type metadata interface {
	StoreID(ctx context.Context) (id string, err error)
	Ready(ctx context.Context) error
}

// indices is implemented by es.Indices.
type indices interface {
	OpenSegments(ctx context.Context) error
}

// commands is implemented by control.Commands.
type commands interface {
	UntilPause(ctx context.Context, work func(context.Context)) (finished bool)
	PauseLeft() time.Duration
	ScanID() string
	Changed() <-chan struct{}
}

// journalWriter is implemented by journal.Writer.
type journalWriter interface {
	Status() journal.Status
	NoteLost(blobHash hash.Hash)
}
