package main

import (
	"fmt"
	"slices"
	"time"
)

// timing is the result of one turn, in seconds. No CPU time includes Java's compiler.
type timing struct {
	Seconds    float64
	CPU        float64 // of all visible processes of the store
	ServersCPU float64 // the share of RabbitMQ and Elasticsearch in CPU
	ClientCPU  float64 // only for jobs
}

// stopwatch measures the time of a turn, and the CPU time that the target uses during it.
type stopwatch struct {
	target        *target
	storeBefore   float64
	serversBefore float64
	began         time.Time
}

func startStopwatch(t *target) stopwatch {
	return stopwatch{
		target:        t,
		storeBefore:   cpuWithoutCompiler(t.processes),
		serversBefore: cpuWithoutCompiler(t.servers),
		began:         time.Now(),
	}
}

func (s stopwatch) stop() timing {
	return timing{
		Seconds:    time.Since(s.began).Seconds(),
		CPU:        cpuWithoutCompiler(s.target.processes) - s.storeBefore,
		ServersCPU: cpuWithoutCompiler(s.target.servers) - s.serversBefore,
	}
}

// inTurns returns the timing of each target in one round. In each round, another target goes first.
func inTurns(targets []*target, round int, measure func(*target) (timing, error)) ([]timing, error) {
	timings := make([]timing, len(targets))
	for i := range targets {
		at := (round + i) % len(targets)

		took, err := measure(targets[at])
		if err != nil {
			return nil, fmt.Errorf("%s: %w", targets[at].name, err)
		}
		timings[at] = took
	}
	return timings, nil
}

// roundTimings has the measured rounds. Each round has a timing for each target.
type roundTimings [][]timing

func (r roundTimings) medians(at int) timing {
	var seconds, store, servers, client []float64
	for _, round := range r {
		seconds = append(seconds, round[at].Seconds)
		store = append(store, round[at].CPU)
		servers = append(servers, round[at].ServersCPU)
		client = append(client, round[at].ClientCPU)
	}
	return timing{Seconds: median(seconds), CPU: median(store), ServersCPU: median(servers), ClientCPU: median(client)}
}

// speedRatio divides a target's speed by that of the last target, round by round.
func (r roundTimings) speedRatio(at int) (typical, extremes string) {
	last := len(r[0]) - 1
	if at == last {
		return "", ""
	}

	var ratios []float64
	for _, round := range r {
		ratios = append(ratios, round[last].Seconds/round[at].Seconds)
	}
	return number(median(ratios)), number(slices.Min(ratios)) + "–" + number(slices.Max(ratios))
}

// cpuRatio divides a target's CPU time by that of the last target, round by round, and returns the
// median. It returns a dash if the target is not visible, or if there is nothing to divide by.
func (r roundTimings) cpuRatio(at int, visible []process) string {
	last := len(r[0]) - 1
	if at == last {
		return ""
	}

	var ratios []float64
	for _, round := range r {
		if round[last].CPU <= 0 {
			return "–"
		}
		ratios = append(ratios, round[at].CPU/round[last].CPU)
	}
	return cpuText(median(ratios), visible)
}

// cpuText returns a dash if no process is visible: zero would look like a measurement.
func cpuText(figure float64, visible []process) string {
	if len(visible) == 0 {
		return "–"
	}
	return number(figure)
}
