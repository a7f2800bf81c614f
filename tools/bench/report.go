package main

import (
	"fmt"
	"io"
	"maps"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/shirou/gopsutil/v4/cpu"
)

const mib = 1 << 20

// report has all results. It is printed as Markdown.
type report struct {
	Command string
	Machine string
	Time    time.Time
	Targets []*measured
	Ratios  []ratio

	Programs map[string]string // versions of those that ran the jobs
	Jobs     []*jobResult

	Transfers  []*transferResult
	Backups    []*backup
	Operations []operationResult
}

// measured has the results of one target.
type measured struct {
	Name    string
	About   string
	Peaks   map[string]uint64 // resident, of each process
	Peak    uint64
	Results []*result
	Limits  []*limit // of the machine during the run
}

// limit is what the machine itself can do in one cell.
type limit struct {
	cell
	cost
	Bounds map[load]float64 // operations per second
}

func newReport(args []string) *report {
	return &report{
		Command: "go run ./tools/bench " + strings.Join(args, " "),
		Machine: describeMachine(),
		Time:    time.Now().UTC().Truncate(time.Second),
	}
}

func describeMachine() string {
	processors := fmt.Sprintf("%d processors", runtime.NumCPU())

	infos, _ := cpu.Info() // without them, the report has no name
	if len(infos) > 0 && infos[0].ModelName != "" {
		processors += " (" + infos[0].ModelName + ")"
	}
	return fmt.Sprintf("%s, %s/%s, %s", processors, runtime.GOOS, runtime.GOARCH, runtime.Version())
}

// writeHead prints the command and the machine that the figures are from.
func (r *report) writeHead(w io.Writer) {
	printTo(w, "```sh\n%s\n```\n\n%s, %s\n\n", r.Command, r.Machine, r.Time.Format("2006-01-02 15:04 MST"))
}

// describe adds targets that took turns to the report, and prints a line for each.
func (r *report) describe(w io.Writer, targets []*target) {
	for _, t := range targets {
		r.Targets = append(r.Targets, &measured{Name: t.name, About: t.about})
		printTo(w, "- **%s**: %s\n", t.name, t.about)
	}
}

func (m *measured) write(w io.Writer) {
	printTo(w, "**%s** (%s)\n\n", m.Name, m.About)
	var loads table
	loads.add("load", "ops/s", "MB/s", "p50 ms", "p90 ms", "p99 ms", "CPU s/GiB", "peak MiB", "errors", "of the bound")
	for _, r := range m.Results {
		loads.add(r.row(m.boundOf(r))...)
	}
	loads.write(w)
	if len(m.Peaks) == 0 {
		printTo(w, "Its processes are not visible from here, so their processor time and memory are unknown.\n\n")
		return
	}
	var memory table
	memory.add("process", "peak MiB")
	for _, name := range slices.Sorted(maps.Keys(m.Peaks)) {
		memory.add(name, number(float64(m.Peaks[name])/mib))
	}
	memory.add("all together", number(float64(m.Peak)/mib))
	memory.write(w)
}

func (m *measured) boundOf(r *result) float64 {
	for _, l := range m.Limits {
		if l.cell == r.cell {
			return l.Bounds[r.Load]
		}
	}
	return 0
}

func (r *result) row(bound float64) []string {
	total := r.total()
	return []string{
		r.title(),
		number(total.opsPerSecond()),
		number(float64(total.Bytes) / 1e6 / total.Seconds),
		number(r.Millis.P50), number(r.Millis.P90), number(r.Millis.P99),
		number(total.CPU / (float64(total.Bytes) / (1 << 30))),
		number(float64(total.Peak) / mib),
		fmt.Sprint(total.Errors),
		fmt.Sprintf("%.0f %%", 100*total.opsPerSecond()/bound),
	}
}

func (r *result) title() string { return fmt.Sprintf("%s %s", r.Load, r.cell) }

// writeLimits prints what the machine itself could do during the run.
func (m *measured) writeLimits(w io.Writer, loads []load) {
	printTo(w, "**The machine itself**\n\n")
	var parts, bounds table
	parts.add("", "SHA-256 MB/s", "encode MB/s", "HTTP MB/s", "HTTP ms", "write+fsync MB/s", "write+fsync ms")
	head := []string{"at most, ops/s"}
	for _, kind := range loads {
		head = append(head, string(kind))
	}
	bounds.add(head...)
	for _, l := range m.Limits {
		parts.add(l.row()...)
		row := []string{l.String()}
		for _, kind := range loads {
			row = append(row, number(l.Bounds[kind]))
		}
		bounds.add(row...)
	}
	parts.write(w)
	bounds.write(w)
}

func (l *limit) row() []string {
	rate := func(seconds float64) string { return number(float64(l.Size) / 1e6 / seconds) }
	return []string{
		l.String(), rate(l.SHA256.cpu()), rate(l.Encode.cpu()),
		rate(l.Exchange.wall()), number(l.Empty.wall() * 1e3),
		rate(l.Write.wall() / float64(l.Clients)), number(l.Write.wall() * 1e3),
	}
}
