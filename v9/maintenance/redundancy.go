package main

import (
	"context"
	"math"
	"slices"
	"time"

	"gostore/chapter9/apiservice/erasure"
	"gostore/chapter9/apiservice/placement"
	"gostore/chapter9/rs"
	"gostore/common/metrics"
)

// maxJobs limits the memory of a repair pass. The next pass does the rest.
const maxJobs = 20_000

// repairer restores redundancy before the next disk fails. The names of the shards tell it which blobs are on too
// few data services, so unlike a scan it reads only what it repairs. It makes passes of its own, because a repair must
// not wait until the collector has removed a million orphans.
type repairer struct {
	scanner                // with the interval and the rate of repairs
	deadAge  time.Duration // how long to wait for a data service that is down
	repaired *metrics.Counter

	took      time.Duration // by the last inventory
	rested    time.Time     // end of the last rest
	perStripe time.Duration // moving average of the time to repair a stripe, including the rest
}

// inventory is what a repair pass has found.
type inventory struct {
	redundancy
	stripes int64                // of the blobs on too few data services
	jobs    [rs.Shards + 1][]job // by the number of data services that hold the blob
}

// job is a blob that needs a repair, or that has surplus copies.
type job struct {
	blob
	object     rs.Blob
	candidates []string // data services that may get a shard
}

// pass reports how redundant the store is, and then repairs blobs, starting with those on the fewest data services.
func (r *repairer) pass(ctx context.Context, up clocks) error {
	began := time.Now()
	found, err := r.inventory(ctx, up.addresses())
	if err != nil {
		return err
	}
	found.RepairSeconds = int64(math.Ceil(float64(found.stripes) * max(r.perStripe, r.stripeTime()).Seconds()))
	found.Counted, found.up, r.took = began, up, time.Since(began)
	r.state.update(func(report *report) { report.redundancy = found.redundancy })

	r.work(ctx, slices.Concat(found.jobs[:]...), up)
	for _, l := range r.state.get().Lost { // it may be back, or no longer needed
		if r.changedSince(ctx, up) {
			break // a new disk comes first
		}
		r.checkLost(ctx, l)
	}
	return ctx.Err()
}

// work does jobs until it is time for a new inventory, or until the data services change. It works at least as long as
// the inventory took, so a data service that keeps restarting cannot stop all repairs.
func (r *repairer) work(ctx context.Context, jobs []job, up clocks) {
	left, nextCheck := max(time.Minute, 10*r.took), time.Now().Add(r.took)
	for _, j := range jobs {
		began := time.Now()
		if err := r.restore(ctx, j); err != nil {
			r.log.Warn("repair failed", "hash", j.hash.String(), "error", err)
		} else {
			left -= time.Since(began) // failures do not count, or they could use up every pass
		}
		if began.After(nextCheck) || ctx.Err() != nil {
			if left < 0 || r.changedSince(ctx, up) {
				return
			}
			nextCheck = time.Now().Add(time.Second)
		}
	}
}

// inventory counts the data services that hold each named blob.
func (r *repairer) inventory(ctx context.Context, addresses []string) (found inventory, err error) {
	found.Redundant = true
	if _, err := r.metadata.Refresh(ctx); err != nil {
		return found, err
	}
	isEmpty := true
	for page, err := range blobs(ctx, r.dataClient, addresses, "") {
		if err != nil {
			return found, err
		}
		r.state.noteUp(page.addresses, r.deadAge)
		isEmpty = isEmpty && len(page.blobs) == 0
		page.blobs = slices.DeleteFunc(page.blobs, func(c blob) bool {
			return len(c.shards) == rs.Shards && c.locations().NumNodes() == rs.Shards
		})
		named, err := r.metadata.Referenced(ctx, hashes(page.blobs))
		if err != nil {
			return found, err
		}
		numDown := r.state.numDown(page.addresses)
		for _, c := range page.blobs {
			if ref, isNamed := named[c.hash]; isNamed {
				b := rs.NewBlob(ref.Size, c.hash)
				c.shards = withoutPadding(b, c.shards)
				r.count(ctx, &found, job{c, b, page.addresses}, numDown)
			}
		}
	}
	if isEmpty { // a new store, or one that has lost all disks
		if found.Redundant = r.state.numDown(addresses) == 0; found.Redundant {
			return found, r.findLost(ctx)
		}
	}
	return found, nil
}

// count adds a blob to an inventory, while numDown data services may still come back.
func (r *repairer) count(ctx context.Context, found *inventory, j job, numDown int) {
	b, located := j.object, j.locations()
	if found.Redundant && len(j.shards) < b.Stored() && r.isFalseAlarm(ctx, j) {
		return
	}
	holders := located.NumNodes() + rs.Shards - b.Stored() // padding cannot be lost: two copies are as good as five shards
	found.Redundant = found.Redundant && holders == rs.Shards
	switch {
	case holders == rs.Shards-1:
		found.OnFive++
	case holders == rs.DataShards:
		found.OnFour++
	case holders < rs.DataShards:
		found.OnFewer++
	}
	if located.NumShards() < b.Needed() {
		r.suspectLost(ctx, j.hash.String())
	}
	if located.NumShards() < b.Needed() || r.state.get().hasLost(j.hash.String()) {
		return // no repair can succeed
	}
	if holders < rs.Shards {
		found.stripes += max(j.object.Stripes(), 1)
	}
	isDue := r.bestLocations(j.object, located, j.candidates) != located && !canWait(b, located, numDown)
	hasSurplus := located.NumShards() == b.Stored() && len(j.shards) > b.Stored()
	if (isDue || hasSurplus) && len(found.jobs[holders]) < maxJobs {
		found.jobs[holders] = append(found.jobs[holders], j)
	}
}

// isFalseAlarm reports whether a PUT was still writing the shards when they were listed, or whether they are the
// remains of a removed object that only its upload still names.
func (r *repairer) isFalseAlarm(ctx context.Context, j job) bool {
	if now, _, _ := r.locator.Locate(ctx, j.object); now.NumShards() >= j.object.Needed() {
		// A data service that is shutting down lists nothing, but still replies through the broker.
		isDown := func(address string) bool { return address != "" && !slices.Contains(j.candidates, address) }
		return now.NumNodes() == j.object.Stored() && !slices.ContainsFunc(now[:], isDown)
	}
	versions, err := r.metadata.Referrers(ctx, j.hash, 1)
	return err == nil && len(versions) == 0
}

// canWait reports whether the data services that are down may bring back all that is missing.
func canWait(b rs.Blob, located placement.Locations, numDown int) bool {
	return located.NumNodes()+min(b.Stored()-located.NumShards(), numDown) == b.Stored()
}

// restore sends a shard to each data service that should have one and has none. If there is more to do than that, it
// checks the blob as a scan does.
func (r *repairer) restore(ctx context.Context, j job) error {
	r.rested = time.Now()
	defer r.rest(ctx)
	located := j.locations()
	to := r.bestLocations(j.object, located, j.candidates)
	if to == located {
		return r.check(ctx, j.object, j.shards)
	}
	for shard := range to {
		if to[shard] == located[shard] {
			to[shard] = ""
		}
	}
	reader := r.shards.Open(ctx, j.object, located)
	defer reader.Close()
	_, written, err := r.shards.Write(ctx, j.object, r.slowly(ctx, reader.Stripes()), to, nil, 1)
	r.state.update(func(report *report) {
		report.Missing += int64(written)
		report.Repaired += int64(written)
	})
	r.repaired.Add(written)
	if written > 0 {
		r.log.Info("repaired", "hash", j.hash.String(), "shards", written)
	}
	if reader.Damaged() {
		return r.check(ctx, j.object, j.shards)
	}
	hasShard := func(address string) bool { return to.ShardsOn(address) > 0 }
	j.candidates = slices.DeleteFunc(slices.Clone(j.candidates), hasShard)
	if err != nil && r.bestLocations(j.object, located, j.candidates) != located {
		return r.restore(ctx, j) // a data service that refuses shards must not block the repair
	}
	return err
}

// slowly rests between two stripes.
func (r *repairer) slowly(ctx context.Context, stripes erasure.Stripes) erasure.Stripes {
	return func(yield func(*rs.Stripe, error) bool) {
		first := true
		for stripe, err := range stripes {
			if !first {
				r.rest(ctx)
			}
			if first = false; !yield(stripe, err) {
				return
			}
		}
	}
}

// rest pauses after a stripe, to keep to the rate. Whatever the rate, it pauses twice as long as the stripe took, up to
// a second. So when clients keep the data services busy, the repair backs off.
func (r *repairer) rest(ctx context.Context) {
	worked := time.Since(r.rested)
	sleep(ctx, max(r.stripeTime()-worked, min(2*worked, time.Second)))
	r.perStripe += (time.Since(r.rested) - r.perStripe) / 100
	r.rested = time.Now()
}

// stripeTime is the shortest time for a stripe. A small object counts as a whole one, because it costs as many seeks.
func (r *repairer) stripeTime() time.Duration {
	return rs.StripeSize * time.Second / time.Duration(r.rate)
}

// run makes passes until ctx is done: every few minutes, and at once when a data service comes, goes or restarts.
func (r *repairer) run(ctx context.Context) {
	for ctx.Err() == nil {
		up, err := r.runOnce(ctx)
		if err != nil && ctx.Err() == nil {
			r.log.Warn("repair pass stopped", "error", err)
			r.state.update(func(report *report) { report.Redundant = false })
		}
		pause := min(r.interval, max(retryPause, 10*r.took)) // a disk may get space, or DEAD_AGE may end
		if last := r.state.get(); last.Redundant && len(last.Lost) == 0 {
			pause = min(r.interval, 12*pause)
		}
		for due := time.Now().Add(pause); ctx.Err() == nil && time.Now().Before(due) && !r.changedSince(ctx, up); {
			sleep(ctx, min(pause, time.Second))
		}
	}
}

// runOnce makes passes until one changes nothing. It returns the data services of the last one.
func (r *repairer) runOnce(ctx context.Context) (up clocks, err error) {
	for {
		repaired, surplus := r.repaired.Get(), r.state.get().Surplus
		if up, err = readClocks(ctx, r.dataServices.Live, r.dataClient); err == nil {
			err = r.pass(ctx, up)
		}
		if err != nil || r.repaired.Get() == repaired && r.state.get().Surplus == surplus {
			return up, err
		}
	}
}
