package main

import (
	"fmt"
	"io"
	"maps"
	"slices"
)

// timing is the result of one turn, in seconds.
type timing struct {
	Seconds    float64 `json:"seconds"`
	CPU        float64 `json:"cpuSeconds"`        // of all visible processes of the store
	ServersCPU float64 `json:"serversCpuSeconds"` // the share of RabbitMQ and Elasticsearch in CPU
	ClientCPU  float64 `json:"clientCpuSeconds"`
}

// jobResult has the rounds of one job, without the warm-up.
type jobResult struct {
	Job    string     `json:"job"`
	Files  int64      `json:"files"`
	Size   int64      `json:"size"`   // of each file, in bytes
	Rounds [][]timing `json:"rounds"` // each has a timing for each target

	direction direction
}

// writeJobs prints a row for each job and target.
func (r *report) writeJobs(w io.Writer, targets []*target) {
	for _, t := range targets {
		printTo(w, "- **%s**: %s\n", t.name, t.about)
	}
	for _, name := range slices.Sorted(maps.Keys(r.Programs)) {
		printTo(w, "- %s: %s\n", name, r.Programs[name])
	}

	last := targets[len(targets)-1]
	printTo(w, "\n**Jobs**, in turns; medians of the rounds\n\n")
	var jobs table
	jobs.add("job", "files", "store", "seconds", "MB/s", "× "+last.name, "rounds",
		"store CPU s", "of it ES+MQ", "client CPU s")
	for _, result := range r.Jobs {
		for at, t := range targets {
			jobs.add(result.row(at, t)...)
		}
	}
	jobs.write(w)
}

// row returns the figures of t, which is target number at.
func (r *jobResult) row(at int, t *target) []string {
	typical := r.medians(at)
	files := fmt.Sprintf("%d × %s", r.Files, sizeText(r.Size))

	throughput := "–"
	if r.direction != resync && r.direction != purge {
		throughput = number(float64(r.Files*r.Size) / 1e6 / typical.Seconds)
	}

	ratio, extremes := r.ratio(at)
	return []string{
		r.Job, files, t.name, number(typical.Seconds), throughput, ratio, extremes,
		cpuText(typical.CPU, t.processes), cpuText(typical.ServersCPU, t.servers), number(typical.ClientCPU),
	}
}

func (r *jobResult) medians(at int) timing {
	var seconds, store, servers, client []float64
	for _, round := range r.Rounds {
		seconds = append(seconds, round[at].Seconds)
		store = append(store, round[at].CPU)
		servers = append(servers, round[at].ServersCPU)
		client = append(client, round[at].ClientCPU)
	}
	return timing{Seconds: median(seconds), CPU: median(store), ServersCPU: median(servers), ClientCPU: median(client)}
}

// ratio divides a target's speed by that of the last target, round by round.
func (r *jobResult) ratio(at int) (typical, extremes string) {
	last := len(r.Rounds[0]) - 1
	if at == last {
		return "", ""
	}

	var ratios []float64
	for _, round := range r.Rounds {
		ratios = append(ratios, round[last].Seconds/round[at].Seconds)
	}
	return number(median(ratios)), number(slices.Min(ratios)) + "–" + number(slices.Max(ratios))
}

// cpuText returns a dash if no process is visible: zero would look like a measurement.
func cpuText(seconds float64, visible []process) string {
	if len(visible) == 0 {
		return "–"
	}
	return number(seconds)
}
