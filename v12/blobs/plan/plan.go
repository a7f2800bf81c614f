// Package plan decides what to do next with the shards of one blob. It does no I/O and remembers
// nothing: the caller does the step, notes what it has learned about the files, and asks again.
package plan

import (
	"slices"

	"gostore/chapter12/rs"
)

// Next returns the next step for a blob. The first rule that applies wins, so a blob gains files
// before it loses any. Among equally good data services, Next chooses the first.
func Next(b Blob, services []*Service) Step {
	b = b.Without(func(f File) bool { return f.On.Down })
	if b.isSpread() && b.isAtHome() && b.usesEnoughDomains(services) {
		return Step{Action: Nothing}
	}

	// The target lists the files that the blob should have.
	p := newPlanner(b, services)
	target, limit := p.target()

	unwritten := where(target, func(f File) bool { return !f.On.Down && !slices.Contains(b.Files, f) })
	toRebuild := where(unwritten, func(f File) bool { return !b.canCopy(f) })
	if len(toRebuild) > 0 {
		return Step{
			Action:  Rebuild,
			Read:    b.sources(),
			Files:   toRebuild,
			Reasons: []Reason{{Why: NeedsRebuild}},
		}
	}
	if len(unwritten) > 0 {
		return Step{
			Action:  Copy,
			Read:    b.originals(unwritten),
			Files:   unwritten,
			Reasons: []Reason{{Why: NeedsCopy}},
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
		reasons := unique([]Reason{{Why: IsLost}}, p.explainLeftovers(surplus))
		return Step{Action: Lost, Reasons: reasons}
	}

	reasons := unique(p.explainShortage(target, limit), p.explainLeftovers(surplus), p.explainAwayFromHome(target))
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

// isAtHome reports whether every file is at its home, the data service where its shard belongs, and
// no home is retiring (giving up all its shards).
func (b Blob) isAtHome() bool {
	for _, file := range b.Files {
		if file.On != b.Homes[file.Shard] || file.On.Retiring {
			return false
		}
	}
	return true
}

// usesEnoughDomains reports whether the blob survives the loss of any one failure domain (data
// services that may fail together), or the store has too few domains for that.
func (b Blob) usesEnoughDomains(services []*Service) bool {
	return b.Safety().Domain || !HasDomains(services)
}

// canCopy reports whether f can be written without decoding the blob. A copy never replaces a file.
func (b Blob) canCopy(f File) bool {
	corrupt := File{Shard: f.Shard, On: f.On, Corrupt: true}
	return b.hasIntact(f.Shard) && !slices.Contains(b.Files, corrupt)
}

// originals returns an intact file to read for each of the copies.
func (b Blob) originals(copies []File) []File {
	sources := b.sources()

	var files []File
	for _, file := range copies {
		i := slices.IndexFunc(sources, isShard(file.Shard))
		files = append(files, sources[i])
	}
	return files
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
		if p.hasDomains && current.Safety().Domain && !rest.Safety().Domain {
			continue // the blob needs the file to survive the loss of a failure domain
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
		if targetLimit.perDomain > rs.ParityShards {
			return []Reason{{Why: TooFewDomains}}
		}
		return nil
	}
	if len(p.down) == 0 && len(p.Unlisted) == 0 {
		return []Reason{{Why: TooFewServices}}
	}

	var reasons []Reason
	for _, service := range p.down {
		reasons = append(reasons, Reason{Why: IsDown, Address: service.Address})
	}
	for _, service := range p.Unlisted {
		reasons = append(reasons, Reason{Why: IsUnlisted, Address: service.Address})
	}
	return reasons
}

// explainLeftovers returns a reason for each file that should be removed, but stays.
func (p *planner) explainLeftovers(surplus []File) []Reason {
	var reasons []Reason
	for _, file := range p.Files {
		if slices.Contains(surplus, file) {
			reasons = append(reasons, Reason{Why: CannotDelete, Address: file.On.Address})
		} else if file.On.Retiring {
			reasons = append(reasons, Reason{Why: StillNeeded, Address: file.On.Address})
		}
	}
	return reasons
}

// explainAwayFromHome returns a reason for each shard that has no intact file at its home, or will
// not keep it.
func (p *planner) explainAwayFromHome(target []File) []Reason {
	var reasons []Reason
	for shard, home := range p.Homes {
		if p.IsPadding(shard) {
			continue
		}

		atHome := File{Shard: shard, On: home}
		switch {
		case home == nil:
			reasons = append(reasons, Reason{Why: NoHome})
		case home.Down:
			reasons = append(reasons, Reason{Why: IsDown, Address: home.Address})
		case slices.Contains(target, atHome):
			// The shard is at home, and stays there.
		case slices.Contains(p.Unlisted, home):
			reasons = append(reasons, Reason{Why: IsUnlisted, Address: home.Address})
		case home.Retiring:
			reasons = append(reasons, Reason{Why: HomeRetiring, Address: home.Address})
		case !p.accepts(home) && !slices.Contains(p.Files, atHome):
			reasons = append(reasons, Reason{Why: HomeFull, Address: home.Address})
		case p.canRebuild:
			reasons = append(reasons, Reason{Why: SaferAway, Address: home.Address})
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
