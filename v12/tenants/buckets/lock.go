package buckets

import (
	"context"
	"errors"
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
// It uses the cache. So a request that changes a default must call AwaitCaches. Apply
// returns the bucket that it has looked up, if any, for Confirm.
func (d Defaults) Apply(ctx context.Context, version *es.Metadata) (Bucket, error) {
	own := version.Lock()
	name, _, isInBucket := strings.Cut(version.Name, "/")
	if !isInBucket || version.Hash == "" || !own.Retention.IsZero() {
		return Bucket{}, nil
	}

	bucket, err := d.findBucket(ctx, name)
	if err != nil {
		return Bucket{}, err
	}
	if bucket.DefaultRetention == (lock.Default{}) {
		return bucket, nil
	}
	if !version.CanBeLocked() { // it has got the ID "null" before the bucket had versioning
		return Bucket{}, httpd.Unavailable("bucket %s has got object lock during the request: try again", name)
	}

	now, err := d.Now()
	if err != nil {
		return Bucket{}, err
	}

	own.Retention = bucket.DefaultRetention.From(now)
	version.SetLock(own)
	return bucket, nil
}

// Confirm keeps a bucket with object lock from being deleted, after the native API has added a
// version to it. bucket is the result of Apply. S3 confirms its own writes, in all buckets.
//
// If the deletion was faster, Confirm takes the default back. The native API needs no bucket, so
// the write then counts as one that came just after the deletion. To remove the version would be
// wrong: another request may already have reported its upload as complete.
func (d Defaults) Confirm(ctx context.Context, bucket Bucket, added es.Metadata) error {
	if !bucket.ObjectLock || !IsNative(added) {
		return nil
	}
	ctx = context.WithoutCancel(ctx) // the version exists, even if its client has left

	name, _, _ := strings.Cut(added.Name, "/")
	current, err := d.Store.Keep(ctx, name, bucket)
	if err != nil {
		return err
	}
	if current.Is(bucket) {
		return nil
	}

	err = d.takeBack(ctx, added)
	if errors.Is(err, es.ErrNotFound) {
		return nil // the version has been removed
	}
	return err
}

// takeBack ends the lock that a version was added with, unless another request has changed it.
func (d Defaults) takeBack(ctx context.Context, added es.Metadata) error {
	// ChangeLock needs the version's time, which the caller may not know.
	stored, err := d.Store.Metadata.Version(ctx, added.Name, added.Version)
	if err != nil {
		return err
	}

	return d.Store.Metadata.ChangeLock(ctx, stored, func(current lock.Lock) (lock.Lock, error) {
		if current != added.Lock() {
			return current, nil
		}
		return lock.Lock{}, nil
	})
}

// findBucket is like Store.Cached, but trusts the cache about a missing bucket too: a new one has no
// default yet. So a name outside the buckets does not cost a request each time.
func (d Defaults) findBucket(ctx context.Context, name string) (Bucket, error) {
	if bucket, isFresh := d.Store.lookUp(name); isFresh {
		return bucket, nil
	}
	return d.Store.Current(ctx, name)
}
