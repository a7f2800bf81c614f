package main

import (
	"context"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"gostore/chapter11/maintenance/plan"
	"gostore/chapter11/rs"
)

// minCost is how many bytes a file counts at least, because a small one costs as many seeks as a block.
const minCost = rs.BlockSize

// throttle limits the bytes per second that each data service reads and writes. So a larger store gets more done. It
// is safe for concurrent use.
type throttle struct {
	rate     int64
	limiters sync.Map // a *rate.Limiter for each address
}

// pace returns a function to call after each piece of work on some files, with the bytes of each. It pauses until
// their data services are back under the rate. Whatever the rate, it pauses twice as long as the work took, up to a
// second. So when clients keep the disks busy, maintenance backs off.
func (t *throttle) pace(ctx context.Context, files ...plan.File) func(bytes int64) {
	var mu sync.Mutex // net/http may still read a paced body after the response has arrived
	began := time.Now()
	return func(bytes int64) {
		mu.Lock()
		defer mu.Unlock()

		rested := time.Now().Add(min(2*time.Since(began), time.Second))
		for left := bytes; left > 0; left -= minCost { // a little at a time, or other workers would wait for all of it
			var pause time.Duration
			for _, f := range files {
				limiter, _ := t.limiters.LoadOrStore(f.On.Address, rate.NewLimiter(rate.Limit(t.rate), minCost))
				pause = max(pause, limiter.(*rate.Limiter).ReserveN(time.Now(), int(min(left, minCost))).Delay())
			}
			sleep(ctx, pause)
		}
		sleep(ctx, time.Until(rested))
		began = time.Now()
	}
}
