package main

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"gostore/chapter12/apiservice/erasure"
	"gostore/chapter12/apiservice/members"
	"gostore/chapter12/apiservice/objectstream"
	"gostore/chapter12/apiservice/placement"
	"gostore/chapter12/es"
	"gostore/chapter12/journal"
	"gostore/chapter12/maintenance/plan"
	"gostore/chapter12/rs"
	"gostore/common/hash"
	"gostore/common/metrics"
)

const (
	// A worker rests two thirds of the time, so there are three for each data service. maxWorkers limits their memory.
	workersEach, maxWorkers = 3, 64
	// maxSteps ends a job that gets nowhere. The next pass tries again.
	maxSteps = 6
	// removalDelay is the time from seeing a shard to removing another copy of it. A search takes the replies of one
	// second at most. So if the new holder says "not yet", the old one still says "here", even with two programs.
	removalDelay = 2 * time.Second
)

// executor does the steps of the plan. It decides nothing: it tells the plan what has happened, and asks again.
// Nothing is recorded, so after a crash the names of the files tell the next pass what is left to do.
type executor struct {
	settings
	dataServices *members.Members
	dataClient   *objectstream.Client
	shards       *erasure.Client
	metadata     *es.Client
	counter      *counter
	control      *control
	journal      *journal.Writer
	state        *state
	repaired     *metrics.Counter
	log          *slog.Logger

	repairs, moves *throttle
	failures       failures
	changes        atomic.Int64 // to files, or to what is known about them
}

// job is a blob, with what is known about it.
type job struct {
	hash hash.Hash
	plan.Blob
	safety  plan.Safety // when it was counted
	action  plan.Action
	isLost  bool
	failure *failure // of the previous pass, or nil
}

// work does jobs, several at a time, until it is time for a new count or the data services change. It works at least
// as long as the count took, so a data service that keeps restarting cannot stop all repairs.
func (e *executor) work(ctx context.Context, s *survey, jobs []*job, took time.Duration) {
	var workers errgroup.Group
	workers.SetLimit(min(workersEach*len(s.services), maxWorkers))
	defer workers.Wait() //nolint:errcheck // they return no errors
	counted, checkIndex := time.Now(), e.counter.perPartition()
	mayRemove := func(j *job) bool {
		sleep(ctx, time.Until(counted.Add(removalDelay)))
		return checkIndex(ctx, j.hash) == nil
	}
	end, nextCheck := counted.Add(max(time.Minute, 10*took)), counted.Add(took)
	for _, j := range jobs {
		if now := time.Now(); now.After(nextCheck) || ctx.Err() != nil {
			if now.After(end) {
				e.changes.Add(1) // so that the next pass begins immediately
			}
			if now.After(end) || e.hasChanged(ctx, s) {
				return
			}
			nextCheck = time.Now().Add(time.Second)
		}
		workers.Go(func() error {
			if err := e.do(ctx, j, s.ordered(j.hash), mayRemove); err != nil && ctx.Err() == nil {
				e.log.Warn("repair failed", "hash", j.hash.String(), "error", err)
				e.failures.add(j)
			}
			return nil
		})
	}
}

// do does the steps for one blob. Because of removalDelay, it removes only while the files are those of the count.
func (e *executor) do(ctx context.Context, j *job, services []*plan.Service, mayRemove func(*job) bool) (err error) {
	counted := j.Files
	for n := 0; n < maxSteps && ctx.Err() == nil; n++ {
		switch step := plan.Next(j.Blob, services); {
		case step.Action == plan.Rebuild:
			err = e.rebuild(ctx, j, step)
		case step.Action == plan.Copy:
			err = e.copy(ctx, j, step)
		case step.Action == plan.Remove && slices.Equal(j.Files, counted) && mayRemove(j):
			counted, err = nil, errors.Join(err, e.remove(ctx, j, step))
		default:
			return err
		}
	}
	return err
}

// rebuild decodes a blob and writes some of its shards.
func (e *executor) rebuild(ctx context.Context, j *job, step plan.Step) error {
	if j.Safety().Services >= 0 { // corrupt files are the last resort
		step.Read = slices.DeleteFunc(step.Read, isCorrupt)
	}
	b, pace := rs.NewBlob(j.Size(), j.hash), e.repairs.pace(ctx, j.busy(step)...)
	defer pace(minCost) // after the last stripe, and the commit
	reader := e.shards.Open(ctx, b, locations(step.Read))
	defer reader.Close()
	var unread error
	stripes := func(yield func(*rs.Stripe, error) bool) {
		for n := int64(0); n < b.Stripes(); n++ {
			if n > 0 {
				pace(rs.BlockSize)
			}
			var stripe *rs.Stripe
			if stripe, unread = reader.Stripe(); !yield(stripe, unread) {
				return
			}
		}
	}
	stored, written, err := e.shards.Write(ctx, b, stripes, locations(step.Files), placement.Order{}, 1)
	if unread != nil {
		return errors.Join(unread, e.examine(ctx, j, step.Read, unread))
	}
	missing := int64(0)
	for _, f := range step.Files {
		if stored[f.Shard] == "" {
			j.Refused, err = append(j.Refused, f.On), errors.Join(err, errors.New(f.On.Address+" has refused a shard"))
			continue
		}
		if !slices.ContainsFunc(j.Files, func(other plan.File) bool { return other.Shard == f.Shard }) {
			missing++
		}
		e.note(j, f)
	}
	if written > 0 {
		e.repaired.Add(written)
		e.state.update(func(r *report) { r.Missing, r.Repaired = r.Missing+missing, r.Repaired+int64(written) })
		e.log.Info("repaired", "hash", j.hash.String(), "shards", written)
	}
	if reader.Damaged() {
		_, unread = e.verify(ctx, j, j.Files, e.repairs)
	}
	return errors.Join(err, unread)
}

// remove removes surplus copies, if all files that stay are intact. Before each removal it reads the data service's
// clock, and then leases the copies that stay. So if two programs want to keep different copies, a data service refuses
// at least one removal.
func (e *executor) remove(ctx context.Context, j *job, step plan.Step) error {
	// A copy stays for ORPHAN_AGE after its last use. Until then, do not read the blob in every pass.
	surplus := slices.DeleteFunc(step.Files, func(f plan.File) bool {
		return e.dataClient.MayRemove(ctx, f.On.Address, rs.Name(j.hash, f.Shard)) != nil
	})
	if len(surplus) == 0 {
		return nil
	}
	check := step.Read
	if j.Safety().Services < 0 { // too few files stay to prove that their encoding is the right one
		check = slices.Concat(check, surplus)
	}
	if intact, err := e.verify(ctx, j, check, e.moves); !intact {
		return err
	}
	var failed error
	for _, f := range surplus {
		if err := e.removeFile(ctx, j, f, step.Read); !objectstream.IsInUse(err) {
			failed = errors.Join(failed, err)
		}
	}
	return failed
}

func (e *executor) removeFile(ctx context.Context, j *job, f plan.File, staying []plan.File) error {
	const reason = "another data service has it"
	name := rs.Name(j.hash, f.Shard)
	clock, err := e.dataClient.Clock(ctx, f.On.Address)
	for _, other := range staying {
		if other.Shard == f.Shard && err == nil {
			_, _, err = e.dataClient.Lease(ctx, other.On.Address, name)
		}
	}
	if err != nil {
		return err
	}
	size, err := e.dataClient.Remove(ctx, f.On.Address, name, clock, reason)
	if err == nil {
		e.drop(j, f)
		e.log.Info("removed", "name", name, "address", f.On.Address, "bytes", size, "reason", reason)
		e.state.update(func(r *report) { r.Surplus, r.BytesFreed = r.Surplus+1, r.BytesFreed+size })
	}
	return err
}

// busy returns the files that a step really reads or writes. A rebuild reads no more shards than it needs.
func (j *job) busy(step plan.Step) []plan.File {
	if step.Action == plan.Rebuild {
		step.Read = slices.SortedFunc(slices.Values(step.Read), func(a, b plan.File) int { return a.Shard - b.Shard })
		step.Read = step.Read[:min(len(step.Read), j.Needed())]
	}
	return slices.Concat(step.Read, step.Files)
}

func locations(files []plan.File) (at placement.Locations) {
	for _, f := range files {
		at[f.Shard] = f.On.Address
	}
	return at
}
