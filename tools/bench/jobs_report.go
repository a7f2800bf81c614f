package main

import (
	"fmt"
	"io"
	"maps"
	"slices"
)

// jobResult has the rounds of one job, without the warm-up.
type jobResult struct {
	Job    string
	Files  int64
	Size   int64 // of each file, in bytes
	Rounds roundTimings

	direction direction
}

// writeJobs prints a row for each job and target.
func (r *report) writeJobs(w io.Writer, targets []*target) {
	for _, name := range slices.Sorted(maps.Keys(r.Programs)) {
		printTo(w, "- %s: %s\n", name, r.Programs[name])
	}

	last := targets[len(targets)-1]
	printTo(w, "\n**Jobs**, in turns; medians of the rounds; CPU time without Java's compiler\n\n")
	var jobs table
	jobs.add("job", "files", "store", "seconds", "MB/s", "× "+last.name, "rounds",
		"store CPU s", "CPU × "+last.name, "of it ES+MQ", "client CPU s")
	for _, result := range r.Jobs {
		for at, t := range targets {
			jobs.add(result.row(at, t)...)
		}
	}
	jobs.write(w)
}

// row returns the figures of t, which is target number at.
func (r *jobResult) row(at int, t *target) []string {
	typical := r.Rounds.medians(at)
	files := fmt.Sprintf("%d × %s", r.Files, sizeText(r.Size))

	throughput := "–"
	if r.direction != resync && r.direction != purge {
		throughput = number(float64(r.Files*r.Size) / 1e6 / typical.Seconds)
	}

	ratio, extremes := r.Rounds.speedRatio(at)
	return []string{
		r.Job, files, t.name, number(typical.Seconds), throughput, ratio, extremes,
		cpuText(typical.CPU, t.processes), r.Rounds.cpuRatio(at, t.processes),
		cpuText(typical.ServersCPU, t.servers), number(typical.ClientCPU),
	}
}
