package budget

import (
	"context"
	"sync"
	"time"
)

const (
	// maxTiny is the highest cost of a tiny request. Its response fits into the kernel's buffers, so
	// not even a slow reader holds its memory for long.
	maxTiny = 1 << 20

	// maxReserveTime is how long a client may hold a part of the reserve. A short request transfers
	// about 1 MiB at most, so 4 KiB/s are enough.
	maxReserveTime = 5 * time.Minute
)

// kind selects a pool of the reserve. Shares alone would not protect an owner from strangers who have
// a presigned link. With a pool for each kind, idle bodies block no GET, and slow readers block
// neither a PUT nor a tiny GET.
type kind struct {
	isTiny  bool
	hasBody bool
}

// newReserve divides size bytes among the kinds. An owner may take a quarter of each pool.
func newReserve(size int64) map[kind]*pool {
	eighth := size / 8
	return map[kind]*pool{
		{isTiny: true, hasBody: false}:  newPool(eighth, 1),
		{isTiny: true, hasBody: true}:   newPool(eighth, 1),
		{isTiny: false, hasBody: false}: newPool(3*eighth, 1),
		{isTiny: false, hasBody: true}:  newPool(3*eighth, 1),
	}
}

// acquireEither takes n bytes from the share that has them first, and returns that share. A share of
// the reserve is small: a burst that waited only there would be served one request at a time.
func acquireEither(ctx context.Context, general, reserved *share, n int64) (*share, error) {
	if reserved == nil {
		return general, general.acquire(ctx, n)
	}

	ctx, cancel := context.WithCancel(ctx)

	var generalErr error
	var waiting sync.WaitGroup
	waiting.Go(func() {
		generalErr = general.acquire(ctx, n)
		cancel()
	})

	reservedErr := reserved.acquire(ctx, n)
	cancel()
	waiting.Wait()

	if generalErr != nil {
		return reserved, reservedErr
	}
	if reservedErr == nil { // both have succeeded
		reserved.release(n)
	}
	return general, nil
}
