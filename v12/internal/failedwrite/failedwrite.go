// Package failedwrite remembers that a write has failed. Clients retry all night, and each attempt
// could leave shards that nothing refers to. So after a failure, an API service first tries whether
// an upload can succeed, in a way that stores no shard. The flag itself never refuses anything.
package failedwrite

import (
	"sync/atomic"
	"time"
)

// minAge is how long a flag stays raised after the last failure. One success is not enough to lower
// it, because a fault may hit only some names, or only large objects.
const minAge = 30 * time.Second

// Flag says whether the next write needs a check. The zero value is not raised. It is safe for
// concurrent use.
type Flag struct {
	raisedAt atomic.Pointer[time.Time]
}

// Raise records a failure.
func (f *Flag) Raise() {
	now := time.Now()
	f.raisedAt.Store(&now)
}

// IsRaised reports whether there was a failure that Settle has not ended. Time alone lowers no flag.
func (f *Flag) IsRaised() bool {
	return f.raisedAt.Load() != nil
}

// Settle records a success. That lowers the flag, unless the last failure is recent.
func (f *Flag) Settle() {
	raisedAt := f.raisedAt.Load()
	if raisedAt != nil && time.Since(*raisedAt) >= minAge {
		f.raisedAt.CompareAndSwap(raisedAt, nil) // unless another write has just failed
	}
}
