// Package leases protects blobs until a document in Elasticsearch, such as a version, names them.
//
// A PUT stores its blob first and adds the version later. In between nothing refers to the blob,
// and the maintenance program would remove it as unused. So there is one rule: before you create a
// document, take a lease on every blob that it names. A lease is the data services' promise to keep
// the shards for a while. The document is created within that time, or not at all. So either
// maintenance finds the document, or the data services refuse to remove the shards.
//
// maintenance/gc/orphans.go has the full argument.
package leases

import (
	"context"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"gostore/chapter12/blobs/erasure"
	"gostore/chapter12/blobs/locate"
	"gostore/chapter12/blobs/objectstream"
	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/es"
	"gostore/chapter12/rs"
	"gostore/chapter12/tenants/buckets"
	"gostore/common/hash"
	"gostore/common/httpd"
)

const (
	// maxAttempts limits the tries for a lease. A try may fail because a data service is slow.
	maxAttempts = 3
	// batchSize is the number of blobs per request to a data service.
	batchSize = 1000
	// forever is longer than any lease.
	forever = time.Duration(math.MaxInt64)
)

// ErrTooFewShards means that a blob could not be leased. It is lost, or its data services are down.
var ErrTooFewShards = httpd.Unavailable("too few shards of the content are left: try again")

// Client takes leases on blobs, and then creates the document that names them. It is safe for
// concurrent use.
type Client struct {
	Writers Writers

	// CheckClock returns an error while new versions and records would get a wrong time. A request
	// may have begun hours before the clock went wrong. By default, every time is right.
	CheckClock func() error

	// ApplyDefault gives a version that is about to be created the default retention of its bucket.
	// It returns that bucket. By default, there is none.
	ApplyDefault func(context.Context, *es.Metadata) (buckets.Bucket, error)

	// ConfirmBucket gets the result of ApplyDefault, and the version once it exists. So after its
	// error the version has been added.
	ConfirmBucket func(context.Context, buckets.Bucket, es.Metadata) error

	locate     func(ctx context.Context, blob rs.Blob) (locations placement.Locations, complete bool, err error)
	live       func() (addresses []string, incomplete error)
	dataClient *objectstream.Client
	esClient   *es.Client
}

// New returns a Client. live returns the addresses of the live data services.
func New(locator *locate.Locator, live func() ([]string, error), dataClient *objectstream.Client,
	esClient *es.Client) *Client {
	return &Client{
		CheckClock:    func() error { return nil },
		ApplyDefault:  func(context.Context, *es.Metadata) (buckets.Bucket, error) { return buckets.Bucket{}, nil },
		ConfirmBucket: func(context.Context, buckets.Bucket, es.Metadata) error { return nil },

		locate:     locator.Locate,
		live:       live,
		dataClient: dataClient,
		esClient:   esClient,
	}
}

// quorum reports whether enough shards of a blob are leased.
type quorum func(layout rs.Layout, leased placement.Locations) bool

// writeQuorum requires as many shards as a PUT must store. A new blob needs that.
func writeQuorum(layout rs.Layout, leased placement.Locations) bool {
	return erasure.HasQuorum(leased, erasure.WriteQuorum(layout))
}

// readQuorum requires only enough shards to read the blob. That will do if another document already
// names the blob, because maintenance restores its redundancy anyway.
func readQuorum(layout rs.Layout, leased placement.Locations) bool {
	return leased.NumShards() >= layout.NeededShards()
}

// AddVersion leases the new blob of a PUT and adds a version that names it, if the condition allows
// that. It returns the version's number. The error is a 503 if too few shards of the blob are left.
func (c *Client) AddVersion(ctx context.Context, version es.Metadata, precondition Condition) (int64, error) {
	return c.AddLeased(ctx, version, time.Time{}, precondition) // no lease yet
}

// AddLeased is like AddVersion for a blob that is already leased until the given time. It takes a
// lease only if that time has passed. A blob from memory needs no separate lease: a data
// service that receives a whole shard in one request also protects it, and says until when.
func (c *Client) AddLeased(ctx context.Context, version es.Metadata, until time.Time,
	precondition Condition) (int64, error) {
	blobHash, err := hash.Parse(version.Hash)
	if err != nil {
		return 0, err
	}
	blobs := []es.Blob{{Hash: blobHash, Size: version.Size}}

	var number int64
	add := func(ctx context.Context) error {
		var err error
		number, err = c.Add(ctx, version, precondition)
		return err
	}
	if err := c.withLease(ctx, blobs, writeQuorum, until, add); err != nil {
		return 0, c.NoteOrphan(ctx, WithOrphan(err, blobs[0]))
	}
	return number, nil
}

// AddRecord creates a record, the document for one step of a resumable upload. If the step adds a
// piece (a blob with some of the object's bytes), AddRecord leases the piece first, unless it is
// leased until the given time. From then on the record protects the piece, until its upload ends.
func (c *Client) AddRecord(ctx context.Context, record es.Record, until time.Time) error {
	if err := c.CheckClock(); err != nil {
		return NotAdded(err)
	}

	add := func(ctx context.Context) error {
		return c.esClient.Uploads().AddRecord(ctx, record)
	}

	if record.Piece == nil {
		return add(ctx)
	}
	return c.withLease(ctx, []es.Blob{record.Blob}, writeQuorum, until, add)
}

// Reuse leases blobs that other documents already name, and calls add to create one more document
// that names them.
func (c *Client) Reuse(ctx context.Context, blobs []es.Blob, add func(context.Context) error) error {
	return c.withLease(ctx, blobs, readQuorum, time.Time{}, add) // no lease yet
}

// AddCopy adds a version whose Blobs other versions already name, if the condition allows that. It
// returns the version's number.
func (c *Client) AddCopy(ctx context.Context, version es.Metadata, precondition Condition) (int64, error) {
	// A copy of any size needs as many live data services as a PUT.
	live, _ := c.live() // the error only says that the list may be incomplete
	if len(live) < rs.DataShards {
		err := httpd.Unavailable("%d data services are alive, need %d: try again", len(live), rs.DataShards)
		return 0, NotAdded(err)
	}

	var number int64
	add := func(ctx context.Context) error {
		var err error
		number, err = c.Add(ctx, version, precondition)
		return err
	}
	if err := c.Reuse(ctx, version.Blobs, add); err != nil {
		return 0, err
	}
	return number, nil
}

// withLease leases blobs, and calls add to create a document that names them. The context of add
// ends with the lease. If add succeeds later than that, withLease checks that the blobs still
// exist.
//
// If the blobs are leased already, until says when that lease ends. Otherwise it is zero.
func (c *Client) withLease(ctx context.Context, blobs []es.Blob, hasQuorum quorum, until time.Time,
	add func(context.Context) error) error {
	var err error
	if es.IsPast(until) { // no lease yet, or a slow data service has used it up
		until, err = c.lease(ctx, blobs, hasQuorum)
		if err != nil {
			return NotAdded(err)
		}
	}

	leaseCtx, cancel := context.WithDeadline(ctx, until)
	defer cancel()

	err = add(leaseCtx)
	if !es.IsPast(until) || ctx.Err() != nil {
		return err // in time, or the client has left
	}
	if err != nil {
		return fmt.Errorf("%w: %w", httpd.Unavailable("the version could not be added in time: try again"), err)
	}

	// The document exists, but the response came after the lease had ended. Another lease shows
	// whether the blobs are still there.
	_, err = c.lease(ctx, blobs, hasQuorum)
	return err
}

// lease protects enough shards of each blob. It returns the time at which the first of these shards
// may lose its protection.
func (c *Client) lease(ctx context.Context, blobs []es.Blob, hasQuorum quorum) (time.Time, error) {
	start := time.Now() // before the requests, so that a slow response cannot extend the lease
	shortest := forever

	for batch := range slices.Chunk(blobs, batchSize) {
		granted, err := c.leaseBatch(ctx, batch, hasQuorum)
		if err != nil {
			return time.Time{}, err
		}
		shortest = min(shortest, granted)
	}

	return start.Add(shortest), nil
}

// leaseBatch protects enough shards of up to batchSize blobs, and returns for how long.
func (c *Client) leaseBatch(ctx context.Context, blobs []es.Blob, hasQuorum quorum) (time.Duration, error) {
	for attempt := 1; attempt <= maxAttempts; attempt++ {
		addresses, complete, err := c.findHolders(ctx, blobs, attempt)
		if err != nil {
			return 0, err
		}

		leased, granted := c.leaseShards(ctx, addresses, blobs)
		if allHaveQuorum(blobs, leased, hasQuorum) {
			return granted, nil
		}
		if complete {
			break // there is no other data service to ask
		}
	}

	return 0, ErrTooFewShards
}

// allHaveQuorum reports whether enough shards of every blob are leased.
func allHaveQuorum(blobs []es.Blob, leased map[hash.Hash]placement.Locations, hasQuorum quorum) bool {
	for _, blob := range blobs {
		if !hasQuorum(rs.NewLayout(blob.Size), leased[blob.Hash]) {
			return false
		}
	}
	return true
}

// findHolders returns the data services that may hold shards of the blobs. complete is false if it
// may have missed one.
func (c *Client) findHolders(ctx context.Context, blobs []es.Blob, attempt int) (
	addresses []string, complete bool, err error) {
	if len(blobs) == 1 {
		locations, complete, err := c.locate(ctx, rs.NewBlob(blobs[0].Size, blobs[0].Hash))
		if err != nil {
			return nil, false, err
		}
		return distinctAddresses(locations), complete, nil
	}

	// Locating many blobs would take long. So ask all data services, at first without the slow ones.
	// The error only says that the list may be incomplete. At worst, too few shards get leased.
	live, _ := c.live()
	if attempt == 1 {
		fast := slices.DeleteFunc(slices.Clone(live), c.dataClient.IsSlow)
		return fast, false, nil
	}
	return live, true, nil
}

// distinctAddresses returns each data service in locations once, sorted.
func distinctAddresses(locations placement.Locations) []string {
	addresses := make([]string, 0, len(locations))
	for _, address := range locations {
		if address != "" && !slices.Contains(addresses, address) {
			addresses = append(addresses, address)
		}
	}

	slices.Sort(addresses)
	return addresses
}

// leaseShards asks data services concurrently to lease the shards that they hold of the blobs. It
// returns the leased shards of each blob, and how long all of them are protected.
func (c *Client) leaseShards(ctx context.Context, addresses []string, blobs []es.Blob) (
	map[hash.Hash]placement.Locations, time.Duration) {
	var hexHashes []string
	for _, blob := range blobs {
		hexHashes = append(hexHashes, blob.Hash.Hex())
	}

	var mu sync.Mutex // protects leased and shortest
	leased := map[hash.Hash]placement.Locations{}
	shortest := forever

	var requests sync.WaitGroup
	for _, address := range addresses {
		requests.Go(func() {
			// After an error, the shards of this data service do not count as leased.
			shardNames, granted, _ := c.dataClient.Lease(ctx, address, hexHashes...)

			mu.Lock()
			defer mu.Unlock()
			for _, name := range shardNames {
				blobHash, shard, err := rs.ParseName(name)
				if err != nil {
					continue
				}
				leased[blobHash] = leased[blobHash].Merge(address, []int{shard})
				shortest = min(shortest, granted)
			}
		})
	}
	requests.Wait()

	return leased, shortest
}
