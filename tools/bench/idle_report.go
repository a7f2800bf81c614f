package main

import (
	"fmt"
	"io"
	"math"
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

// idleCost is what all processes of one program have used.
type idleCost struct {
	cpuSeconds float64
	written    float64 // bytes, without the file system's own journal; NaN if the system does not tell
}

func (c idleCost) plus(other idleCost) idleCost {
	return idleCost{cpuSeconds: c.cpuSeconds + other.cpuSeconds, written: c.written + other.written}
}

// idleDay has the costs of a day, by row of the table.
type idleDay map[string]idleCost

// program returns the name of a process without its number.
func (p process) program() string { return strings.TrimRight(p.name, "-0123456789") }

// readCosts returns the totals so far, by program. A process that has exited is an error, because
// it would make the store look cheap.
func readCosts(processes []process) (map[string]idleCost, error) {
	costs := map[string]idleCost{}
	for _, p := range processes {
		running := gopsprocess.Process{Pid: int32(p.pid())}
		times, err := running.Times()
		if err != nil {
			return nil, fmt.Errorf("read the CPU time of %s: %w", p.name, err)
		}

		compiling := compilerSeconds(p.pid())
		cost := idleCost{cpuSeconds: times.User + times.System - compiling, written: math.NaN()}
		if counters, err := running.IOCounters(); err == nil {
			cost.written = float64(counters.DiskWriteBytes)
		}

		costs[p.program()] = costs[p.program()].plus(cost)
		costs[compilerRow] = costs[compilerRow].plus(idleCost{cpuSeconds: compiling})
	}
	return costs, nil
}

// extrapolate scales the difference of two readings to a day.
func extrapolate(before, after map[string]idleCost, elapsed time.Duration) idleDay {
	factor := (24 * time.Hour).Seconds() / elapsed.Seconds()

	day := idleDay{}
	for row, cost := range after {
		day[row] = idleCost{
			cpuSeconds: (cost.cpuSeconds - before[row].cpuSeconds) * factor,
			written:    (cost.written - before[row].written) * factor,
		}
	}
	return day
}

// writeIdleDays prints a day without health checks, and beside it the day with them if there is one.
func writeIdleDays(w io.Writer, processes []process, days []idleDay) {
	var rows []string
	for _, p := range processes {
		rows = append(rows, p.program())
	}
	slices.Sort(rows)
	rows = slices.Compact(rows)

	header := []string{"in a day", "CPU minutes", "GB written"}
	if len(days) > 1 {
		header = append(header, "with health checks: CPU minutes", "GB written")
		rows = append(rows, healthChecksRow)
	}

	var t table
	t.add(header...)
	for _, row := range rows {
		t.add(idleCells(row, days, row)...)
	}
	t.add(idleCells("all", days, rows...)...)
	if days[0][compilerRow].cpuSeconds > 0 {
		t.add(idleCells(compilerRow, days, compilerRow)...)
	}
	t.write(w)
}

// idleCells returns a line of the table, with the sum of some rows for each day.
func idleCells(title string, days []idleDay, rows ...string) []string {
	cells := []string{title}
	for _, day := range days {
		var sum idleCost
		for _, row := range rows {
			sum = sum.plus(day[row])
		}
		cells = append(cells, number(sum.cpuSeconds/60), number(sum.written/1e9))
	}
	return cells
}
