package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"time"

	"github.com/minio/minio-go/v7"
)

const (
	shortRange = 4 << 10
	longRange  = mib

	// rangeTurnTime is how long a turn takes at the default volume. A turn has a fixed time, not a
	// fixed number of ranges, because one target may be 30 times as fast as another.
	rangeTurnTime = 2 * time.Second
)

// measureRanges reads random ranges of a small and a large object from the targets, which take
// turns. The first failure ends the run, without any figures.
func (r *report) measureRanges(ctx context.Context, o options, dir string, w io.Writer) error {
	small := newSmallObject()
	large := newLargeObject(o.volume)

	return withTargets(ctx, o, dir, o.targets, func(progress *progress, targets []*target) error {
		runner := &rangeRunner{o: o, objects: []rangedObject{small, large}, targets: targets, progress: progress}
		if err := runner.storeObjects(ctx); err != nil {
			return err
		}

		results, err := runner.run(ctx)
		if err != nil {
			return err
		}

		r.Ranges = results
		r.describe(w, targets)
		r.writeRanges(w, targets, large.realPieces)
		return nil
	})
}

// rangeRunner runs rounds of ranged GETs on targets that all run at the same time.
type rangeRunner struct {
	o        options
	objects  []rangedObject
	targets  []*target
	progress *progress
}

func (r *rangeRunner) storeObjects(ctx context.Context) error {
	for _, t := range r.targets {
		for _, object := range r.objects {
			r.progress.say("storing", sizeText(object.size()), t.name)
			if err := object.store(ctx, t); err != nil {
				return fmt.Errorf("store the object of %s on %s: %w", sizeText(object.size()), t.name, err)
			}
		}
	}
	return nil
}

// run runs round 0, which is a warm-up, and the measured rounds.
func (r *rangeRunner) run(ctx context.Context) ([]*rangeResult, error) {
	var results []*rangeResult
	for _, object := range r.objects {
		for _, length := range []int64{shortRange, longRange} {
			results = append(results, &rangeResult{Size: object.size(), Length: length, object: object})
		}
	}

	for round := range r.o.rounds + 1 {
		for _, result := range results {
			if err := r.takeTurns(ctx, result, round); err != nil {
				return nil, err
			}
		}
	}
	return results, nil
}

// takeTurns adds a round to result.
func (r *rangeRunner) takeTurns(ctx context.Context, result *rangeResult, round int) error {
	t := r.newTurn(result, round)

	timings, err := inTurns(r.targets, round, func(store *target) (timing, error) {
		t.target = store
		r.progress.say(r.o.title(round), result.name(), store.name)

		profiling := startProfiles(ctx, store, r.o.profile, result.name(), round)
		took, ranges, err := t.run(ctx)
		profileErr := profiling.finish() // also after an error, to end its goroutines
		if err := errors.Join(err, profileErr); err != nil {
			return timing{}, err
		}

		if round == 0 {
			result.WarmUp += ranges
		}
		return took.dividedBy(ranges), nil
	})
	if err != nil {
		return fmt.Errorf("%s, %s: %w", result.name(), r.o.title(round), err)
	}

	if round > 0 {
		result.Rounds = append(result.Rounds, timings)
	}
	return nil
}

// newTurn returns the turn that each target takes in a round. The warm-up also needs a number of
// ranges, because Java compiles a method after a number of calls, however slow the machine is.
func (r *rangeRunner) newTurn(result *rangeResult, round int) rangeTurn {
	scale := float64(r.o.volume) / defaultVolume
	t := rangeTurn{
		object:    result.object,
		length:    result.Length,
		seed:      rand.Uint64(),
		duration:  time.Duration(scale * float64(rangeTurnTime)),
		minRanges: 1,
	}

	if round == 0 {
		t.minRanges = max(1, int(scale*float64(t.object.warmUpRanges())))
	}
	return t
}

// rangeTurn reads ranges of one length in one object from one target.
type rangeTurn struct {
	object    rangedObject
	length    int64
	seed      uint64 // gives all targets of a round the same sequence of offsets
	duration  time.Duration
	minRanges int
	target    *target
}

// run reads and verifies one range after the other until the time is over and it has enough.
func (t rangeTurn) run(ctx context.Context) (took timing, ranges int, err error) {
	random := rand.New(rand.NewPCG(t.seed, 0))
	got := make([]byte, t.length)
	want := make([]byte, t.length)

	watch := startStopwatch(t.target)
	for ranges < t.minRanges || time.Since(watch.began) < t.duration {
		offset := t.object.randomOffset(random, t.length)
		if err := t.read(ctx, got, offset); err != nil {
			return timing{}, 0, fmt.Errorf("read the range at %d: %w", offset, err)
		}

		t.object.contentAt(want, offset)
		if !bytes.Equal(got, want) {
			return timing{}, 0, fmt.Errorf("the range at %d differs from the original", offset)
		}
		ranges++
	}
	return watch.stop(), ranges, nil
}

// read fills buffer with one ranged GET.
func (t rangeTurn) read(ctx context.Context, buffer []byte, offset int64) error {
	ctx, cancel := context.WithTimeout(ctx, opTimeout)
	defer cancel()

	var request minio.GetObjectOptions
	if err := request.SetRange(offset, offset+t.length-1); err != nil {
		return err
	}

	c := t.target.clientFor(loadGet).(*s3Client)
	response, info, _, err := c.core.GetObject(ctx, c.bucket, t.object.key(), request)
	if err != nil {
		return err
	}
	defer response.Close() // only read

	if info.Size != t.length {
		return fmt.Errorf("%d bytes instead of %d", info.Size, t.length)
	}
	_, err = io.ReadFull(response, buffer)
	return err
}
