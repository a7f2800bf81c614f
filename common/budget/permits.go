package budget

import (
	"context"
	"time"
)

// How many transfers may work with the data services at the same time. The memory allows hundreds.
// If their clients are fast, they would overload the data services until those time out.
const (
	shortPermits = 64
	longPermits  = 16
)

// maxStep is how long a step keeps its permit. When a data service hangs or its disk is slow, each
// step that uses it waits. They must not do that one after the other, nor hold up other requests.
const maxStep = time.Second

// TakePermit waits until the request of ctx may do one step of its work with the data services, such
// as reading a stripe. Short requests have permits of their own. The caller must call free after the
// step, which must wait neither for the client nor for another permit.
//
// TakePermit does not wait if ctx is done, or if the request has not called Take.
func TakePermit(ctx context.Context) (free func()) {
	c, ok := ctx.Value(clientKey{}).(*client)
	if !ok || c.permits == nil {
		return func() {}
	}

	permits := c.permits
	if err := permits.Acquire(ctx, 1); err != nil {
		return func() {} // the step notices that ctx is done, and cleans up
	}

	release := func() { permits.Release(1) }
	expiry := time.AfterFunc(maxStep, release)
	return func() {
		if expiry.Stop() {
			release()
		}
	}
}
