package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/common/model"

	"gostore/common/hash"
	"gostore/tools/cluster"
	"gostore/tools/samples"
)

const (
	getInterval = 100 * time.Millisecond
	maxPhase    = 2000 * getInterval // enough GETs for a p99
)

// restore measures how long maintenance takes to refill an empty disk, and how much that slows down GETs.
type restore struct {
	*target
	objects       int
	progress      *progress
	figures, gets table
}

func measureRestore(ctx context.Context, o options, dir string, w io.Writer) error {
	o.maintain = true
	return withTargets(ctx, o, dir, o.targets, func(progress *progress, targets []*target) error {
		r := restore{target: targets[0], objects: o.restore, progress: progress}
		if r.maintenance == nil {
			return fmt.Errorf("-restore: %s has no maintenance program", r.name)
		}
		r.figures.add("restore", r.name)
		r.gets.add("phase", "GETs", "errors", "p50 ms", "p99 ms")
		err := r.run(ctx, dir) // a long run prints what it has, even if it fails
		progress.done()
		printTo(w, "**Restoring a disk** with %d objects of %s (%s)\n\n", r.objects, sizeText(sixShards), r.about)
		r.figures.write(w)
		r.gets.write(w)
		return err
	})
}

func (r *restore) run(ctx context.Context, dir string) error {
	r.progress.say("filling")
	hashes, err := fillStore(ctx, r.target, r.objects)
	if err != nil {
		return err
	}
	if err := r.phase(ctx, "healthy, before", r.wait); err != nil {
		return err
	}
	old := filepath.Join(dir, "old-disk")
	if err := replaceDisk(ctx, r.data[0], old); err != nil {
		return err
	}
	if err := r.phase(ctx, "during the restore", r.awaitRedundant); err != nil {
		return err
	}
	if err := errors.Join(r.countRepairs(ctx), r.verify(old, hashes)); err != nil {
		return err
	}
	return r.phase(ctx, "healthy, after", r.wait)
}

// replaceDisk moves the files of a data service to old, and restarts it. Deleting them would slow down the file system.
func replaceDisk(ctx context.Context, p *cluster.Process, old string) error {
	if err := errors.Join(p.Stop(), os.Rename(p.Root, old), os.Mkdir(p.Root, 0o755), p.Start()); err != nil {
		return err
	}
	return p.AwaitHealthy(ctx)
}

// phase gets random objects at a steady rate until wait returns. A slow GET does not delay the next one, or a stall
// would count only once.
func (r *restore) phase(ctx context.Context, name string, wait func(context.Context) error) error {
	r.progress.say(name)
	var running sync.WaitGroup
	var mu sync.Mutex
	latencies, failed := newHistogram(), 0
	get := func() {
		ctx, cancel := context.WithTimeout(ctx, opTimeout)
		defer cancel()
		began := time.Now()
		_, err := getOp(ctx, r.client, keyOf(rand.IntN(r.objects)), sixShards, nil, make([]byte, sixShards))
		mu.Lock()
		defer mu.Unlock()
		_ = latencies.RecordValue(time.Since(began).Microseconds()) // opTimeout is in range
		if err != nil {
			failed++
		}
	}
	done := make(chan error)
	running.Go(func() { done <- wait(ctx) })
	for tick := time.Tick(getInterval); ; {
		select {
		case <-tick:
			running.Go(get)
		case err := <-done:
			running.Wait()
			millis := func(quantile float64) string { return number(float64(latencies.ValueAtQuantile(quantile)) / 1e3) }
			r.gets.add(name, strconv.FormatInt(latencies.TotalCount(), 10), strconv.Itoa(failed), millis(50), millis(99))
			return err
		}
	}
}

// wait lets a phase read at most a tenth of the objects.
func (r *restore) wait(ctx context.Context) error {
	return sleep(ctx, min(maxPhase, time.Duration(r.objects)*getInterval/10))
}

// awaitRedundant polls the report until it allows the operator to replace the next disk.
func (r *restore) awaitRedundant(ctx context.Context) error {
	began, estimate := time.Now(), 0
	var report struct {
		Redundant               bool
		RepairSeconds, Repaired int
	}
	for !report.Redundant {
		if err := sleep(ctx, time.Second); err != nil {
			return err
		}
		text, err := fetchPage(ctx, r.maintenance.URL()+"/report")
		if err := cmp.Or(err, json.Unmarshal(text, &report)); err != nil {
			return fmt.Errorf("read the report: %w", err)
		}
		estimate = cmp.Or(estimate, report.RepairSeconds)
		r.progress.say("maintenance has rebuilt", report.Repaired, "of", r.objects)
	}
	r.figures.add("seconds until the report says redundant", number(time.Since(began).Seconds()))
	if estimate > 0 { // chapters 8 to 10 make none
		r.figures.add("the report's first estimate, seconds", strconv.Itoa(estimate))
	}
	return nil
}

// countRepairs reads from the metrics who has rebuilt the shards.
func (r *restore) countRepairs(ctx context.Context) error {
	const metric = "gostore_shards_repaired_total"
	for _, by := range []struct{ name, address string }{{"maintenance", r.maintenance.Address}, {"GETs", r.api.Debug}} {
		text, err := fetchPage(ctx, "http://"+by.address+"/metrics")
		if err != nil {
			return err
		}
		all, err := samples.Parse(bytes.NewReader(text))
		if err != nil {
			return err
		}
		i := slices.IndexFunc(all, func(s *model.Sample) bool { return s.Metric.String() == metric })
		if i < 0 {
			return fmt.Errorf("%s/metrics does not count repaired shards", by.address)
		}
		r.figures.add("shards rebuilt by "+by.name, all[i].Value.String())
	}
	return nil
}

// verify checks that the new disk has the same shards of these blobs as the old one, byte for byte. The old one
// also has segments that the journal has replaced. Those are orphans, so maintenance does not rebuild them.
func (r *restore) verify(old string, hashes []hash.Hash) error {
	shards, err := shardsIn(filepath.Join(old, "objects"), hashes)
	if err != nil {
		return err
	}
	for _, shard := range shards {
		want, oldErr := os.ReadFile(filepath.Join(old, "objects", shard))
		got, err := os.ReadFile(filepath.Join(r.data[0].Root, "objects", shard))
		if err := errors.Join(oldErr, err); err != nil {
			return fmt.Errorf("verify the new disk: %w", err)
		}
		if !bytes.Equal(got, want) {
			return fmt.Errorf("verify the new disk: shard %s has changed", shard)
		}
	}
	r.figures.add("shards verified on the new disk", strconv.Itoa(len(shards)))
	return nil
}

// shardsIn returns the paths of these blobs' shards, relative to the directory objects.
func shardsIn(objects string, hashes []hash.Hash) ([]string, error) {
	var paths []string
	for _, sum := range hashes {
		name := sum.Hex()
		found, err := fs.Glob(os.DirFS(objects), name[:2]+"/"+name+".*")
		if err != nil {
			return nil, err
		}
		paths = append(paths, found...)
	}
	return paths, nil
}
