// Package claims protects the blob of a PUT until a version names it.
//
// A PUT stores its blob first and adds the version later. In between nothing refers to the blob, and
// maintenance would take it for an orphan. So the PUT claims the blob: data services protect its shards for a
// while, and the PUT adds the version within that time, or not at all. maintenance/orphans.go explains why that is
// enough.
package claims

import (
	"context"
	"fmt"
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

// attempts is the maximum number of tries for a claim. A try may fail because a data service replies late.
const attempts = 3

// Claims claims a blob and adds the versions that name it. It is safe for concurrent use.
type Claims struct {
	locate   func(ctx context.Context, name string) (held placement.Places, sure bool, err error)
	streams  *objectstream.Client
	metadata *es.Client
}

// New returns a Claims.
func New(locator *locate.Locator, streams *objectstream.Client, metadata *es.Client) *Claims {
	return &Claims{locator.Locate, streams, metadata}
}

// AddVersion claims a stored blob and adds a version that names it, if the condition allows that. The error is a 503
// if the blob is gone.
func (c *Claims) AddVersion(ctx context.Context, m es.Metadata, allows Condition) (version int64, err error) {
	blob, err := hash.Parse(m.Hash)
	if err != nil {
		return 0, err
	}
	until, err := c.claim(ctx, blob)
	if err != nil {
		return 0, err
	}
	return c.addUntil(ctx, m, blob, until, allows)
}

// addUntil adds a version whose blob is claimed until the given time.
func (c *Claims) addUntil(ctx context.Context, m es.Metadata, blob hash.Hash, until time.Time,
	allows Condition) (int64, error) {
	var version int64
	err := c.createUntil(ctx, blob, until, func(ctx context.Context) (err error) {
		version, err = c.Add(ctx, m, allows)
		return err
	})
	return version, err
}

// AddRecord claims the blob that an upload's record names, and creates the record. From then on the record protects
// the blob.
func (c *Claims) AddRecord(ctx context.Context, r es.Record) error {
	create := func(ctx context.Context) error { return c.metadata.AddRecord(ctx, r) }
	if r.Hash == "" {
		return create(ctx)
	}
	blob, err := hash.Parse(r.Hash)
	if err != nil {
		return err
	}
	until, err := c.claim(ctx, blob)
	if err != nil {
		return err
	}
	return c.createUntil(ctx, blob, until, create)
}

// createUntil calls create to add a document that names a blob. This must succeed before the claim on the blob
// ends.
func (c *Claims) createUntil(ctx context.Context, blob hash.Hash, until time.Time,
	create func(context.Context) error) error {
	claimed, cancel := context.WithDeadline(ctx, until)
	defer cancel()
	err := create(claimed)
	if !es.IsPast(until) || ctx.Err() != nil {
		return err
	}
	if err != nil {
		return fmt.Errorf("%w: %w", httpd.Unavailable("the version could not be added in time: try again"), err)
	}
	_, err = c.claim(ctx, blob) // added in time, but the response was late: is the blob still there?
	return err
}

// claim protects at least as many shards as a PUT needs, and returns when the protection ends.
func (c *Claims) claim(ctx context.Context, blob hash.Hash) (until time.Time, err error) {
	for range attempts {
		start := time.Now()
		held, sure, err := c.locate(ctx, blob.Hex())
		if err != nil {
			return until, err
		}
		claimed, age := c.claimShards(ctx, blob, held)
		if claimed.Known() >= erasure.WriteQuorum && claimed.Holders() >= rs.DataShards {
			return start.Add(age), nil
		}
		if sure {
			break
		}
	}
	return until, httpd.Unavailable("too few shards of the content are left: try again")
}

// claimShards claims the shards in held. It returns those that it could claim, and how long all of them are protected.
func (c *Claims) claimShards(ctx context.Context, blob hash.Hash, held placement.Places) (
	claimed placement.Places, age time.Duration) {
	var mu sync.Mutex
	var claiming sync.WaitGroup
	for shard, address := range held {
		if address == "" {
			continue
		}
		claiming.Go(func() {
			granted, err := c.streams.Claim(ctx, address, rs.Name(blob, shard))
			if err != nil {
				return // this shard is not claimed
			}
			mu.Lock()
			defer mu.Unlock()
			if claimed.Known() == 0 || granted < age {
				age = granted
			}
			claimed[shard] = address
		})
	}
	claiming.Wait()
	return claimed, age
}
