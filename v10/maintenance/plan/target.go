package plan

import (
	"math"
	"slices"

	"gostore/chapter10/rs"
)

// limit is the most shards that a target puts in one location.
type limit struct {
	perService int
}

// target returns where the shards should be: the cheapest choice of one file per shard, within the
// strictest limit that can be met. It also returns that limit. It leaves out a shard that has no
// file to choose from.
func (p *planner) target() ([]File, limit) {
	limits := []limit{
		{perService: 1},         // two data services may fail
		{perService: 2},         // one may fail
		{perService: rs.Shards}, // none may fail
	}

	s := search{planner: p, choices: p.allOptions(), bestCost: math.MaxInt}
	for _, limit := range limits {
		s.limit = limit

		chosen := make([]File, 0, rs.Shards)
		s.try(chosen, 0) // no files yet, so no cost
		if s.bestCost < math.MaxInt {
			break // this limit can be met
		}
	}
	return s.best, s.limit
}

// What a target should avoid. Each cost outweighs the following ones for all shards together.
const (
	sharingCost = 10_000 // two files on one data service
	writeCost   = 1      // a file that has to be written
)

// cost returns what a file adds to the cost of a target, apart from sharingCost.
func (p *planner) cost(f File) int {
	cost := 0
	if !slices.Contains(p.Files, f) {
		cost += writeCost
	}
	return cost
}

// allOptions returns the files that a target can choose from: one list for each shard that has any.
func (p *planner) allOptions() [][]File {
	var all [][]File
	awaited := 0
	for shard := range rs.Shards {
		if p.IsPadding(shard) {
			continue
		}

		// Assume that each data service that is down will bring back one missing shard.
		isMissing := !slices.ContainsFunc(p.Files, isShard(shard))
		if isMissing && awaited < len(p.down) {
			awaited++
			continue
		}

		if options := p.options(shard); len(options) > 0 {
			all = append(all, options)
		}
	}
	return all
}

// options returns the intact files that a shard has or can get. In the last one, On may be nil: it
// stands for any of the spares, the data services that can take a new file.
func (p *planner) options(shard int) []File {
	var files []File
	for _, existing := range where(p.Files, isShard(shard)) {
		intact := File{Shard: shard, On: existing.On}
		if !existing.Corrupt || p.canWrite(intact) {
			files = append(files, intact)
		}
	}

	for _, spare := range p.spares {
		if p.canWrite(File{Shard: shard, On: spare}) {
			files = append(files, File{Shard: shard, On: nil})
			break
		}
	}
	return files
}

// search tries all combinations of the options. Choosing shard by shard is not enough: the first
// file of one shard may be on the only data service that has another shard.
type search struct {
	*planner
	limit   limit
	choices [][]File // the options, shard by shard

	best     []File // the cheapest target so far
	bestCost int    // math.MaxInt until a target is found
}

// try completes a partial target in every way that may still beat s.best. chosen has a file for
// each of the first shards, and cost is what these files cost.
func (s *search) try(chosen []File, cost int) {
	if cost >= s.bestCost {
		return
	}
	if len(chosen) == len(s.choices) {
		s.assignSpares(chosen, cost)
		return
	}

	nextOptions := s.choices[len(chosen)]
	for _, file := range nextOptions {
		if s.fits(chosen, file.On) {
			extraCost := s.cost(file) + countOn(chosen, file.On)*sharingCost
			s.try(append(chosen, file), cost+extraCost)
		}
	}
}

// assignSpares finishes a target: it puts each file that has no data service yet on a spare one. If
// the result is the cheapest so far, it becomes s.best.
func (s *search) assignSpares(chosen []File, cost int) {
	files := make([]File, 0, rs.Shards)
	files = append(files, chosen...)

	for i, file := range files {
		if file.On != nil {
			continue
		}

		spare := s.leastLoadedSpare(files, file.Shard)
		if spare == nil {
			return
		}

		cost += countOn(files, spare) * sharingCost
		if cost >= s.bestCost {
			return
		}
		files[i].On = spare
	}

	s.best = slices.Clone(files)
	s.bestCost = cost
}

// leastLoadedSpare returns the spare data service that has the fewest of the files and can take the
// shard, or nil if none can.
func (s *search) leastLoadedSpare(files []File, shard int) *Service {
	var best *Service
	fewest := rs.Shards
	for _, spare := range s.spares {
		if !s.fits(files, spare) || !s.canWrite(File{Shard: shard, On: spare}) {
			continue
		}

		n := countOn(files, spare)
		if n == 0 {
			return spare
		}
		if n < fewest {
			best = spare
			fewest = n
		}
	}
	return best
}

// fits reports whether the limit allows one more file on a data service, in addition to files.
func (s *search) fits(files []File, service *Service) bool {
	return countOn(files, service) < s.limit.perService
}

// countOn returns how many of the files are on a data service.
func countOn(files []File, service *Service) int {
	if service == nil {
		return 0 // a spare that is not chosen yet
	}

	n := 0
	for _, file := range files {
		if file.On == service {
			n++
		}
	}
	return n
}

// maxSpares is how many data services the search tries for new files: enough for any target.
const maxSpares = rs.Shards

// planner has the facts about a blob that is not as it should be.
type planner struct {
	Blob
	canRebuild bool // there are enough shards to try decoding
	down       []*Service
	spares     []*Service // the first data services that accept a shard
}

// newPlanner collects the facts about a blob. services lists the data services in the order that
// decides between equally good ones.
func newPlanner(b Blob, services []*Service) *planner {
	p := &planner{
		Blob:       b,
		canRebuild: !b.Undecodable && b.countShards(isUp) >= b.NeededShards(),
	}

	// The first of two equally good files wins, so sort them like their data services.
	p.Files = slices.Clone(b.Files)
	slices.SortFunc(p.Files, func(f, g File) int {
		return slices.Index(services, f.On) - slices.Index(services, g.On)
	})

	for _, service := range services {
		if service.Down {
			p.down = append(p.down, service)
			continue
		}
		if len(p.spares) == maxSpares || !p.accepts(service) {
			continue
		}

		p.spares = append(p.spares, service)
	}
	return p
}

// isLost reports whether the blob cannot be decoded, and no data service can bring a shard back.
func (p *planner) isLost() bool {
	return !p.canRebuild && len(p.down) == 0
}

// accepts reports whether a data service can store a shard of the blob now.
func (p *planner) accepts(service *Service) bool {
	if service.Down {
		return false
	}
	return service.Free >= p.MaxShardSize() && !slices.Contains(p.Refused, service)
}

// canWrite reports whether the file's data service accepts it, and we can produce its bytes.
func (p *planner) canWrite(f File) bool {
	return p.accepts(f.On) && p.canRebuild
}
