package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
)

// operationTurnTime is how long a turn repeats its case at the default volume.
const operationTurnTime = 50 * time.Millisecond

// operationCase is a row in the table of operations.
type operationCase struct {
	name  string
	input string
	kind  caseKind

	// run times at least one call. What it does before and after that does not count.
	run func(*caller)
}

type caseKind int

const (
	compared caseKind = iota // all stores have the operation
	waiting                  // go-store waits for caches on purpose, so one call is enough
	ownOnly                  // other stores lack the operation
)

func allOperations() []operationCase {
	return slices.Concat(bucketCases(), settingCases(), contentCases(), objectCases(), deletionCases(),
		listingCases(), multipartCases(), nativeCases(), tusCases(), adminCases(), indexCases())
}

// parseOperations returns the cases whose names begin with one of a list of prefixes.
func parseOperations(list string) ([]operationCase, error) {
	if list == "all" {
		return allOperations(), nil
	}

	var selected []operationCase
	for prefix := range strings.SplitSeq(list, ",") {
		differs := func(c operationCase) bool { return !strings.HasPrefix(c.name, prefix) }
		found := slices.DeleteFunc(allOperations(), differs)
		if len(found) == 0 {
			return nil, fmt.Errorf("no operation begins with %q: try GetObject, List, native, tus or admin", prefix)
		}
		selected = append(selected, found...)
	}
	return selected, nil
}

// operationResult has the rounds of one case, without the warm-up. A timing is the median of the
// calls in a turn, or zero if the target lacks the operation.
type operationResult struct {
	Operation string
	Input     string
	Waits     bool
	Rounds    roundTimings
}

// measureOperations times one operation after the other on targets that take turns. The first
// failure ends the run, without any figures.
func (r *report) measureOperations(ctx context.Context, o options, dir string, w io.Writer) error {
	return withTargets(ctx, o, dir, o.targets, func(progress *progress, targets []*target) error {
		runner := operationRunner{o: o, progress: progress}
		for _, t := range targets {
			c := newCaller(ctx, t, inputsFor(o.volume))
			if err := runner.warmUpIndex(c); err != nil {
				return fmt.Errorf("warm-up of %s: %w", t.name, err)
			}
			runner.callers = append(runner.callers, c)
		}

		for _, c := range o.operations {
			rounds, err := runner.runRounds(ctx, c)
			if err != nil {
				return err
			}
			r.Operations = append(r.Operations, operationResult{c.name, c.input, c.kind == waiting, rounds})
		}

		r.describe(w, targets)
		r.writeOperations(w, inputsFor(o.volume))
		return nil
	})
}

// operationRunner runs cases on targets that all run at the same time.
type operationRunner struct {
	o        options
	callers  []*caller // one for each target
	progress *progress
}

// runRounds returns the measured rounds of a case.
func (r operationRunner) runRounds(ctx context.Context, c operationCase) (roundTimings, error) {
	var rounds roundTimings
	for round := range r.o.rounds + 1 {
		r.awaitCompiler(ctx)

		timings, err := r.takeTurns(ctx, c, round)
		if err != nil {
			return nil, err
		}
		if c.kind == waiting {
			return roundTimings{timings}, nil
		}
		rounds = append(rounds, timings)
	}
	return rounds[1:], nil // the first is the warm-up
}

// takeTurns runs one round. In each round, another target goes first.
func (r operationRunner) takeTurns(ctx context.Context, c operationCase, round int) ([]timing, error) {
	title := strings.TrimSpace(c.name + " " + c.input)
	duration := time.Duration(scaled(int64(operationTurnTime), r.o.volume))

	timings := make([]timing, len(r.callers))
	for i := range r.callers {
		at := (round + i) % len(r.callers)
		t := r.callers[at].target
		if c.kind == ownOnly && t.api == nil {
			continue
		}
		r.progress.say(title, r.o.title(round), t.name)

		profiling := startProfiles(ctx, t, r.o.profile, strings.ReplaceAll(title, " ", "-"), round)
		seconds, err := r.callers[at].repeat(c.run, duration)
		profileErr := profiling.finish() // also after an error, to end its goroutines
		if err := errors.Join(err, profileErr); err != nil {
			return nil, fmt.Errorf("%s on %s, %s: %w", title, t.name, r.o.title(round), err)
		}
		timings[at].Seconds = seconds
	}
	return timings, nil
}

// writeOperations prints a row for each case.
func (r *report) writeOperations(w io.Writer, in inputs) {
	header := []string{"operation"}
	for _, t := range r.Targets {
		header = append(header, t.Name+" ms")
	}
	printTo(w, "- %s\n", in)
	printTo(w, "- A row with (waits) was timed once. There go-store waits a second for the caches of all services.\n")

	last := len(r.Targets) - 1
	for _, t := range r.Targets[:last] {
		header = append(header, t.Name+" × "+r.Targets[last].Name, "rounds")
	}

	printTo(w, "\n**Operations**, one client, in turns; medians of the rounds\n\n")
	var operations table
	operations.add(header...)
	for _, result := range r.Operations {
		operations.add(result.row()...)
	}
	operations.write(w)
}

func (r operationResult) row() []string {
	title := r.Operation
	if r.Input != "" {
		title += ", " + r.Input
	}
	if r.Waits {
		title += " (waits)"
	}

	first := r.Rounds[0]
	last := len(first) - 1

	var times, ratios []string
	for at := range first {
		millis := "–"
		if first[at].Seconds > 0 {
			millis = number(r.Rounds.medians(at).Seconds * 1e3)
		}
		times = append(times, millis)
	}
	for at := range last {
		var ratio, extremes string
		if first[at].Seconds > 0 && first[last].Seconds > 0 {
			ratio, extremes = r.Rounds.speedRatio(at)
		}
		ratios = append(ratios, ratio, extremes)
	}
	return slices.Concat([]string{title}, times, ratios)
}
