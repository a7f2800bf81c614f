package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/minio/minio-go/v7"

	"gostore/common/hash"
)

const overwrites = 1000

// runResting measures what maintenance costs if clients write nothing, and if they write little. It
// takes only the largest size, because a store that has had overwrites is not at rest for an hour.
func (r *costRun) runResting(ctx context.Context) error {
	cells, err := r.load(ctx, r.options.scale[len(r.options.scale)-1])
	if err != nil {
		return err
	}

	r.sampleIdle(ctx, func() {})
	passes := &passRun{costRun: r}
	err = passes.run(ctx)
	r.figures.add(append(cells, passes.cells(r.written, 0)...)...)
	return err
}

// collectAtRest measures the passes of shapeResting. It begins during a pause.
func (p *passRun) collectAtRest(ctx context.Context) error {
	// The checkpoint has released segments. The collector does not rest until it may remove them.
	if err := sleep(ctx, dataOrphanAge); err != nil {
		return err
	}

	// A release that keeps no progress reads everything in the following passes too.
	if p.keepsProgress {
		if err := p.collect(ctx, ""); err != nil {
			return err
		}
		if err := p.pause(ctx); err != nil {
			return err
		}
	}

	if err := p.collect(ctx, "idle "); err != nil {
		return err
	}
	p.background(ctx)

	if err := p.pause(ctx); err != nil {
		return err
	}
	if err := p.overwrite(ctx); err != nil {
		return err
	}
	if err := p.collect(ctx, "after overwrites: "); err != nil {
		return err
	}
	return p.checkSwept(ctx)
}

// background measures what the store spends between its passes, with no pause and no polling.
func (p *passRun) background(ctx context.Context) {
	const perRound = 12 * time.Second

	before := p.meter.read()
	err := sleep(ctx, time.Duration(p.options.rounds)*perRound)
	p.record(finding{name: "background", size: p.size, total: p.meter.read().minus(before), err: err})
}

// overwrittenKey returns the n-th key to overwrite. These keys are spread over the large bucket.
func (p *passRun) overwrittenKey(n int) string {
	i := n * (p.size / overwrites)
	return folderOf(i) + keyOf(i)
}

// overwrite replaces loaded objects through S3. Each gets its key as its content.
func (p *passRun) overwrite(ctx context.Context) error {
	large := &s3Client{core: p.s3.core, bucket: largeBucket}

	m := drive(ctx, fillers, overwrites, func(ctx context.Context, n int, _ []byte) (int64, error) {
		key := p.overwrittenKey(n)
		return 1, large.put(ctx, key, body{bytes: []byte(key), digest: hash.Of([]byte(key))})
	})
	p.written += overwrites
	return errors.Join(m.firstErr, ctx.Err())
}

// checkSwept returns an error unless each key has only its newest version. A full sweep would then
// find nothing to remove.
func (p *passRun) checkSwept(ctx context.Context) error {
	versions, err := p.countVersions(ctx, largeBucket)
	if err != nil {
		return err
	}
	if versions != p.size {
		return fmt.Errorf("after the sweep, %d keys have %d versions", p.size, versions)
	}

	for n := range overwrites {
		key := p.overwrittenKey(n)
		object, err := p.s3.core.StatObject(ctx, largeBucket, key, minio.StatObjectOptions{})
		if err != nil {
			return fmt.Errorf("after the sweep, %s: %w", key, err)
		}
		if object.Size != int64(len(key)) {
			return fmt.Errorf("after the sweep, %s has its old content", key)
		}
	}
	return nil
}
