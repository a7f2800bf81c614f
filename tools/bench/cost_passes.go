package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"gostore/common/service"
)

// pollInterval is fixed, so that the cost of the reports is a part of the background.
const pollInterval = 250 * time.Millisecond

// passRun measures the passes of one maintenance process. Normally they run concurrently. To tell
// their costs apart, it lets them begin one after the other:
//
//   - The count runs alone while the journal is blocked, because the collector needs the journal.
//   - The checkpoint runs alone during an operator's pause.
//   - The collector begins when the pause ends.
//   - The sweep is the end of the collector's pass. It begins by reading the list of buckets.
type passRun struct {
	*costRun
	last       maintenanceReport
	sweepBegan atomic.Pointer[reading]

	journalBytes int64  // after the checkpoint, before compression
	peakBytes    uint64 // resident memory of maintenance
}

// run starts maintenance, records the cost of each pass, and stops it again.
func (p *passRun) run(ctx context.Context) error {
	proxy, err := p.watchSweep()
	if err != nil {
		return err
	}
	defer proxy.Close()
	p.maintenance.Env = append(p.maintenance.Env, "ES_SERVER="+proxy.URL) // the last value counts

	if err := p.raiseEpoch(ctx); err != nil {
		return err
	}
	if err := p.forgetProgress(ctx); err != nil {
		return err
	}

	p.simulation.blocksJournal.Store(true)
	if err := p.maintenance.Start(); err != nil {
		return err
	}

	used := watchMemory([]process{{p.maintenance.Name, p.maintenance.PID}})
	sampler := service.NewGroup(ctx)
	defer sampler.Stop()
	sampler.Go(used.run)

	err = p.measureInTurn(ctx)
	p.peakBytes = used.restart()
	return errors.Join(err, p.maintenance.Stop())
}

// cells returns the last cells of a row of figures.
func (p *passRun) cells(writes, failed int) []string {
	journal := number(float64(p.journalBytes) / mib)
	peak := number(float64(p.peakBytes) / mib)
	return []string{journal, peak, strconv.Itoa(writes), strconv.Itoa(failed)}
}

// watchSweep starts a proxy for the search server, which reads the meter when the sweep begins.
func (p *passRun) watchSweep() (*httptest.Server, error) {
	server, err := url.Parse(p.metadata)
	if err != nil {
		return nil, err
	}
	server.Path = ""
	forward := newProxy(server)

	watch := func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/_doc/buckets") {
			now := p.meter.read()
			p.sweepBegan.CompareAndSwap(nil, &now)
		}
		forward.ServeHTTP(w, r)
	}
	return httptest.NewServer(http.HandlerFunc(watch)), nil
}

func (p *passRun) measureInTurn(ctx context.Context) error {
	p.count(ctx)

	if err := p.runCommand(ctx, "pause", "--for", "24h"); err != nil {
		return err
	}
	p.simulation.blocksJournal.Store(false)
	if !p.checkpoint(ctx) {
		resumeErr := p.runCommand(ctx, "resume")
		return errors.Join(fmt.Errorf("no collector and no sweep at %d: they need a checkpoint", p.size), resumeErr)
	}

	if !p.last.Counted.IsZero() { // otherwise maintenance is not idle
		p.sampleIdle(ctx, func() { _, _ = p.report(ctx) }) // only the cost of a report matters
	}
	return p.collect(ctx)
}

// follow polls the report until isDone returns true for it, or until the time limit.
func (p *passRun) follow(ctx context.Context, limit time.Duration, isDone func(maintenanceReport) bool) error {
	ctx, cancel := withLimit(ctx, limit)
	defer cancel()

	var lastErr error
	for sleep(ctx, pollInterval) == nil {
		report, err := p.report(ctx)
		lastErr = err
		if err != nil {
			continue // maintenance may be starting
		}

		p.last = report
		if isDone(report) {
			return nil
		}
	}
	return errors.Join(context.Cause(ctx), lastErr)
}

func (p *passRun) count(ctx context.Context) {
	p.simulation.listed.Store(0)
	before := p.meter.read()
	err := p.follow(ctx, p.options.limit, func(r maintenanceReport) bool {
		return !r.Counted.IsZero() || r.CountStopped != ""
	})

	f := p.newFinding("count", before, p.meter.read())
	if err == nil {
		err = p.checkCount()
	}
	p.recordWalk(f, err)
}

// checkCount returns an error unless the count has found all loaded blobs, referenced and at home.
func (p *passRun) checkCount() error {
	if p.last.CountStopped != "" {
		return errors.New(p.last.CountStopped)
	}

	// The count may meet one of the writer's blobs in the middle of a PUT.
	found := p.last.referencedShards()/allShards - p.last.Moving
	if found < p.simulatedBlobs()-liveKeys || p.last.Moving > liveKeys {
		return fmt.Errorf("%d of %d blobs are at home; problems: %v", found, p.simulatedBlobs(), p.last.Problems)
	}
	return nil
}

// recordWalk records a pass through the disks' lists. If it has failed, only the blobs that were
// listed count.
func (p *passRun) recordWalk(f finding, err error) {
	f.err = err
	listed := int(p.simulation.listed.Load() / allShards)
	if err != nil && listed > 0 {
		f.blobs = listed
	}
	p.record(f)
}

// checkpoint reports whether the checkpoint has finished.
func (p *passRun) checkpoint(ctx context.Context) bool {
	counted := p.last.Counted
	began := time.Now()
	before := p.meter.read()
	limit := 4 * p.options.limit // it is slow on purpose: one segment per second
	err := p.follow(ctx, limit, func(r maintenanceReport) bool {
		return r.Journal.Complete.After(began) && !r.Journal.Checkpointing
	})

	f := p.newFinding("checkpoint", before, p.meter.read())
	f.note = p.noteCount(counted)
	if err != nil {
		f.err = fmt.Errorf("%w; the journal says %+v", err, p.last.Journal)
	}
	p.record(f)

	p.journalBytes = p.last.Journal.Bytes
	return err == nil
}

// collect ends the pause, and measures the collector and the sweep. Each has its own time limit.
func (p *passRun) collect(ctx context.Context) error {
	first := p.last
	hasEnded := func(r maintenanceReport) bool { return r.Passes > first.Passes }
	p.sweepBegan.Store(nil)
	p.simulation.listed.Store(0)

	before := p.meter.read()
	if err := p.runCommand(ctx, "resume"); err != nil {
		return err
	}
	err := p.follow(ctx, p.options.limit, func(r maintenanceReport) bool {
		return hasEnded(r) || p.sweepBegan.Load() != nil
	})

	between := p.sweepBegan.Load()
	if between == nil {
		if err == nil {
			err = fmt.Errorf("stopped: %s", p.last.Stopped)
		}
		f := p.newFinding("collector", before, p.meter.read())
		f.note = p.noteCount(first.Counted)
		p.recordWalk(f, err)
		return fmt.Errorf("no sweep at %d: the collector has not got that far", p.size)
	}

	collector := p.newFinding("collector", before, *between)
	collector.note = p.noteCount(first.Counted)
	if p.simulatedBlobs() > 0 && p.simulation.listed.Load() == 0 {
		collector.note = "no walk"
	}
	p.record(collector)

	counted := p.last.Counted
	if !hasEnded(p.last) {
		err = p.follow(ctx, p.options.limit, hasEnded)
	}
	if err == nil {
		err = p.checkCollected()
	}

	sweep := p.newFinding("sweep", *between, p.meter.read())
	sweep.note = p.noteCount(counted)
	sweep.err = err
	p.record(sweep)
	return nil
}

// checkCollected returns an error unless the collector's pass was complete.
func (p *passRun) checkCollected() error {
	if p.last.Stopped != "" {
		return errors.New(p.last.Stopped)
	}
	if p.last.Contents < p.simulatedBlobs() {
		return fmt.Errorf("the collector has seen %d of %d blobs", p.last.Contents, p.simulatedBlobs())
	}
	return nil
}

// noteCount returns a remark if maintenance has been counting since the count at a time.
func (p *passRun) noteCount(counted time.Time) string {
	if counted.IsZero() || !p.last.Counted.Equal(counted) {
		return "beside a count"
	}
	return ""
}
