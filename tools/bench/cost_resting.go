package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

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

// overwrite replaces loaded objects all over the large bucket, through S3.
func (p *passRun) overwrite(ctx context.Context) error {
	large := &s3Client{core: p.s3.core, bucket: largeBucket}

	m := drive(ctx, fillers, overwrites, func(ctx context.Context, n int, _ []byte) (int64, error) {
		i := n * (p.size / overwrites)
		text := fmt.Appendf(nil, "overwritten %d", i)
		return 1, large.put(ctx, folderOf(i)+keyOf(i), body{bytes: text, digest: hash.Of(text)})
	})
	p.written += overwrites
	return errors.Join(m.firstErr, ctx.Err())
}

// checkSwept returns an error unless each key has only its newest version. A full sweep would then
// find nothing to remove.
func (p *passRun) checkSwept(ctx context.Context) error {
	if err := p.askIndex(ctx, http.MethodPost, "/_refresh", nil, new(any)); err != nil {
		return err
	}

	for version, want := range map[int]int{1: p.size - overwrites, 2: overwrites} {
		got, err := p.countVersions(ctx, largeBucket, version)
		if err != nil {
			return err
		}
		if got != want {
			return fmt.Errorf("after the sweep, %d keys have a version %d instead of %d", got, version, want)
		}
	}
	return nil
}
