package plan

import (
	"math"
	"slices"

	"gostore/chapter12/rs"
)

// limit is the most shards that a target puts in one location.
type limit struct{ perService, perDomain int }

// target returns where the shards should be: the cheapest choice of one file per shard, within the strictest limit
// that can be met. It leaves out a shard that has no options.
func (p *planner) target() ([]File, limit) {
	limits := []limit{{1, 2}, {1, rs.Shards}, {2, 2}, {2, rs.Shards}, {rs.Shards, rs.Shards}}
	if p.isLost() {
		limits = limits[len(limits)-1:] // no limit makes it safe, so none may keep it on a retiring data service
	}
	s := search{planner: p, choices: p.allOptions(), lowest: math.MaxInt}
	for _, s.limit = range limits {
		if !s.hasCapacity() {
			continue
		}
		if s.try(make([]File, 0, rs.Shards), 0); s.lowest < math.MaxInt {
			break
		}
	}
	return s.best, s.limit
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

// allOptions returns the options of each shard that has any.
func (p *planner) allOptions() (all [][]File) {
	for shard := range rs.Shards {
		if p.IsPadding(shard) {
			continue
		}
		if home := p.Homes[shard]; home != nil && home.Down && !p.hasIntact(shard) {
			all = append(all, []File{{Shard: shard, On: home}}) // assume that its home will bring it back
		} else if options := p.options(shard); len(options) > 0 {
			all = append(all, options)
		}
	}
	return all
}

// options returns the intact files that a shard has or can get. The last one may be on nil, which means any spare.
func (p *planner) options(shard int) (files []File) {
	if atHome := (File{Shard: shard, On: p.Homes[shard]}); atHome.On != nil && p.canWrite(atHome) {
		files = append(files, atHome)
	}
	for _, old := range where(p.Files, isShard(shard)) {
		if f := (File{Shard: shard, On: old.On}); (!old.Corrupt || p.canWrite(f)) && !slices.Contains(files, f) {
			files = append(files, f)
		}
	}
	if slices.ContainsFunc(p.spares, func(s *Service) bool { return p.canWrite(File{Shard: shard, On: s}) }) {
		files = append(files, File{Shard: shard})
	}
	return files
}

// search tries all combinations of the options. Choosing shard by shard is not enough: the first file of one shard
// may be on the only data service that has another shard.
type search struct {
	*planner
	limit
	choices [][]File // the options, shard by shard
	best    []File
	lowest  int // the cost of best
}

// hasCapacity reports whether the limit leaves space for all shards. If it does not, the search can be skipped.
func (s *search) hasCapacity() bool {
	var files []File
	locations := slices.Concat(s.choices...)
	for _, spare := range s.spares {
		locations = append(locations, File{On: spare})
	}
	for _, f := range slices.Repeat(locations, s.perService) {
		if _, fits := s.load(files, f.On); fits && f.On != nil && len(files) < len(s.choices) {
			files = append(files, f)
		}
	}
	return len(files) == len(s.choices)
}

// try extends chosen, which has a file for each of the first shards, in every way that may still beat the best.
func (s *search) try(chosen []File, cost int) {
	if cost >= s.lowest {
		return
	}
	if len(chosen) == len(s.choices) {
		s.assignSpares(chosen, cost)
		return
	}
	for _, f := range s.choices[len(chosen)] {
		if others, fits := s.load(chosen, f.On); fits {
			s.try(append(chosen, f), cost+s.cost(f)+others*sharingCost)
		}
	}
}

// assignSpares puts each file without a data service on the spare with the fewest shards, and notes a new best.
func (s *search) assignSpares(chosen []File, cost int) {
	files := append(make([]File, 0, rs.Shards), chosen...)
	for i, f := range files {
		if f.On != nil {
			continue
		}
		fewest := rs.Shards
		for _, spare := range s.spares {
			others, fits := s.load(files, spare)
			if fits && others < fewest && s.canWrite(File{Shard: f.Shard, On: spare}) {
				f.On, fewest = spare, others
			}
			if fewest == 0 {
				break
			}
		}
		if files[i], cost = f, cost+fewest*sharingCost; f.On == nil || cost >= s.lowest {
			return
		}
	}
	s.best, s.lowest = slices.Clone(files), cost
}

// load returns how many of the files are on a data service, and whether the limit allows another one.
func (s *search) load(files []File, on *Service) (n int, fits bool) {
	inDomain := 0
	for _, f := range files {
		if on != nil && f.On == on {
			n++
		}
		if on != nil && f.On != nil && s.hasDomains && s.perDomain < rs.Shards && sameDomain(f.On, on) {
			inDomain++
		}
	}
	return n, n < s.perService && inDomain < s.perDomain
}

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

func (p *planner) canWrite(f File) bool { return p.accepts(f.On) && (p.canRebuild || p.canCopy(f)) }
