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
	writePermits = 128 // for short requests with a body; an owner may take half
)

// maxStep is how long a step keeps its permit. When a data service hangs or its disk is slow, each
// step that uses it waits. They must not do that one after the other, nor hold up other requests.
const maxStep = time.Second

// TakePermit waits until the request of ctx may do one step of its work with the data services, such
// as reading a stripe. Short reads and short writes each have permits of their own. The caller must
// call free after the step, which must wait neither for the client nor for another permit.
//
// TakePermit does not wait if ctx is done, or if the request has not called Take.
func TakePermit(ctx context.Context) (free func()) {
	c, ok := ctx.Value(clientKey{}).(*client)
	if !ok || c.permits == nil {
		return func() {}
	}

	if c.hasBody && c.permits == c.budget.shortPermits {
		return c.takeWritePermit(ctx)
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

// takeWritePermit is TakePermit for a short write. Its permit does not expire: a burst would then
// pile up in front of a slow disk until the requests time out.
func (c *client) takeWritePermit(ctx context.Context) (free func()) {
	permits := c.budget.writePermits.shareOf(c.owner)
	if err := permits.acquire(ctx, 1); err != nil {
		return func() {} // the step notices that ctx is done, and cleans up
	}
	return func() { permits.release(1) }
}
