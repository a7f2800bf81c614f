// Package plan decides what to do next with the shards of one blob. It does no I/O and remembers
// nothing: the caller does the step, notes what it has learned about the files, and asks again.
package plan

import (
	"slices"
)

// Next returns the next step for a blob. The first rule that applies wins, so a blob gains files
// before it loses any. Among equally good data services, Next chooses the first.
func Next(b Blob, services []*Service) Step {
	b = b.Without(func(f File) bool { return f.On.Down })
	if b.isSpread() {
		return Step{Action: Nothing}
	}

	// The target lists the files that the blob should have.
	p := newPlanner(b, services)
	target, limit := p.target()

	unwritten := where(target, func(f File) bool { return !slices.Contains(b.Files, f) })
	if len(unwritten) > 0 {
		return Step{
			Action:  Rebuild,
			Read:    b.sources(),
			Files:   unwritten,
			Reasons: []Reason{{Why: NeedsRebuild}},
		}
	}

	staying, surplus := p.splitSurplus(target)
	removable := where(surplus, func(f File) bool { return f.On.CanDelete })
	if len(removable) > 0 {
		return Step{
			Action:  Remove,
			Read:    where(staying, isIntact),
			Files:   removable,
			Reasons: []Reason{{Why: HasSurplus}},
		}
	}

	if p.isLost() {
		return Step{Action: Lost, Reasons: []Reason{{Why: IsLost}}}
	}

	reasons := unique(p.explainShortage(target, limit), p.explainLeftovers(surplus))
	return Step{Action: Wait, Reasons: reasons}
}

// isSpread reports whether the blob has one intact file per shard, each on its own data service,
// and no other file.
func (b Blob) isSpread() bool {
	if len(b.Files) != b.StoredShards() || b.Undecodable {
		return false
	}

	for i, file := range b.Files {
		if !isIntact(file) {
			return false
		}
		for _, other := range b.Files[:i] {
			if other.Shard == file.Shard || other.On == file.On {
				return false
			}
		}
	}
	return true
}

// sources returns one file per shard, the intact ones first. A corrupt file may still have intact
// stripes.
func (b Blob) sources() []File {
	candidates := where(b.Files, isIntact)
	candidates = append(candidates, b.Files...)

	var files []File
	for _, file := range candidates {
		if !slices.ContainsFunc(files, isShard(file.Shard)) {
			files = append(files, file)
		}
	}
	return files
}

// splitSurplus divides the blob's files into those that stay and those that can go. A file can go
// if it is not in the target, its shard has another intact file, and the blob is as safe without
// it.
func (p *planner) splitSurplus(target []File) (staying, surplus []File) {
	current := p.Blob // without the surplus files found so far
	for _, file := range p.Files {
		if slices.Contains(target, file) {
			continue
		}

		// An unreadable blob keeps its corrupt files: they may be undamaged, and count as corrupt
		// only because they were encoded differently from the other shards.
		failures := current.toleratedFailures()
		if file.Corrupt && failures == unreadable {
			continue
		}

		rest := current.Without(func(f File) bool { return f == file })
		if !rest.hasIntact(file.Shard) || rest.toleratedFailures() != failures {
			continue
		}

		surplus = append(surplus, file)
		current = rest
	}
	return current.Files, surplus
}

// explainShortage returns the reasons why even the target, the best choice of files, is less safe
// than it should be. It returns nil if the target is safe enough.
func (p *planner) explainShortage(target []File, targetLimit limit) []Reason {
	isSpread := len(target) == p.StoredShards() && targetLimit.perService == 1
	if p.canRebuild && isSpread {
		return nil
	}
	if len(p.down) == 0 {
		return []Reason{{Why: TooFewServices}}
	}

	var reasons []Reason
	for _, service := range p.down {
		reasons = append(reasons, Reason{Why: IsDown, Address: service.Address})
	}
	return reasons
}

// explainLeftovers returns a reason for each file that should be removed, but stays.
func (p *planner) explainLeftovers(surplus []File) []Reason {
	var reasons []Reason
	for _, file := range p.Files {
		if slices.Contains(surplus, file) {
			reasons = append(reasons, Reason{Why: CannotDelete, Address: file.On.Address})
		}
	}
	return reasons
}

// unique joins lists of reasons without repeating one, so that the report counts a blob once under
// each.
func unique(lists ...[]Reason) []Reason {
	var reasons []Reason
	for _, reason := range slices.Concat(lists...) {
		if !slices.Contains(reasons, reason) {
			reasons = append(reasons, reason)
		}
	}
	return reasons
}
