package budget

import "context"

// TakeExtra gives the request of ctx size more bytes if they are free now. It never waits, so a
// request may call it while it holds memory, but must be able to do without. If ok is true, the
// caller must call release, and must not wait for its client before that.
func TakeExtra(ctx context.Context, size int64) (release func(), ok bool) {
	c, hasBudget := ctx.Value(clientKey{}).(*client)
	if !hasBudget {
		return func() {}, true
	}

	general := c.budget.general.shareOf(c.owner)
	if !general.tryAcquire(size) {
		return nil, false
	}
	c.budget.addUsed(size)

	release = func() {
		c.budget.addUsed(-size)
		general.release(size)
	}
	return release, true
}
