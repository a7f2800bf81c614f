package plan

import (
	"math"
	"slices"

	"gostore/chapter11/rs"
)

// planner has the facts about a blob that is not as it should be.
type planner struct {
	Blob
	canRebuild bool
	down       []*Service
	spares     []*Service // the first data services that accept a shard: enough for any target
	hasDomains bool
}

func newPlanner(b Blob, services []*Service) *planner {
	p := &planner{Blob: b, canRebuild: !b.Undecodable && b.shards(isUp) >= b.Needed()}
	p.hasDomains = HasDomains(services)
	perDomain := map[string]int{}
	p.Files = slices.SortedFunc(slices.Values(b.Files), func(f, g File) int {
		return slices.Index(services, f.On) - slices.Index(services, g.On)
	})
	for _, s := range services {
		if s.Down {
			p.down = append(p.down, s)
		} else if len(p.spares) < 3*rs.Shards && p.accepts(s) && perDomain[s.Domain] < rs.Shards {
			perDomain[s.Domain]++ // one large domain must not crowd out the others
			p.spares = append(p.spares, s)
		}
	}
	return p
}

func (p *planner) isLost() bool { return !p.canRebuild && len(p.down) == 0 }

func (p *planner) accepts(s *Service) bool {
	return !s.Down && !s.Retiring && s.Free >= p.MaxShardSize() && !slices.Contains(p.Refused, s)
}

// limit is the most shards that a target puts in one location.
type limit struct{ perService, perDomain int }

// target returns where the shards should be: the cheapest choice of one file per shard, within the strictest limit
// that can be met. It leaves out a shard that has no options.
func (p *planner) target() ([]File, limit) {
	limits := []limit{{1, 2}, {1, rs.Shards}, {2, 2}, {2, rs.Shards}, {rs.Shards, rs.Shards}}
	if p.isLost() {
		limits = limits[len(limits)-1:] // no limit makes it safe, so none may keep it on a retiring data service
	}
	s := search{planner: p, options: p.options(), lowest: math.MaxInt}
	for _, s.limit = range limits {
		if s.try(make([]File, 0, rs.Shards), 0); s.lowest < math.MaxInt {
			break
		}
	}
	return s.best, s.limit
}

// options lists, shard by shard, the files that a target may choose from. A file on nil stands for any spare.
func (p *planner) options() (all [][]File) {
	for shard := range rs.Shards {
		if p.IsPadding(shard) {
			continue
		}
		atHome := File{Shard: shard, On: p.Homes[shard]}
		if atHome.On != nil && atHome.On.Down && !p.hasIntact(shard) {
			all = append(all, []File{atHome}) // assume that the home will bring it back
			continue
		}
		var options []File
		if atHome.On != nil && p.canWrite(atHome) {
			options = append(options, atHome)
		}
		for _, f := range where(p.Files, isShard(shard)) {
			file := File{Shard: shard, On: f.On} // the same file, or one that replaces it if it is corrupt
			if (!f.Corrupt || p.canWrite(file)) && !slices.Contains(options, file) {
				options = append(options, file)
			}
		}
		if len(p.spares) > 0 && (p.canRebuild || p.hasIntact(shard)) {
			options = append(options, File{Shard: shard})
		}
		if len(options) > 0 {
			all = append(all, options)
		}
	}
	return all
}

func (p *planner) canWrite(f File) bool { return p.accepts(f.On) && (p.canRebuild || p.canCopy(f)) }

// search tries all combinations of the options. Choosing shard by shard is not enough: the first file of one shard
// may be on the only data service that has another shard.
type search struct {
	*planner
	limit
	options [][]File
	best    []File
	lowest  int // the cost of best
}

// try extends chosen, which has a file for each of the first shards, in every way that may still beat the best.
func (s *search) try(chosen []File, cost int) {
	if cost >= s.lowest {
		return
	}
	if len(chosen) == len(s.options) {
		s.assignSpares(slices.Clone(chosen), cost)
		return
	}
	for _, f := range s.options[len(chosen)] {
		if others, fits := s.load(chosen, f.On); fits {
			s.try(append(chosen, f), cost+s.cost(f)+others*sharingCost)
		}
	}
}

// assignSpares puts each file without a data service on the spare with the fewest shards, and notes a new best.
func (s *search) assignSpares(files []File, cost int) {
	for i, f := range files {
		if f.On != nil {
			continue
		}
		fewest := rs.Shards
		for _, spare := range s.spares {
			others, fits := s.load(files, spare)
			if fits && others < fewest && (s.canRebuild || s.canCopy(File{Shard: f.Shard, On: spare})) {
				f.On, fewest = spare, others
			}
		}
		if f.On == nil {
			return
		}
		files[i], cost = f, cost+fewest*sharingCost
	}
	if cost < s.lowest {
		s.best, s.lowest = files, cost
	}
}

// load returns how many of the files are on a data service, and whether the limit allows another one.
func (s *search) load(files []File, on *Service) (n int, fits bool) {
	inDomain := 0
	for _, f := range files {
		if on != nil && f.On == on {
			n++
		}
		if on != nil && f.On != nil && s.hasDomains && sameDomain(f.On, on) {
			inDomain++
		}
	}
	return n, n < s.perService && inDomain < s.perDomain
}

// What a target should avoid. Each cost outweighs the following ones for all shards together.
const (
	retiringCost = 1_000_000 // a file on a retiring data service
	sharingCost  = 10_000    // two files on one data service
	awayCost     = 100       // a file away from its home
	writeCost    = 1         // a file that has to be written
)

func (p *planner) cost(f File) (cost int) {
	if f.On != nil && f.On.Retiring {
		cost += retiringCost
	}
	if home := p.Homes[f.Shard]; home != nil && f.On != home {
		cost += awayCost
	}
	if !slices.Contains(p.Files, f) {
		cost += writeCost
	}
	return cost
}
