// Package plan decides what to do next with the shards of one blob. It does no I/O and remembers nothing: the caller
// does the step, notes what it has learned about the files, and asks again.
package plan

import (
	"slices"

	"gostore/chapter12/rs"
)

// Next returns the step of the first rule that applies. Among equally good data services it chooses the first.
func Next(b Blob, services []*Service) Step {
	b = b.Without(func(f File) bool { return f.On.Down })
	if b.isSpread() && b.isAtHome() && (b.Safety().Domain || !HasDomains(services)) {
		return Step{Action: Nothing}
	}
	p := newPlanner(b, services)
	target, limit := p.target()
	unwritten := where(target, func(f File) bool { return !f.On.Down && !slices.Contains(b.Files, f) })
	if files := where(unwritten, func(f File) bool { return !b.canCopy(f) }); len(files) > 0 {
		return Step{Rebuild, b.sources(), files, []Reason{{Why: NeedsRebuild}}}
	}
	if len(unwritten) > 0 {
		return Step{Copy, b.originals(unwritten), unwritten, []Reason{{Why: NeedsCopy}}}
	}
	staying, surplus := p.surplus(target)
	if files := where(surplus, func(f File) bool { return f.On.CanDelete }); len(files) > 0 {
		return Step{Remove, where(staying, isIntact), files, []Reason{{Why: HasSurplus}}}
	}
	if p.isLost() {
		return Step{Action: Lost, Reasons: unique([]Reason{{Why: IsLost}}, p.stuck(surplus))}
	}
	return Step{Action: Wait, Reasons: unique(p.shortage(target, limit), p.stuck(surplus), p.awayFromHome(target))}
}

// isSpread reports whether the blob has one intact file per shard, each on its own data service, and no other file.
func (b Blob) isSpread() bool {
	for i, f := range b.Files {
		clashes := func(g File) bool { return g.Shard == f.Shard || g.On == f.On }
		if !isIntact(f) || slices.ContainsFunc(b.Files[:i], clashes) {
			return false
		}
	}
	return len(b.Files) == b.Stored() && !b.Undecodable
}

func (b Blob) isAtHome() bool {
	return !slices.ContainsFunc(b.Files, func(f File) bool { return f.On != b.Homes[f.Shard] || f.On.Retiring })
}

// canCopy reports whether f can be written without decoding the blob. A copy never replaces a file.
func (b Blob) canCopy(f File) bool {
	return b.hasIntact(f.Shard) && !slices.Contains(b.Files, File{f.Shard, f.On, true})
}

// originals returns an intact file to read for each of the copies.
func (b Blob) originals(copies []File) (files []File) {
	sources := b.sources()
	for _, f := range copies {
		files = append(files, where(sources, isShard(f.Shard))[0])
	}
	return files
}

// sources returns one file per shard, the intact ones first. A corrupt file may still have intact stripes.
func (b Blob) sources() (files []File) {
	for _, f := range append(where(b.Files, isIntact), b.Files...) {
		if !slices.ContainsFunc(files, isShard(f.Shard)) {
			files = append(files, f)
		}
	}
	return files
}

// surplus splits the files. One is surplus if it is not in the target, its shard has another intact file, and the
// blob is as safe without it. An unreadable blob keeps its corrupt files: they may only be of another encoding.
func (p *planner) surplus(target []File) (staying, surplus []File) {
	b := p.Blob
	for _, f := range p.Files {
		if f.Corrupt && b.mayFail() < 0 {
			continue
		}
		rest := b.Without(func(other File) bool { return other == f })
		keepsDomain := !p.hasDomains || rest.Safety().Domain || !b.Safety().Domain
		if !slices.Contains(target, f) && rest.hasIntact(f.Shard) && rest.mayFail() == b.mayFail() && keepsDomain {
			b, surplus = rest, append(surplus, f)
		}
	}
	return b.Files, surplus
}

// shortage explains a target that is less safe than it should be.
func (p *planner) shortage(target []File, l limit) (reasons []Reason) {
	if p.canRebuild && len(target) == p.Stored() && l.perService == 1 {
		if l.perDomain > rs.ParityShards {
			return []Reason{{Why: TooFewDomains}}
		}
		return nil
	}
	if len(p.down) == 0 {
		return []Reason{{Why: TooFewServices}}
	}
	for _, s := range p.down {
		reasons = append(reasons, Reason{IsDown, s.Address})
	}
	return reasons
}

// stuck explains the files that should be removed, but stay.
func (p *planner) stuck(surplus []File) (reasons []Reason) {
	for _, f := range p.Files {
		if slices.Contains(surplus, f) {
			reasons = append(reasons, Reason{CannotDelete, f.On.Address})
		} else if f.On.Retiring {
			reasons = append(reasons, Reason{StillNeeded, f.On.Address})
		}
	}
	return reasons
}

// awayFromHome explains each shard that has no intact file at its home, or will not keep it.
func (p *planner) awayFromHome(target []File) (reasons []Reason) {
	for shard, home := range p.Homes {
		switch f := (File{Shard: shard, On: home}); {
		case p.IsPadding(shard):
		case home == nil:
			reasons = append(reasons, Reason{Why: NoHome})
		case home.Down:
			reasons = append(reasons, Reason{IsDown, home.Address})
		case slices.Contains(target, f):
		case home.Retiring:
			reasons = append(reasons, Reason{HomeRetiring, home.Address})
		case !p.accepts(home) && !slices.Contains(p.Files, f):
			reasons = append(reasons, Reason{HomeFull, home.Address})
		case p.canRebuild:
			reasons = append(reasons, Reason{SaferAway, home.Address})
		}
	}
	return reasons
}

// unique joins lists of reasons without repeating one, so that the report counts a blob once under each.
func unique(lists ...[]Reason) (reasons []Reason) {
	for _, r := range slices.Concat(lists...) {
		if !slices.Contains(reasons, r) {
			reasons = append(reasons, r)
		}
	}
	return reasons
}
