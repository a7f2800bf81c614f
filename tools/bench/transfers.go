package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
)

// transfer is one request with one large object.
type transfer struct {
	name   string
	load   load   // put or get
	key    string // a get reads what an earlier put has stored
	signed bool   // each round has one new body for the signed transfers, and one for the others
}

// transfers returns those of a round, in their order.
func transfers() []transfer {
	return []transfer{
		{name: "PUT, hash unknown", load: loadPut, key: "unknown"},
		{name: "the same bytes again", load: loadPut, key: "unknown-again"},
		{name: "PUT, hash signed", load: loadPut, key: "signed", signed: true},
		{name: "the same signed bytes again", load: loadPut, key: "signed-again", signed: true},
		{name: "GET", load: loadGet, key: "unknown"},
	}
}

// transferResult has the rounds of one transfer, without the warm-up.
type transferResult struct {
	Transfer string
	Size     int64 // in bytes
	Rounds   roundTimings
}

// measureTransfers times single requests over the links, on targets that take turns. The first
// failure ends the run, without any figures.
func (r *report) measureTransfers(ctx context.Context, o options, dir string, w io.Writer) (err error) {
	o.links, err = newLinks(o.link, o.congestion, dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, o.links.close()) }()

	return withTargets(ctx, o, dir, o.targets, func(progress *progress, targets []*target) error {
		size := max(1, o.volume/2) // a round has two bodies
		runner := &transferRunner{o: o, targets: targets, progress: progress, received: make([]byte, size)}

		results, err := runner.run(ctx, size)
		if err != nil {
			return err
		}

		r.Transfers = results
		r.describe(w, targets)
		r.writeTransfers(w, targets, o.link)
		return nil
	})
}

// transferRunner runs rounds of transfers on targets that all run at the same time.
type transferRunner struct {
	o        options
	targets  []*target
	progress *progress
	received []byte // for one object
}

// run runs round 0, which is a warm-up, and the measured rounds.
func (r *transferRunner) run(ctx context.Context, size int64) ([]*transferResult, error) {
	var results []*transferResult
	for _, t := range transfers() {
		results = append(results, &transferResult{Transfer: t.name, Size: size})
	}

	bodies := newBodies(false)
	for round := range r.o.rounds + 1 {
		made := bodies.make(2, size)
		bySigned := map[bool]body{false: made[0], true: made[1]}

		for i, t := range transfers() {
			timings, err := inTurns(r.targets, round, func(store *target) (timing, error) {
				r.progress.say(r.o.title(round), t.name, store.name)
				return r.measure(ctx, store, t, bySigned[t.signed], round)
			})
			if err != nil {
				return nil, fmt.Errorf("%s, %s: %w", t.name, r.o.title(round), err)
			}

			if round > 0 {
				results[i].Rounds = append(results[i].Rounds, timings)
			}
		}
	}
	return results, nil
}

// measure times one transfer. In the warm-up, it also reads back what a PUT has stored.
func (r *transferRunner) measure(ctx context.Context, store *target, t transfer, b body, round int) (timing, error) {
	key := fmt.Sprintf("%s-%d", t.key, round)
	if t.load == loadGet {
		return r.get(ctx, store, key, b)
	}

	took, err := timePut(ctx, store, key, b, t.signed)
	if err != nil || round > 0 {
		return took, err
	}

	_, err = r.get(ctx, store, key, b)
	return took, err
}

func timePut(ctx context.Context, store *target, key string, b body, signed bool) (timing, error) {
	ctx, cancel := context.WithTimeout(ctx, opTimeout)
	defer cancel()

	client := *store.client.(*s3Client)
	client.unsigned = !signed

	watch := startStopwatch(store)
	err := client.put(ctx, key, b)
	return watch.stop(), err
}

// get times a GET, and then verifies the object.
func (r *transferRunner) get(ctx context.Context, store *target, key string, want body) (timing, error) {
	ctx, cancel := context.WithTimeout(ctx, opTimeout)
	defer cancel()

	watch := startStopwatch(store)
	object, err := store.clientFor(loadGet).get(ctx, key)
	if err != nil {
		return timing{}, err
	}
	defer object.Close() // only read

	if _, err := io.ReadFull(object, r.received); err != nil {
		return timing{}, err
	}
	surplus, err := io.Copy(io.Discard, object)
	if err != nil {
		return timing{}, err
	}
	took := watch.stop()

	if surplus > 0 || !bytes.Equal(r.received, want.bytes) {
		return timing{}, errors.New("the download differs from the original")
	}
	return took, nil
}

// writeTransfers prints a row for each transfer and target.
func (r *report) writeTransfers(w io.Writer, targets []*target, link bitRate) {
	last := targets[len(targets)-1]
	printTo(w, "\n**One request with %s**, in turns; medians of the rounds\n\n", sizeText(r.Transfers[0].Size))

	var rows table
	rows.add("request", "store", "seconds", "of the link", "× "+last.name, "rounds",
		"store CPU s", "CPU × "+last.name)
	for _, result := range r.Transfers {
		for at, t := range targets {
			rows.add(result.row(at, t, link)...)
		}
	}
	rows.write(w)
}

// row returns the figures of t, which is target number at.
func (r *transferResult) row(at int, t *target, link bitRate) []string {
	typical := r.Rounds.medians(at)
	share := float64(8*r.Size) / typical.Seconds / float64(link)
	ratio, extremes := r.Rounds.speedRatio(at)

	return []string{
		r.Transfer, t.name, number(typical.Seconds), fmt.Sprintf("%.0f %%", 100*share), ratio, extremes,
		cpuText(typical.CPU, t.processes), r.Rounds.cpuRatio(at, t.processes),
	}
}
