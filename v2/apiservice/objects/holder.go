package objects

import (
	"context"
	"time"
)

// warmUp is how long after its start an API service expects to hear from data services that missed the roll call.
const warmUp = 1250 * time.Millisecond

// holder is Find, but right after the start it waits and asks again if it finds nothing. In this chapter only the
// holder knows that a name exists. If we missed it, a GET would return 404, and a PUT would leave an old body behind.
func (h *handler) holder(ctx context.Context, name string) (address string, sure bool, err error) {
	wait := warmUp - time.Since(h.started)
	address, sure, err = h.locator.Find(ctx, name)
	if address != "" || err != nil || wait <= 0 {
		return address, sure, err
	}
	time.Sleep(wait)
	return h.locator.Find(ctx, name)
}
