package main

import "io"

// rangeResult has the rounds for ranges of one length in one object, without the warm-up.
type rangeResult struct {
	Size   int64        `json:"size"`         // of the object, in bytes
	Length int64        `json:"length"`       // of a range, in bytes
	WarmUp int          `json:"warmUpRanges"` // of all targets together
	Rounds roundTimings `json:"rounds"`       // per range

	object rangedObject
}

func (r *rangeResult) name() string { return sizeText(r.Length) + "-of-" + sizeText(r.Size) }

// writeRanges prints a row for each object, length and target.
func (r *report) writeRanges(w io.Writer, targets []*target, realPieces int) {
	warmUp := 0
	for _, result := range r.Ranges {
		warmUp += result.WarmUp
	}
	printTo(w, "- The large object has %d real pieces of %d. The other entries of its list are invented, "+
		"and no range falls into them.\n", realPieces, largePieces)
	printTo(w, "- The warm-up read %d ranges in all. Java's compiler is not counted.\n", warmUp)

	last := targets[len(targets)-1]
	printTo(w, "\n**Random ranges**, one client, in turns; medians of the rounds\n\n")
	var ranges table
	ranges.add("object", "range", "store", "ms", "speed × "+last.name, "rounds", "store CPU ms", "CPU × "+last.name)
	for _, result := range r.Ranges {
		for at, t := range targets {
			ranges.add(result.row(at, t)...)
		}
	}
	ranges.write(w)
}

// row returns the figures of t, which is target number at.
func (r *rangeResult) row(at int, t *target) []string {
	typical := r.Rounds.medians(at)
	ratio, extremes := r.Rounds.speedRatio(at)

	return []string{
		sizeText(r.Size), sizeText(r.Length), t.name, number(typical.Seconds * 1e3), ratio, extremes,
		cpuText(typical.CPU*1e3, t.processes), r.Rounds.cpuRatio(at, t.processes),
	}
}
