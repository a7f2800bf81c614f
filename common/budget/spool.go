package budget

import (
	"context"
	"fmt"
)

// WithSpool lets b also divide size bytes of disk space, for temporary files. It returns b. Call it
// before the first request.
func (b *Budget) WithSpool(size int64) *Budget {
	b.spool = newPool(size, 3)
	return b
}

// TakeSpool is like Take, for size bytes of disk space. A request must take its memory first, so
// that two requests never wait for each other.
func TakeSpool(ctx context.Context, size int64) (release func(), err error) {
	c, ok := ctx.Value(clientKey{}).(*client)
	if !ok {
		return func() {}, nil
	}

	source := c.budget.spool.shareOf(c.owner)
	if _, err := c.budget.await(ctx, source, nil, size); err != nil {
		return nil, fmt.Errorf("SPOOL_SIZE: %w", err)
	}
	return func() { source.release(size) }, nil
}
