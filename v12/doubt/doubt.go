// Package doubt remembers that a write has failed. Clients retry all night, and each attempt could
// leave shards that nothing refers to. So after a failure, an API service first tries whether an
// upload can succeed, in a way that stores no shard. A doubt itself never refuses anything.
package doubt

import (
	"sync/atomic"
	"time"
)

// minAge is how long a doubt lasts after the last failure. One success is not enough to end it,
// because a fault may hit only some names, or only large objects.
const minAge = 30 * time.Second

// Doubt says whether the next write needs a check. The zero value has no doubt. It is safe for
// concurrent use.
type Doubt struct {
	raisedAt atomic.Pointer[time.Time]
}

// Raise records a failure.
func (d *Doubt) Raise() {
	now := time.Now()
	d.raisedAt.Store(&now)
}

// IsRaised reports whether there was a failure that Settle has not ended. Time alone ends no doubt.
func (d *Doubt) IsRaised() bool {
	return d.raisedAt.Load() != nil
}

// Settle records a success. That ends the doubt, unless the last failure is recent.
func (d *Doubt) Settle() {
	raisedAt := d.raisedAt.Load()
	if raisedAt != nil && time.Since(*raisedAt) >= minAge {
		d.raisedAt.CompareAndSwap(raisedAt, nil) // unless another write has just failed
	}
}
