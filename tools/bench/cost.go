package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"

	"gostore/common/hash"
	"gostore/common/service"
)

// The small bucket sorts first, so a search that overshoots it meets the whole large one.
const (
	smallBucket = "few"
	largeBucket = "many"
	smallKeys   = 100
)

const (
	writeInterval = 500 * time.Millisecond // shorter than the time between two refreshes of the index
	liveKeys      = 5                      // the writer deletes a key after this many more
)

// costRun measures what a page of a listing and a blob in a pass cost as one store grows. It knows
// only the store's programs, requests and formats, so it can compare releases.
type costRun struct {
	storeRun
	options options
	shape   shape
	s3      *s3Client
	meter   *meter

	size     int     // blobs or deleted keys that are loaded
	idle     reading // a sample of the background
	written  int     // requests of the writer
	findings []finding
}

// measureCosts measures a new store for each shape. It goes on after a failure.
func measureCosts(ctx context.Context, o options, dir string, w io.Writer) error {
	o.maintain = true

	var errs []error
	for _, shape := range o.shapes {
		err := withTargets(ctx, o, dir, o.targets, func(progress *progress, targets []*target) error {
			r := &costRun{storeRun: storeRun{target: targets[0], progress: progress}, options: o, shape: shape}
			r.figures.add("size", "load s", "index MiB", "journal MiB", "maintenance peak MiB", "writes", "failed")
			runErr := r.run(ctx)

			progress.done()
			printTo(w, "**%s, %s** (%s)\n\n", r.name, shape, r.about)
			costErr := writeFindings(w, r.findings)
			r.figures.write(w)
			return errors.Join(runErr, costErr)
		})
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", shape, err))
		}
	}
	return errors.Join(errs...)
}

func (r *costRun) run(ctx context.Context) error {
	if err := r.prepare(ctx); err != nil {
		return err
	}

	switch r.shape {
	case shapeSmall:
		r.besideWriter(ctx, r.listSmallStore)
	case shapeSkipped:
		if err := r.loadSkipped(ctx); err != nil {
			return err
		}
	case shapePieces, shapeDeleted:
	}

	if len(r.options.scale) > 1 || r.shape == shapeSkipped {
		if err := r.warmUp(ctx); err != nil {
			return err
		}
	}

	var errs []error
	for _, size := range r.options.scale {
		loadCells, err := r.load(ctx, size)
		if err != nil {
			return errors.Join(append(errs, err)...)
		}

		otherCells, err := r.measureAll(ctx)
		errs = append(errs, err)
		r.figures.add(append(loadCells, otherCells...)...)
	}
	return errors.Join(errs...)
}

// warmUp measures everything once, and forgets the results. On a cold server the first size would
// cost too much, which would flatter the ratios.
func (r *costRun) warmUp(ctx context.Context) error {
	const maxSize = 50_000
	if _, err := r.load(ctx, min(r.options.scale[0], maxSize)); err != nil {
		return err
	}

	r.progress.warn("warming up")
	kept := len(r.findings)
	if _, err := r.measureAll(ctx); err != nil {
		r.progress.warn(err.Error()) // a lasting cause fails the next measurement too
	}
	r.findings = r.findings[:kept]
	return nil
}

// prepare stores the real objects, and stops maintenance.
func (r *costRun) prepare(ctx context.Context) (err error) {
	if r.admin == nil {
		return fmt.Errorf("-scale: %s has no journal", r.name)
	}
	r.s3 = r.client.(*s3Client)
	r.meter, err = newMeter(r.target)
	if err != nil {
		return err
	}

	if err := r.awaitFirstScan(ctx); err != nil {
		return err
	}
	if err := r.maintenance.Stop(); err != nil {
		return err
	}

	for _, bucket := range []string{smallBucket, largeBucket} {
		if err := r.s3.core.MakeBucket(ctx, bucket, minio.MakeBucketOptions{}); err != nil {
			return err
		}
	}
	small := &s3Client{core: r.s3.core, bucket: smallBucket}
	if err := fillBucket(ctx, small, smallKeys); err != nil {
		return err
	}

	seed := newBodies(false).make(1, sixShards)[0]
	if err := r.s3.put(ctx, "seed", seed); err != nil {
		return err
	}
	return r.simulation.findSlots(r.data, seed.digest)
}

// load lets the store grow to a size, and returns the first cells of its figures.
func (r *costRun) load(ctx context.Context, size int) ([]string, error) {
	r.progress.warn(fmt.Sprintf("loading %d, %s", size, r.shape))
	began := time.Now()

	if err := addDocuments(ctx, r.target, r.size, size, r.shape.writeDocuments); err != nil {
		return nil, err
	}
	r.size = size
	r.simulation.hold(r.simulatedBlobs())

	indexBytes, err := r.settleIndex(ctx)
	if err != nil {
		return nil, err
	}
	return []string{strconv.Itoa(size), number(time.Since(began).Seconds()), number(float64(indexBytes) / mib)}, nil
}

func (r *costRun) simulatedBlobs() int {
	if r.shape == shapeDeleted {
		return 0
	}
	return r.size
}

// measureAll measures at the present size, and returns the remaining cells of its figures.
func (r *costRun) measureAll(ctx context.Context) (cells []string, err error) {
	passes := &passRun{costRun: r}
	writtenBefore := r.written

	failed := r.besideWriter(ctx, func(ctx context.Context) {
		r.sampleIdle(ctx, func() {})
		r.listBuckets(ctx)
		if r.shape == shapeSkipped {
			r.listSkipped(ctx)
			return
		}
		err = passes.run(ctx)
	})

	writes := r.written - writtenBefore
	if failed > writes/10 {
		err = errors.Join(err, fmt.Errorf("%d of %d writes have failed at %d", failed, writes, r.size))
	}
	return passes.cells(writes, failed), err
}

// besideWriter calls measure while a client writes and deletes at a fixed rate, which empties the
// server's caches. It returns how many of these requests have failed.
func (r *costRun) besideWriter(ctx context.Context, measure func(context.Context)) (failed int) {
	writer := service.NewGroup(ctx)
	writer.Go(func(writing context.Context) {
		tick := time.Tick(writeInterval)
		for writing.Err() == nil {
			if err := r.writeNext(ctx); err != nil {
				failed++
			}
			<-tick
		}
	})

	measure(ctx)
	writer.Stop()
	return failed
}

// writeNext stores a new key and deletes an older one, in turns. Only every tenth key leaves an
// orphan and work for the sweep. With more, a pass over a small store would do little else.
func (r *costRun) writeNext(ctx context.Context) error {
	key := r.written / 2
	isPut := r.written%2 == 0 || key < liveKeys
	r.written++

	if isPut {
		text := fmt.Appendf(nil, "written %d", key/10)
		return r.s3.put(ctx, keyOf(key), body{bytes: text, digest: hash.Of(text)})
	}

	var options minio.RemoveObjectOptions
	if key%10 != 0 {
		options.VersionID = "null" // makes the tombstone immediately
	}
	return r.s3.core.RemoveObject(ctx, r.s3.bucket, keyOf(key-liveKeys), options)
}

// sampleIdle measures the background of the following measurements, which call poll as often. It
// takes a median, because the server may be collecting the garbage of what came before.
func (r *costRun) sampleIdle(ctx context.Context, poll func()) {
	const window = 2 * time.Second // from one segment of the journal to the next

	var samples []reading
	for range (r.options.rounds + 1) / 2 {
		before := r.meter.read()
		end := time.Now().Add(window)
		for time.Now().Before(end) && sleep(ctx, pollInterval) == nil {
			poll()
		}
		samples = append(samples, r.meter.read().minus(before))
	}

	slices.SortFunc(samples, func(a, b reading) int { return cmp.Compare(a.cpu()/a.wall, b.cpu()/b.wall) })
	r.idle = samples[len(samples)/2]
}

// newFinding returns the cost of a pass between two readings of the meter.
func (r *costRun) newFinding(name string, from, to reading) finding {
	total := to.minus(from)
	return finding{name: name, size: r.size, blobs: r.size, total: total, background: r.idle.during(total.wall)}
}

// record keeps a finding, and shows it immediately, because the table may be an hour away.
func (r *costRun) record(f finding) {
	r.findings = append(r.findings, f)

	line := strings.Join(f.cells(), " | ") + " " + f.note
	if f.err != nil {
		line += " FAILED: " + f.err.Error()
	}
	r.progress.warn(line)
}

// withLimit returns the context for one pass.
func withLimit(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, limit, fmt.Errorf("not finished after %v", limit))
}

// runCommand runs the operator's program.
func (r *costRun) runCommand(ctx context.Context, args ...string) error {
	ctx, cancel := withLimit(ctx, r.options.limit)
	defer cancel()

	output, err := r.admin(ctx, args...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("admin %s: %w: %q", args[0], cmp.Or(context.Cause(ctx), err), output)
	}
	return nil
}
