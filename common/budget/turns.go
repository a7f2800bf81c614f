package budget

import "context"

// How many transfers may work with the data services at the same time. The memory allows hundreds.
// If their clients are fast, they would overload the data services until those time out.
const (
	shortTurns = 64
	longTurns  = 16
)

// TakeTurn waits until the request of ctx may do one step of its work with the data services, such
// as reading a stripe. Short requests have turns of their own. The caller must call end after the
// step, which must wait neither for the client nor for another turn.
//
// TakeTurn does not wait if ctx is done, or if the request has not called Take.
func TakeTurn(ctx context.Context) (end func()) {
	c, ok := ctx.Value(clientKey{}).(*client)
	if !ok || c.turns == nil {
		return func() {}
	}

	turns := c.turns
	if err := turns.Acquire(ctx, 1); err != nil {
		return func() {} // the step notices that ctx is done, and cleans up
	}
	return func() { turns.Release(1) }
}
