package buckets

import (
	"context"
	"strings"
	"time"

	"gostore/chapter12/es"
	"gostore/chapter12/lock"
	"gostore/common/httpd"
)

// Defaults gives new versions the default retention of their buckets, whichever API adds them. It is
// safe for concurrent use.
type Defaults struct {
	Store *Store

	// Now returns the time from which a retention counts. It must not be too early.
	Now func() (time.Time, error)
}

// Apply gives a version that is about to be created the default retention of its bucket, unless it
// has its own. It may change version.Headers in place.
//
// It uses the cache. So whoever changes a default must wait MaxAge before reporting success.
func (d Defaults) Apply(ctx context.Context, version *es.Metadata) error {
	own := version.Lock()
	name, _, isInBucket := strings.Cut(version.Name, "/")
	if !isInBucket || version.Hash == "" || !own.Retention.IsZero() {
		return nil
	}

	bucket, err := d.findBucket(ctx, name)
	if err != nil {
		return err
	}
	if bucket.DefaultRetention == (lock.Default{}) {
		return nil
	}
	if !version.CanBeLocked() { // it has got the ID "null" before the bucket had versioning
		return httpd.Unavailable("bucket %s has got object lock during the request: try again", name)
	}

	now, err := d.Now()
	if err != nil {
		return err
	}

	own.Retention = bucket.DefaultRetention.From(now)
	version.SetLock(own)
	return nil
}

// findBucket is like Store.Cached, but trusts the cache about a missing bucket too: a new one has no
// default yet. So a name outside the buckets does not cost a request each time.
func (d Defaults) findBucket(ctx context.Context, name string) (Bucket, error) {
	if bucket, isFresh := d.Store.lookUp(name); isFresh {
		return bucket, nil
	}
	return d.Store.Current(ctx, name)
}
