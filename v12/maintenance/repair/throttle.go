package repair

import (
	"context"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"gostore/chapter12/blobs/plan"
	"gostore/chapter12/internal/chansync"
	"gostore/chapter12/internal/task"
	"gostore/chapter12/rs"
)

// minCost is how many bytes a file counts at least, because a small one costs as many seeks as a
// block.
const minCost = rs.BlockSize

// throttle limits the bytes per second that each data service reads and writes. So a larger store
// gets more done. It is safe for concurrent use.
type throttle struct {
	rate     int64
	limiters sync.Map // a *rate.Limiter for each address
}

// pacer slows down the work on some files.
type pacer struct {
	throttle *throttle
	files    []plan.File

	mu        chansync.Mutex // net/http may still read a paced body after the response has arrived
	workBegan time.Time      // the end of the last pause
}

// newPacer returns a pacer for work on files that begins now.
func (t *throttle) newPacer(files ...plan.File) *pacer {
	return &pacer{throttle: t, files: files, workBegan: time.Now()}
}

// pace pauses after size bytes of each file were read or written, until their data services are
// back under the rate. Whatever the rate, it pauses at least twice as long as the work took, or a
// second if that is less. So when clients keep the disks busy, maintenance backs off.
func (p *pacer) pace(ctx context.Context, size int64) {
	p.mu.Lock()
	defer p.mu.Unlock()

	rest := min(2*time.Since(p.workBegan), time.Second)
	restEnds := time.Now().Add(rest)

	// Reserve a little at a time, or other workers would have to wait for all of it. An
	// interrupted move reserves no more, so it leaves no debt to the next one.
	for left := size; left > 0 && ctx.Err() == nil; left -= minCost {
		delay := p.throttle.reserve(p.files, min(left, minCost))
		task.Sleep(ctx, delay)
	}

	task.Sleep(ctx, time.Until(restEnds))
	p.workBegan = time.Now()
}

// reserve charges size bytes, at most minCost, to the data service of each file. It returns how
// long it takes until all of them are under the rate.
func (t *throttle) reserve(files []plan.File, size int64) time.Duration {
	var delay time.Duration
	for _, file := range files {
		reservation := t.limiter(file.On.Address).ReserveN(time.Now(), int(size))
		delay = max(delay, reservation.Delay())
	}
	return delay
}

// limiter returns the limiter of a data service, and creates it on first use.
func (t *throttle) limiter(address string) *rate.Limiter {
	fresh := rate.NewLimiter(rate.Limit(t.rate), minCost)
	limiter, _ := t.limiters.LoadOrStore(address, fresh)
	return limiter.(*rate.Limiter)
}
