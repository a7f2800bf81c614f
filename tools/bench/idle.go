package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"
)

const idleObjects = 1200

// idleRun measures what a store costs while it has no client.
type idleRun struct {
	storeRun
	dir    string // on the disk of the store
	window time.Duration
}

// measureIdle measures one target after the other, because they may share the servers.
func measureIdle(ctx context.Context, o options, dir string, w io.Writer) error {
	o.maintain = true
	o.loads = nil // the load get would add a second API service

	for _, name := range o.targets {
		err := withTargets(ctx, o, dir, []string{name}, func(progress *progress, targets []*target) error {
			r := &idleRun{storeRun: storeRun{target: targets[0], progress: progress}, dir: dir, window: o.window}
			return r.run(ctx, o.settle, w)
		})
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

// run measures one window without health checks, and then one with them if the target has any.
func (r *idleRun) run(ctx context.Context, settle time.Duration, w io.Writer) error {
	if len(r.processes) == 0 {
		return errors.New("cannot see its processes: use .ci/full idle")
	}
	if err := r.fill(ctx); err != nil {
		return err
	}

	r.progress.say("settling", r.name)
	if err := sleep(ctx, settle); err != nil {
		return err
	}

	r.progress.say("measuring", r.name)
	quiet, err := r.measure(ctx, nil)
	if err != nil {
		return err
	}
	days := []idleCost{quiet}

	if len(r.healthChecks) > 0 {
		r.progress.say("measuring", r.name, "with health checks")
		checked, err := r.measure(ctx, r.healthChecks)
		if err != nil {
			return err
		}
		days = append(days, checked)
	}

	r.progress.done()
	printTo(w, "**%s, idle for %v** (%s)\n\n", r.name, r.window, r.about)
	writeIdleDays(w, r.processes, days)
	return nil
}

// fill stores the objects. An empty store has no partitions, which would hide the cost of visiting
// them.
func (r *idleRun) fill(ctx context.Context) error {
	if r.client == nil {
		return nil // the servers alone
	}
	if r.maintenance != nil {
		if err := r.awaitFirstScan(ctx); err != nil {
			return err
		}
	}

	if err := r.seed(ctx); err != nil {
		return err
	}
	m := drive(ctx, fillers, idleObjects-partitions, func(ctx context.Context, i int, _ []byte) (int64, error) {
		return putOp(ctx, r.client, keyOf(partitions+i), newBodies(false).make(1, sixShards)[0])
	})
	if err := errors.Join(m.firstErr, ctx.Err()); err != nil {
		return err
	}
	return r.checkPartitions()
}

// checkPartitions returns an error unless every disk has every partition.
func (r *idleRun) checkPartitions() error {
	for _, p := range r.data {
		for n := range partitions {
			if _, err := os.Stat(filepath.Join(p.Root, "objects", fmt.Sprintf("%02x", n))); err != nil {
				return fmt.Errorf("%s lacks a partition: %w", p.Name, err)
			}
		}
	}
	return nil
}

// measure runs the checks for one window, and extrapolates the costs to a day.
func (r *idleRun) measure(ctx context.Context, checks []healthCheck) (idleCost, error) {
	began := time.Now()
	before, err := readCost(r.processes, r.dir)
	if err != nil {
		return idleCost{}, err
	}

	checkTime, err := runHealthChecks(ctx, checks, r.window)
	if err != nil {
		return idleCost{}, err
	}

	after, err := readCost(r.processes, r.dir)
	if err != nil {
		return idleCost{}, err
	}
	after.cpuSeconds[healthChecksRow] = checkTime.Seconds()
	return extrapolate(before, after, time.Since(began)), nil
}
