package uploads

import (
	"context"
	"io"

	"gostore/chapter12/apiservice/objects"
	"gostore/chapter12/blobs/erasure"
	"gostore/common/budget"
)

// requestMemory is how many bytes a request needs to receive a body. The buffers for whole pieces
// do not count: their number is fixed, and all requests share them.
const requestMemory = 384 << 10

// Cost returns what a request needs to store pieces of an object of size bytes.
func Cost(size int64) budget.Cost {
	if size <= erasure.MaxSmall {
		return objects.PutCost(size)
	}
	return budget.Cost{Bytes: requestMemory}
}

// appendWithinBudget is like append, but first waits for the memory and the disk space that the
// request may need.
func (u *Upload) appendWithinBudget(ctx context.Context, body io.Reader, length int64) error {
	releaseMemory, err := budget.Take(ctx, Cost(u.Size()))
	if err != nil {
		return err
	}
	defer releaseMemory()

	releaseSpool, err := takeSpool(ctx, u.Size())
	if err != nil {
		return err
	}
	defer releaseSpool()

	return u.append(ctx, body, length)
}

// takeSpool waits for the disk space for one piece of an object of size bytes. A request takes it
// before it reads its body, so that it is not refused halfway.
func takeSpool(ctx context.Context, size int64) (release func(), err error) {
	if size <= erasure.MaxSmall {
		return func() {}, nil
	}
	return budget.TakeSpool(ctx, min(size, objects.MaxPiece))
}

// cut is like cutter.cut. But a small object gets a buffer of its own, so that it never waits
// behind the pieces of large ones.
func (u *Upload) cut(body io.Reader, store storeFunc) error {
	if u.Size() <= erasure.MaxSmall {
		return fillAndStore(make([]byte, u.Size()), body, store)
	}
	return u.cutter.cut(body, store)
}

// buffersFor returns how many buffers of each kind the cutter gets. Together they take an eighth of
// the memory limit at most, unless that is too little for one.
func buffersFor(memoryLimit int64) int {
	const kinds = 2
	fitting := int(memoryLimit / 8 / kinds / objects.MaxPiece)
	return max(1, min(fitting, maxBuffers))
}
