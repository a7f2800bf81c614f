package plan

import (
	"math"
	"slices"

	"gostore/chapter12/rs"
)

// limit is the most shards that a target puts in one location.
type limit struct {
	perService int
	perDomain  int // in a failure domain: data services that may fail together
}

// target returns where the shards should be: the cheapest choice of one file per shard, within the
// strictest limit that can be met. It also returns that limit. It leaves out a shard that has no
// file to choose from.
func (p *planner) target() ([]File, limit) {
	limits := []limit{
		{perService: 1, perDomain: 2},                 // two data services may fail, or a domain
		{perService: 1, perDomain: rs.Shards},         // two data services may fail
		{perService: 2, perDomain: 2},                 // one may fail, or a domain
		{perService: 2, perDomain: rs.Shards},         // one may fail
		{perService: rs.Shards, perDomain: rs.Shards}, // none may fail
	}
	if p.isLost() {
		// No limit makes a lost blob safe, and a strict one could keep it on a retiring data
		// service.
		limits = limits[len(limits)-1:]
	}

	s := search{planner: p, choices: p.allOptions(), bestCost: math.MaxInt}
	for _, limit := range limits {
		s.limit = limit
		if !s.hasCapacity() {
			continue
		}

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
	retiringCost = 1_000_000 // a file on a data service that is giving up all its shards
	sharingCost  = 10_000    // two files on one data service
	awayCost     = 100       // a file away from its home, the data service where it belongs
	writeCost    = 1         // a file that has to be written
)

// cost returns what a file adds to the cost of a target, apart from sharingCost.
func (p *planner) cost(f File) int {
	cost := 0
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

// allOptions returns the files that a target can choose from: one list for each shard that has any.
func (p *planner) allOptions() [][]File {
	var all [][]File
	for shard := range rs.Shards {
		if p.IsPadding(shard) {
			continue
		}

		// Assume that a home that is down will bring its shard back.
		home := p.Homes[shard]
		if home != nil && home.Down && !p.hasIntact(shard) {
			all = append(all, []File{{Shard: shard, On: home}})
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

	atHome := File{Shard: shard, On: p.Homes[shard]}
	if atHome.On != nil && p.canWrite(atHome) {
		files = append(files, atHome)
	}

	for _, existing := range where(p.Files, isShard(shard)) {
		intact := File{Shard: shard, On: existing.On}
		if slices.Contains(files, intact) {
			continue
		}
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

// hasCapacity reports whether the limit leaves space for all shards. If it does not, the search can
// be skipped. Otherwise the search may still find no target.
func (s *search) hasCapacity() bool {
	candidates := slices.Concat(s.choices...)
	for _, spare := range s.spares {
		candidates = append(candidates, File{On: spare})
	}

	// Fill the data services up to the limit. Which shard a file belongs to does not matter here.
	needed := len(s.choices)
	var placed []File
	for range s.limit.perService {
		for _, file := range candidates {
			if len(placed) < needed && file.On != nil && s.fits(placed, file.On) {
				placed = append(placed, file)
			}
		}
	}
	return len(placed) == needed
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
	limitsDomains := s.hasDomains && s.limit.perDomain < rs.Shards
	if limitsDomains && countInDomain(files, service) >= s.limit.perDomain {
		return false
	}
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

// countInDomain returns how many of the files are in the failure domain of a data service.
func countInDomain(files []File, service *Service) int {
	if service == nil {
		return 0 // a spare that is not chosen yet
	}

	n := 0
	for _, file := range files {
		if file.On != nil && sameDomain(file.On, service) {
			n++
		}
	}
	return n
}

// maxSpares is how many data services the search tries for new files: enough for any target.
const maxSpares = 3 * rs.Shards // six in each of three failure domains

// planner has the facts about a blob that is not as it should be.
type planner struct {
	Blob
	canRebuild bool // there are enough shards to try decoding
	down       []*Service
	spares     []*Service // the first data services that accept a shard
	hasDomains bool       // the store has at least three failure domains
}

// newPlanner collects the facts about a blob. services lists the data services in the order that
// decides between equally good ones.
func newPlanner(b Blob, services []*Service) *planner {
	p := &planner{
		Blob:       b,
		canRebuild: !b.Undecodable && b.countShards(isUp) >= b.NeededShards(),
		hasDomains: HasDomains(services),
	}

	// The first of two equally good files wins, so sort them like their data services.
	p.Files = slices.Clone(b.Files)
	slices.SortFunc(p.Files, func(f, g File) int {
		return slices.Index(services, f.On) - slices.Index(services, g.On)
	})

	sparesPerDomain := map[string]int{}
	for _, service := range services {
		if service.Down {
			p.down = append(p.down, service)
			continue
		}
		if len(p.spares) == maxSpares || !p.accepts(service) {
			continue
		}
		if sparesPerDomain[service.Domain] == rs.Shards {
			continue // one large domain must not crowd out the others
		}

		p.spares = append(p.spares, service)
		sparesPerDomain[service.Domain]++
	}
	return p
}

// isLost reports whether the blob cannot be decoded, and no data service can bring a shard back.
func (p *planner) isLost() bool {
	return !p.canRebuild && len(p.down) == 0 && len(p.Unlisted) == 0
}

// accepts reports whether a data service can store a shard of the blob now.
func (p *planner) accepts(service *Service) bool {
	if service.Down || service.Retiring || slices.Contains(p.Unlisted, service) {
		return false
	}
	return service.Free >= p.MaxShardSize() && !slices.Contains(p.Refused, service)
}

// canWrite reports whether the file's data service accepts it, and we can produce its bytes.
func (p *planner) canWrite(f File) bool {
	return p.accepts(f.On) && (p.canRebuild || p.canCopy(f))
}
