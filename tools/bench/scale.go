package main

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"gostore/common/hash"
	"gostore/tools/cluster"
)

const (
	partitions = 256
	homeBytes  = 8 // the homes of a blob depend on this many bytes at the start of its hash
)

// scale measures how maintenance and the data services cope with many shards.
type scale struct {
	*target
	progress  *progress
	figures   table
	seeds     []hash.Hash // of real objects; the n-th is in partition n
	collected int         // the collector's passes at the latest look at the report
}

// maintenanceReport has the parts of GET /report that are needed here.
type maintenanceReport struct {
	Redundant               bool
	Counted                 time.Time
	CountStopped, Stopped   string
	Passes, Scans, Repaired int
	Moving, Contents        int
	Problems                []struct{ Reason string }
	DataServices            map[string]struct{ Shards, Orphans int }
	Journal                 struct {
		Complete      time.Time
		Segment       int
		Bytes         int64
		Checkpointing bool
		Stopped       string
	}
}

// referencedShards returns how many shards the count has found that are not orphans.
func (r maintenanceReport) referencedShards() (n int) {
	for _, d := range r.DataServices {
		n += d.Shards - d.Orphans
	}
	return n
}

func measureScale(ctx context.Context, o options, dir string, w io.Writer) error {
	return withTargets(ctx, o, dir, o.targets, func(progress *progress, targets []*target) error {
		s := scale{target: targets[0], progress: progress}
		if s.maintenance == nil {
			return fmt.Errorf("%s has no maintenance program", s.name)
		}
		err := s.awaitFirstScan(ctx)
		if err != nil {
			return err
		}
		switch {
		case o.recover > 0:
			err = s.recoverMany(ctx, o.recover)
		case o.dead > 0:
			err = s.killOne(ctx, o.dead)
		case o.shards > 0:
			err = s.holdMany(ctx, o.shards)
		default:
			err = s.passes(ctx, o.pass)
		}
		progress.done()
		printTo(w, "**%s** (%s)\n\n", s.name, s.about)
		s.figures.write(w) // a long run prints what it has, even if it fails
		return err
	})
}

// awaitFirstScan waits for the scan of a new store, which would find links and simulated shards
// corrupt. The next one is due in a month.
func (s *scale) awaitFirstScan(ctx context.Context) error {
	_, err := s.await(ctx, func(r maintenanceReport) bool { return r.Scans > 0 && r.Passes > 0 && r.Redundant })
	return err
}

func (s *scale) report(ctx context.Context) (maintenanceReport, error) {
	text, err := fetchPage(ctx, s.maintenance.URL()+"/report")
	if err != nil {
		return maintenanceReport{}, err
	}

	var r maintenanceReport
	err = json.Unmarshal(text, &r)
	return r, err
}

// await polls the report until done returns true. It adds an error of 10 ms and 2% at most to the time that takes.
func (s *scale) await(ctx context.Context, done func(maintenanceReport) bool) (maintenanceReport, error) {
	for began := time.Now(); ; {
		r, err := s.report(ctx)
		if err != nil || done(r) {
			s.collected = r.Passes
			return r, err
		}
		if err := sleep(ctx, 10*time.Millisecond+time.Since(began)/50); err != nil {
			return r, err
		}
	}
}

// killOne measures how long maintenance takes to rebuild a dead data service's shards on the others, if each has about
// n. The time begins with the first rebuild, so that DEAD_AGE does not count.
func (s *scale) killOne(ctx context.Context, n int) error {
	s.figures.add("data services", "shards rebuilt", "seconds", "shards/s")
	if err := fillStore(ctx, s.target, n*len(s.data)/allShards); err != nil {
		return err
	}
	s.progress.say("waiting for DEAD_AGE")
	s.data[0].Kill()
	first, err := s.await(ctx, func(r maintenanceReport) bool { return r.Repaired > 0 })
	if err != nil {
		return err
	}
	s.progress.say("rebuilding")
	began := time.Now()
	last, err := s.await(ctx, func(r maintenanceReport) bool { return r.Redundant })
	took := time.Since(began).Seconds()
	s.figures.add(strconv.Itoa(len(s.data)), strconv.Itoa(last.Repaired), number(took),
		number(float64(last.Repaired-first.Repaired)/took))
	return err
}

// holdMany measures how one data service with n shards starts, stores another one, and lists them all.
func (s *scale) holdMany(ctx context.Context, n int) error {
	s.figures.add("shards listed", "start s", "start MiB", "PUT ms", "list s", "idle MiB")
	if err := errors.Join(s.maintenance.Stop(), s.seed(ctx, n), s.data[0].Stop()); err != nil {
		return err
	}
	var g growth
	if err := s.linkSeeds(ctx, s.data[0], len(s.seeds), n); err != nil {
		return err
	}
	s.progress.say("starting")
	if err := g.restart(ctx, s.data[:1]); err != nil {
		return err
	}
	began := time.Now()
	if err := putOne(ctx, s.target); err != nil {
		return err
	}
	put := time.Since(began)
	listed, err := countLines(ctx, s.data[0].URL()+"/maintenance/?after=0")
	list := time.Since(began) - put
	idle := idleMemory(ctx, s.data[0])
	s.figures.add(strconv.Itoa(listed), number(g.Start), number(float64(g.Memory)/mib), number(put.Seconds()*1e3),
		number(list.Seconds()), number(float64(idle)/mib))
	if err == nil && (listed < n+1 || listed > n+1 && s.admin == nil) { // a journal has shards too
		err = fmt.Errorf("the data service lists %d shards instead of %d", listed, n+1)
	}
	return err
}

// idleMemory waits until a service has ended its work in the background, such as reading the names
// of its shards. It returns the resident memory then, in bytes.
func idleMemory(ctx context.Context, p *cluster.Process) uint64 {
	const maxIdle = 0.05 // seconds of CPU time, in two seconds
	watched := []process{{p.Name, p.PID}}

	for {
		before := cpuSeconds(watched)
		err := sleep(ctx, 2*time.Second)
		if err != nil || cpuSeconds(watched)-before < maxIdle {
			return watchMemory(watched).restart()
		}
	}
}

func countLines(ctx context.Context, url string) (n int, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return 0, err
	}
	answer, err := (&storeClient{http: http.DefaultClient}).do(request)
	if err != nil {
		return 0, err
	}
	defer answer.Body.Close() // ignore the error: the whole body is read
	lines := bufio.NewScanner(answer.Body)
	for lines.Scan() {
		n++
	}
	return n, lines.Err()
}

// passes measures maintenance with more and more objects.
func (s *scale) passes(ctx context.Context, sizes []int) error {
	s.figures.add("objects", "repair pass s", "with the collector's s", "peak MiB")
	filled := 0
	for _, n := range sizes {
		if err := errors.Join(s.maintenance.Stop(), s.seed(ctx, n)); err != nil {
			return err
		}
		from := max(filled, len(s.seeds))
		filling, inTime := errgroup.WithContext(ctx)
		filling.Go(func() error { return addVersions(inTime, s.target, from, n, s.content) })
		for _, p := range s.data {
			filling.Go(func() error {
				return cmp.Or(p.Stop(), s.linkSeeds(inTime, p, from, n), p.Start(), p.AwaitHealthy(inTime))
			})
		}
		if err := filling.Wait(); err != nil {
			return err
		}
		if err := cmp.Or(settle(ctx), s.pass(ctx, n)); err != nil {
			return err
		}
		filled = n
	}
	return nil
}

// pass starts maintenance, and measures its first repair pass. The collector makes its first pass at the same time.
func (s *scale) pass(ctx context.Context, objects int) error {
	s.progress.say("a pass over", objects)
	if err := s.maintenance.Start(); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	used := watchMemory([]process{{s.maintenance.Name, s.maintenance.PID}})
	go used.run(ctx)
	if err := s.maintenance.AwaitHealthy(ctx); err != nil {
		return err
	}
	var repair, collect time.Duration
	var began time.Time
	r, err := s.await(ctx, func(r maintenanceReport) bool {
		if began.IsZero() && !r.Counted.IsZero() {
			began, repair = r.Counted, time.Since(r.Counted)
		}
		if collect == 0 && repair > 0 && r.Passes > s.collected {
			collect = time.Since(began)
		}
		return collect > 0
	})
	if err != nil {
		return err
	}
	s.figures.add(strconv.Itoa(objects), number(repair.Seconds()), number(collect.Seconds()),
		number(float64(used.restart())/mib))
	if r.DataServices == nil { // chapters 8 to 10 do not count the shards
		if !r.Redundant {
			return errors.New("the pass has not found all shards")
		}
		return nil
	}

	named := r.referencedShards()
	ofJournal := named - objects*allShards
	if ofJournal < 0 || ofJournal > 0 && s.admin == nil || len(r.Problems) > 0 {
		return fmt.Errorf("the pass has found %d of %d shards; problems: %v", named, objects*allShards, r.Problems)
	}
	return nil
}

// seed stores real objects until there are n, or one in each partition.
func (s *scale) seed(ctx context.Context, n int) error {
	s.progress.say("filling", n)
	for bodies := newBodies(false); len(s.seeds) < min(n, partitions); {
		b := bodies.make(1, sixShards)[0]
		if sum := hash.Of(b.bytes); int(sum[0]) == len(s.seeds) {
			if _, err := putOp(ctx, s.client, keyOf(len(s.seeds)), b); err != nil {
				return err
			}
			s.seeds = append(s.seeds, sum)
		}
	}
	return nil
}

// content returns the hash of the i-th object. It begins like a seed's, so it has the same partition and homes.
func (s *scale) content(i int) hash.Hash {
	sum := content(i)
	copy(sum[:homeBytes], s.seeds[i%partitions][:])
	return sum
}

// linkSeeds creates a data service's shards of some objects, as hard links to those of their seeds. It fills one
// directory at a time, which is faster.
func (s *scale) linkSeeds(ctx context.Context, p *cluster.Process, from, to int) error {
	for first := from; first < min(from+partitions, to); first++ {
		seed := s.seeds[first%partitions].Hex()
		dir := filepath.Join(p.Root, "objects", seed[:2])
		for shard := range allShards {
			suffix := "." + strconv.Itoa(shard)
			source := filepath.Join(dir, seed+suffix)
			if _, err := os.Stat(source); err != nil {
				continue // another data service has it
			}
			for i := first; i < to; i += partitions {
				name := filepath.Join(dir, s.content(i).Hex()+suffix)
				if err := cmp.Or(ctx.Err(), os.Link(source, name)); err != nil {
					return err
				}
			}
		}
	}
	return nil
}
