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

	// minList is the lowest cost of a listing. The GET of a small object costs less.
	minList = 3 << 20

	// maxReserveTime is how long a client may hold a part of the reserve. A short request transfers
	// about 1 MiB at most, so 4 KiB/s are enough.
	maxReserveTime = 5 * time.Minute
)

// kind selects a pool of the reserve. Shares alone would not protect an owner from strangers who have
// a presigned link. With a pool for each kind, idle bodies block no GET, and slow readers block
// no PUT, listing or tiny GET.
type kind int

const (
	tinyRead kind = iota
	tinyWrite
	shortRead
	shortWrite
	listRead
)

// kindOf returns the kind of a short request that needs n bytes.
func kindOf(n int64, hasBody bool) kind {
	switch {
	case hasBody && n <= maxTiny:
		return tinyWrite
	case hasBody:
		return shortWrite
	case n <= maxTiny:
		return tinyRead
	case n < minList:
		return shortRead
	default:
		return listRead
	}
}

// newReserve divides size bytes among the kinds. An owner may take a quarter of each pool.
func newReserve(size int64) map[kind]*pool {
	eighth := size / 8
	return map[kind]*pool{
		tinyRead:   newPool(eighth, 1),
		tinyWrite:  newPool(eighth, 1),
		shortRead:  newPool(3*eighth, 1),
		shortWrite: newPool(2*eighth, 1),
		listRead:   newPool(eighth, 1),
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
