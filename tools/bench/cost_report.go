package main

import (
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
)

const (
	// maxRatio is how many times as much a page or a blob may cost at the next size.
	maxRatio = 3
	// resolution is the least CPU time that can be told from the background, in seconds.
	resolution = 0.1
)

// finding is the result of one measurement at one size.
type finding struct {
	name       string
	size       int
	pages      int     // of a listing
	blobs      int     // of a pass; if it has failed, as far as it may have got
	total      reading // with the background
	background reading // what the store would have spent anyway
	note       string
	err        error
}

// perUnit converts seconds to milliseconds for each page, or to microseconds for each blob.
func (f finding) perUnit(seconds float64) float64 {
	if f.pages > 0 {
		return 1e3 * seconds / float64(f.pages)
	}
	return 1e6 * seconds / float64(f.blobs)
}

func (f finding) net() reading { return f.total.minus(f.background) }

// noise returns how wrong the net CPU time may be, because the background varies.
func (f finding) noise() float64 { return max(resolution, f.background.cpu()/4) }

// unitCost is at least the noise, because a ratio of two numbers near zero could be anything.
func (f finding) unitCost() float64 { return f.perUnit(max(f.net().cpu(), f.noise())) }

// cells returns the row of a table, without the ratio and the remark.
func (f finding) cells() []string {
	name := f.name + ", µs/blob"
	wall := f.total.wall
	if f.pages > 0 {
		name = f.name + ", ms/page"
		wall /= float64(f.pages)
	}

	net := f.net()
	sum := number(f.unitCost())
	if f.err != nil {
		sum = "> " + sum
	} else if net.cpu() < f.noise() {
		sum = "< " + sum
	}

	server := number(f.perUnit(max(net.server, 0)))
	services := number(f.perUnit(max(net.services, 0)))
	background := number(f.perUnit(f.background.cpu()))
	return []string{name, strconv.Itoa(f.size), number(wall), background, server, services, sum}
}

// writeFindings prints all costs, each with its ratio to the size before. It returns an error for each
// that has failed, or has grown too much.
func writeFindings(w io.Writer, findings []finding) error {
	var names []string
	for _, f := range findings {
		if !slices.Contains(names, f.name) {
			names = append(names, f.name)
		}
	}
	sorted := slices.SortedStableFunc(slices.Values(findings), func(a, b finding) int {
		return slices.Index(names, a.name) - slices.Index(names, b.name)
	})

	var t table
	t.add("CPU time", "size", "wall s", "subtracted", "server", "services", "both", "ratio", "remark")

	var errs []error
	var before finding
	for _, f := range sorted {
		ratio := math.NaN()
		if before.name == f.name && before.err == nil {
			ratio = f.unitCost() / before.unitCost()
		}
		before = f

		ratioText := number(ratio)
		if f.err != nil && !math.IsNaN(ratio) {
			ratioText = "> " + ratioText
		}

		remark := f.note
		if f.err != nil {
			remark = "FAILED " + remark
			errs = append(errs, fmt.Errorf("%s at %d: %w", f.name, f.size, f.err))
		} else if ratio > maxRatio {
			remark = "GROWS " + remark
			errs = append(errs, fmt.Errorf("%s at %d costs %s times as much", f.name, f.size, ratioText))
		}
		t.add(append(f.cells(), ratioText, remark)...)
	}

	t.write(w)
	return errors.Join(errs...)
}
