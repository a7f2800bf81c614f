package plan

import (
	"math"
	"slices"

	"gostore/chapter9/rs"
)

// planner has the facts about a blob that is not as it should be.
type planner struct {
	Blob
	canRebuild bool
	down       []*Service
	spares     []*Service // the first data services that accept a shard: enough for any target
}

func newPlanner(b Blob, services []*Service) *planner {
	p := &planner{Blob: b, canRebuild: !b.Undecodable && b.shards(isUp) >= b.Needed()}
	p.Files = slices.SortedFunc(slices.Values(b.Files), func(f, g File) int {
		return slices.Index(services, f.On) - slices.Index(services, g.On)
	})
	for _, s := range services {
		if s.Down {
			p.down = append(p.down, s)
		} else if len(p.spares) < rs.Shards && p.accepts(s) {
			p.spares = append(p.spares, s)
		}
	}
	return p
}

func (p *planner) isLost() bool { return !p.canRebuild && len(p.down) == 0 }

func (p *planner) accepts(s *Service) bool {
	return !s.Down && s.Free >= p.MaxShardSize() && !slices.Contains(p.Refused, s)
}

// limit is the most shards that a target puts in one location.
type limit struct{ perService int }

// target returns where the shards should be: the cheapest choice of one file per shard, within the strictest limit
// that can be met. It leaves out a shard that has no options.
func (p *planner) target() ([]File, limit) {
	limits := []limit{{1}, {2}, {rs.Shards}} // then two data services may fail, or one, or none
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
	awaited := 0
	for shard := range rs.Shards {
		if p.IsPadding(shard) {
			continue
		}
		if awaited < len(p.down) && !slices.ContainsFunc(p.Files, isShard(shard)) {
			awaited++ // assume that each data service that is down will bring back one missing shard
			continue
		}
		var options []File
		for _, f := range where(p.Files, isShard(shard)) {
			file := File{Shard: shard, On: f.On} // the same file, or one that replaces it if it is corrupt
			if !f.Corrupt || p.canWrite(file) {
				options = append(options, file)
			}
		}
		if len(p.spares) > 0 && p.canRebuild {
			options = append(options, File{Shard: shard})
		}
		if len(options) > 0 {
			all = append(all, options)
		}
	}
	return all
}

func (p *planner) canWrite(f File) bool { return p.accepts(f.On) && p.canRebuild }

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
			if others, fits := s.load(files, spare); fits && others < fewest {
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
	for _, f := range files {
		if on != nil && f.On == on {
			n++
		}
	}
	return n, n < s.perService
}

// What a target should avoid. Each cost outweighs the following ones for all shards together.
const (
	sharingCost = 10_000 // two files on one data service
	writeCost   = 1      // a file that has to be written
)

func (p *planner) cost(f File) (cost int) {
	if !slices.Contains(p.Files, f) {
		cost += writeCost
	}
	return cost
}
