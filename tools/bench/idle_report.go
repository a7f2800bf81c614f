package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	gopsprocess "github.com/shirou/gopsutil/v4/process"
)

// These rows of the table are not programs of the store.
const (
	healthChecksRow = "processes of health checks"
	compilerRow     = "Java's compiler, not counted" // see compilerSeconds
)

// idleCost is what a store has used.
type idleCost struct {
	cpuSeconds map[string]float64 // by row of the table
	written    float64            // bytes; see diskWritten
}

// program returns the name of a process without its number.
func (p process) program() string { return strings.TrimRight(p.name, "-0123456789") }

// readCost returns the totals so far, of the processes and of the disk that has dir. A process that
// has exited is an error, because it would make the store look cheap.
func readCost(processes []process, dir string) (idleCost, error) {
	cpuSeconds := map[string]float64{}
	for _, p := range processes {
		running := gopsprocess.Process{Pid: int32(p.pid())}
		times, err := running.Times()
		if err != nil {
			return idleCost{}, fmt.Errorf("read the CPU time of %s: %w", p.name, err)
		}

		compiling := compilerSeconds(p.pid())
		cpuSeconds[p.program()] += times.User + times.System - compiling
		cpuSeconds[compilerRow] += compiling
	}
	return idleCost{cpuSeconds: cpuSeconds, written: diskWritten(dir)}, nil
}

// extrapolate scales the difference of two readings to a day.
func extrapolate(before, after idleCost, elapsed time.Duration) idleCost {
	factor := (24 * time.Hour).Seconds() / elapsed.Seconds()

	day := idleCost{cpuSeconds: map[string]float64{}, written: (after.written - before.written) * factor}
	for row, seconds := range after.cpuSeconds {
		day.cpuSeconds[row] = (seconds - before.cpuSeconds[row]) * factor
	}
	return day
}

// writeIdleDays prints a day without health checks, and beside it the day with them if there is one.
func writeIdleDays(w io.Writer, processes []process, days []idleCost) {
	var rows []string
	for _, p := range processes {
		rows = append(rows, p.program())
	}
	slices.Sort(rows)
	rows = slices.Compact(rows)

	header := []string{"in a day", "CPU minutes"}
	if len(days) > 1 {
		header = append(header, "with health checks")
		rows = append(rows, healthChecksRow)
	}

	var t table
	t.add(header...)
	for _, row := range rows {
		t.add(idleCells(row, days, row)...)
	}
	t.add(idleCells("all", days, rows...)...)
	if days[0].cpuSeconds[compilerRow] > 0 {
		t.add(idleCells(compilerRow, days, compilerRow)...)
	}

	written := []string{"GB written to the disk, by anybody"}
	for _, day := range days {
		written = append(written, number(day.written/1e9))
	}
	t.add(written...)
	t.write(w)
}

// idleCells returns a line of the table, with the CPU minutes of some rows for each day.
func idleCells(title string, days []idleCost, rows ...string) []string {
	cells := []string{title}
	for _, day := range days {
		var seconds float64
		for _, row := range rows {
			seconds += day.cpuSeconds[row]
		}
		cells = append(cells, number(seconds/60))
	}
	return cells
}
