package buckets

import (
	"context"
	"strings"
	"time"

	"gostore/chapter12/es"
	"gostore/chapter12/lock"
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
	if !isInBucket || !version.CanBeLocked() || !own.Retention.IsZero() {
		return nil
	}

	// Unlike Cached, this trusts the cache about a missing bucket. A new one has no default yet.
	bucket, isFresh := d.Store.lookUp(name)
	if !isFresh {
		var err error
		bucket, err = d.Store.Current(ctx, name)
		if err != nil {
			return err
		}
	}
	if bucket.DefaultRetention == (lock.Default{}) {
		return nil
	}

	now, err := d.Now()
	if err != nil {
		return err
	}

	own.Retention = bucket.DefaultRetention.From(now)
	version.SetLock(own)
	return nil
}
