package erasure

import (
	"context"
	"sync"
	"sync/atomic"

	"gostore/chapter12/rs"
	"gostore/common/hash"
)

// CountWithSpace asks the data services at addresses whether they have space for size bytes now,
// and returns how many do. It begins an upload on each and drops it, so it stores nothing.
func (c *Client) CountWithSpace(ctx context.Context, addresses []string, size int64) int {
	anyName := rs.Name(hash.Of(nil), 0)

	var count atomic.Int64
	var asking sync.WaitGroup
	for _, address := range addresses {
		asking.Go(func() {
			upload, err := c.dataClient.Begin(ctx, address, anyName, size)
			if err != nil {
				return
			}

			upload.Drop(ctx)
			count.Add(1)
		})
	}
	asking.Wait()

	return int(count.Load())
}
