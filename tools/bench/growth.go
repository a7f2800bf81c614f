package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	gopsprocess "github.com/shirou/gopsutil/v4/process"
	"golang.org/x/sync/errgroup"

	"gostore/common/hash"
	"gostore/tools/cluster"
)

const (
	bulk      = 5000   // documents in a request
	linksMost = 60_000 // some file systems allow only 65,000 links to a file
)

// growth is the speed of a store that already has some objects.
type growth struct {
	Objects int     `json:"objects"`
	Start   float64 `json:"startSeconds"` // time to start a data service
	Memory  uint64  `json:"startBytes"`   // resident memory of the data service after its start
	measured
}

// grow measures a chapter repeatedly, with more objects each time.
func (r *report) grow(ctx context.Context, o options, dir string, w io.Writer) (err error) {
	progress := newProgress()
	defer progress.done()
	progress.say("starting", o.targets[0])
	t, err := openTarget(ctx, o.targets[0], dir, o)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, t.close()) }()
	if len(t.stoppable) == 0 {
		return fmt.Errorf("-grow: %s has no shards", t.name)
	}
	limits, err := newLimits(dir)
	if err != nil {
		return err
	}
	defer limits.close()
	filled := 0
	for _, n := range o.grow {
		progress.say("filling", n)
		g := growth{Objects: n}
		if err := g.fill(ctx, t, filled); err != nil {
			return err
		}
		filled = n
		if err := g.restart(ctx, t.data); err != nil {
			return err
		}
		b := newBench(o, []*target{t}, limits, progress)
		if err := b.measure(ctx); err != nil {
			return err
		}
		g.measured = *b.report()[0]
		r.Growth = append(r.Growth, g)
	}
	r.writeGrowth(w)
	if o.plot == "" {
		return nil
	}
	return r.plotGrowth(o.plot)
}

// fill adds objects that are never read: versions, and shards that are hard links to a few files. So directories,
// indexes and metadata grow, but not the disk usage. It stops the data services.
func (g *growth) fill(ctx context.Context, t *target, from int) error {
	if err := putOne(ctx, t); err != nil {
		return err
	}
	filling, inTime := errgroup.WithContext(ctx)
	filling.Go(func() error { return addVersions(inTime, t, from, g.Objects, content) })
	for i, p := range t.data {
		if err := p.Stop(); err != nil {
			return errors.Join(err, filling.Wait())
		}
		filling.Go(func() error { return link(inTime, filepath.Join(p.Root, "objects"), i, from, g.Objects) })
	}
	return filling.Wait()
}

// putOne stores an object, which creates the index and a shard to link to.
func putOne(ctx context.Context, t *target) error {
	_, err := putOp(ctx, t.client, "grow", newBodies(false).make(1, sixShards)[0])
	return err
}

// content returns the hash of the i-th object. Its shards are copies of another object's.
func content(i int) hash.Hash { return sha256.Sum256([]byte(strconv.Itoa(i))) }

// link creates the shards of one data service as hard links.
func link(ctx context.Context, objects string, shard, from, to int) error {
	first, err := shardsIn(objects, 1)
	if len(first) == 0 {
		return errors.Join(fmt.Errorf("no shard to link to in %s", objects), err)
	}
	partitioned := filepath.Dir(first[0]) != "." // from chapter 8 on
	shardFile, err := os.ReadFile(filepath.Join(objects, first[0]))
	if err != nil {
		return err
	}
	source := ""
	for i := from; i < to && ctx.Err() == nil; i++ {
		dir, hex := objects, content(i).Hex()
		if partitioned {
			dir = filepath.Join(objects, hex[:2])
			if err := os.MkdirAll(dir, 0o755); err != nil {
				return err
			}
		}
		name := filepath.Join(dir, fmt.Sprintf("%s.%d", hex, shard%dataServices))
		if (i-from)%linksMost == 0 {
			if err := os.WriteFile(name, shardFile, 0o644); err != nil {
				return err
			}
			source = name
		} else if err := os.Link(source, name); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// shardsIn returns the paths of the first n files below objects/, relative to it.
func shardsIn(objects string, n int) (paths []string, err error) {
	err = fs.WalkDir(os.DirFS(objects), ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		if paths = append(paths, path); len(paths) == n {
			return fs.SkipAll
		}
		return nil
	})
	return paths, err
}

// addVersions adds the first version of each object, thousands in a request.
func addVersions(ctx context.Context, t *target, from, to int, content func(int) hash.Hash) error {
	return addDocuments(ctx, t, from, to, func(w io.Writer, i int) {
		printTo(w, `{"create":{"_id":"grow-%d_1"}}`+"\n", i)
		printTo(w, `{"name":"grow-%d","version":1,"size":%d,"hash":%q,"blobs":["%s:%[2]d"]}`+"\n",
			i, sixShards, content(i).String(), content(i).Hex())
	})
}

func post(ctx context.Context, url, body string) error {
	ctx, cancel := context.WithTimeout(ctx, opTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, strings.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/x-ndjson")
	answer, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer answer.Body.Close() // ignore the error: ReadAll reads the whole body
	text, err := io.ReadAll(answer.Body)
	if err == nil && (answer.StatusCode != http.StatusOK || !strings.Contains(string(text), `"errors":false`)) {
		err = fmt.Errorf("add versions: %s: %.300s", answer.Status, text)
	}
	return err
}

// restart starts the data services. For the first one it measures the start time and the memory.
func (g *growth) restart(ctx context.Context, data []*cluster.Process) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	for i, p := range data {
		// With its old ID, the service would spend two seconds listening for a copy of its disk.
		if err := os.RemoveAll(filepath.Join(p.Root, "id")); err != nil {
			return err
		}
		begin := time.Now()
		if err := p.Start(); err != nil {
			return err
		}
		if err := p.AwaitHealthy(ctx); err != nil {
			return err
		}
		if i > 0 {
			continue
		}
		g.Start = time.Since(begin).Seconds()
		running, err := gopsprocess.NewProcess(int32(p.PID()))
		if err != nil {
			return err
		}
		memory, err := running.MemoryInfo()
		if err != nil {
			return err
		}
		g.Memory = memory.RSS
	}
	return settle(ctx)
}

// writeGrowth prints the medians of the rounds.
func (r *report) writeGrowth(w io.Writer) {
	first := r.Growth[0]
	printTo(w, "**How %s grows** (%s)\n\n", first.Name, first.About)
	var t table
	head := []string{"objects there"}
	for _, result := range first.Results {
		head = append(head, result.title()+" ops/s")
	}
	t.add(append(head, "start s", "start MiB")...)
	for _, g := range r.Growth {
		row := []string{strconv.Itoa(g.Objects)}
		for _, result := range g.Results {
			row = append(row, number(result.median()))
		}
		t.add(append(row, number(g.Start), number(float64(g.Memory)/mib))...)
	}
	t.write(w)
}

// median returns the median of the rounds, in operations per second.
func (r *result) median() float64 {
	rounds := []float64{}
	for _, m := range r.Rounds {
		rounds = append(rounds, m.opsPerSecond())
	}
	return median(rounds)
}

func parseCount(s string) (int, error) {
	n, err := strconv.Atoi(s)
	if err != nil || n < 1 {
		return 0, fmt.Errorf("%q is not a number of objects", s)
	}
	return n, nil
}

func ascending(list []int) bool {
	return slices.IsSorted(list) && len(slices.Compact(slices.Clone(list))) == len(list)
}
