// Package leases protects blobs until a document names them.
//
// A PUT stores its blob first and adds the version later. In between nothing refers to the blob, and maintenance would
// take it for an orphan. So there is one rule: before you create a document, take a lease on every blob that it names.
// Data services protect the shards for a while, and the document is created within that time, or not at all.
// maintenance/gc/orphans.go explains why that is enough.
package leases

import (
	"context"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"gostore/chapter8/apiservice/erasure"
	"gostore/chapter8/apiservice/locate"
	"gostore/chapter8/apiservice/objectstream"
	"gostore/chapter8/apiservice/placement"
	"gostore/chapter8/es"
	"gostore/chapter8/rs"
	"gostore/common/hash"
	"gostore/common/httpd"
)

const (
	// attempts is the maximum number of tries for a lease. A try may fail because a data service is slow.
	attempts = 3
	// batchSize is the number of blobs per request to a data service.
	batchSize = 1000
)

// Client takes leases on blobs, and then creates the document that names them. It is safe for concurrent use.
type Client struct {
	locate     func(ctx context.Context, name string) (located placement.Locations, complete bool, err error)
	live       func() (addresses []string, incomplete error)
	dataClient *objectstream.Client
	metadata   *es.Client
}

// New returns a Client.
func New(locator *locate.Locator, live func() ([]string, error), dataClient *objectstream.Client,
	metadata *es.Client) *Client {
	return &Client{locate: locator.Locate, live: live, dataClient: dataClient, metadata: metadata}
}

// quorum reports whether enough shards of a blob are leased.
type quorum func(leased placement.Locations) bool

// writeQuorum is for a new blob.
func writeQuorum(leased placement.Locations) bool {
	return leased.NumShards() >= erasure.WriteQuorum && leased.NumNodes() >= rs.DataShards
}

// readQuorum is for a blob that another document already names. Maintenance restores its redundancy anyway.
func readQuorum(leased placement.Locations) bool { return leased.NumShards() >= rs.DataShards }

// AddVersion leases the new blob of a PUT and adds a version that names it, if the condition allows that. The error is
// a 503 if the blob is gone.
func (c *Client) AddVersion(ctx context.Context, m es.Metadata, allows Condition) (version int64, err error) {
	blob, err := hash.Parse(m.Hash)
	if err != nil {
		return 0, err
	}
	err = c.create(ctx, []es.Blob{{Hash: blob, Size: m.Size}}, writeQuorum, func(ctx context.Context) (err error) {
		version, err = c.Add(ctx, m, allows)
		return err
	})
	return version, err
}

// AddRecord leases the new piece that a record names, if any, and creates the record. From then on the record protects
// the piece, until its upload ends.
func (c *Client) AddRecord(ctx context.Context, r es.Record) error {
	add := func(ctx context.Context) error { return c.metadata.Uploads().AddRecord(ctx, r) }
	if r.Piece == nil {
		return add(ctx)
	}
	return c.create(ctx, []es.Blob{r.Blob}, writeQuorum, add)
}

// Reuse leases blobs that other documents already name, and calls add to create one more that names them.
func (c *Client) Reuse(ctx context.Context, blobs []es.Blob, add func(context.Context) error) error {
	return c.create(ctx, blobs, readQuorum, add)
}

// create leases blobs, and calls add to create a document that names them. That must succeed before the lease ends.
func (c *Client) create(ctx context.Context, blobs []es.Blob, enough quorum, add func(context.Context) error) error {
	until, err := c.lease(ctx, blobs, enough)
	if err != nil {
		return err
	}
	leased, cancel := context.WithDeadline(ctx, until)
	defer cancel()
	err = add(leased)
	if !es.IsPast(until) || ctx.Err() != nil {
		return err
	}
	if err != nil {
		return fmt.Errorf("%w: %w", httpd.Unavailable("the version could not be added in time: try again"), err)
	}
	_, err = c.lease(ctx, blobs, enough) // added in time, but the response was late: are the blobs still there?
	return err
}

// lease protects enough shards of each blob, and returns when the first of them may lose its protection.
func (c *Client) lease(ctx context.Context, blobs []es.Blob, enough quorum) (until time.Time, err error) {
	start, age := time.Now(), time.Duration(math.MaxInt64)
	for attempt := 1; len(blobs) > 0; attempt++ {
		batch := blobs[:min(len(blobs), batchSize)]
		addresses, complete, err := c.holders(ctx, batch, attempt)
		if err != nil {
			return until, err
		}
		switch leased, granted := c.leaseShards(ctx, addresses, batch); {
		case !slices.ContainsFunc(batch, func(b es.Blob) bool { return !enough(leased[b.Hash]) }):
			blobs, attempt, age = blobs[len(batch):], 0, min(age, granted)
		case complete || attempt == attempts:
			return until, httpd.Unavailable("too few shards of the content are left: try again")
		}
	}
	return start.Add(age), nil
}

// holders returns the data services that may hold shards of some blobs. complete is false if it may have missed one.
// Locating many blobs would take long, so it returns all data services then, at first without the slow ones.
func (c *Client) holders(ctx context.Context, blobs []es.Blob, attempt int) (_ []string, complete bool, err error) {
	if len(blobs) == 1 {
		located, complete, err := c.locate(ctx, blobs[0].Hash.Hex())
		addresses := slices.Compact(slices.Sorted(slices.Values(located[:])))
		return slices.DeleteFunc(addresses, func(address string) bool { return address == "" }), complete, err
	}
	live, _ := c.live() // if too many are unknown, too few shards are leased
	if attempt > 1 {
		return live, true, nil
	}
	return slices.DeleteFunc(slices.Clone(live), c.dataClient.IsSlow), false, nil
}

// leaseShards asks data services for leases on the shards that they hold of some blobs. It returns the leased shards,
// and how long all of them are protected.
func (c *Client) leaseShards(ctx context.Context, addresses []string, blobs []es.Blob) (
	leased map[hash.Hash]placement.Locations, age time.Duration) {
	leased, age = map[hash.Hash]placement.Locations{}, math.MaxInt64
	var hashes []string
	for _, b := range blobs {
		hashes = append(hashes, b.Hash.Hex())
	}
	var mu sync.Mutex
	var leasing sync.WaitGroup
	for _, address := range addresses {
		leasing.Go(func() {
			names, granted, _ := c.dataClient.Lease(ctx, address, hashes...) // after an error, its shards are not leased
			mu.Lock()
			defer mu.Unlock()
			for _, name := range names {
				if blob, shard, err := rs.ParseName(name); err == nil {
					leased[blob], age = leased[blob].Merge(address, []int{shard}), min(age, granted)
				}
			}
		})
	}
	leasing.Wait()
	return leased, age
}
