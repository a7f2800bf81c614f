package plan

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"testing"

	"gostore/chapter12/rs"
	"gostore/tools/ci"
)

const maxServices, fewHistories = 12, 1000

func TestMain(m *testing.M) {
	flag.Bool("all", false, "simulate 100,000 histories")
	os.Exit(m.Run())
}

// TestSimulation checks the plan in random histories. Every step is possible, and none lowers the number of failures
// that the blob survives. When the faults stop, the plan comes to rest. Then the blob is as safe as brute force finds
// possible, and whatever is still wrong has a true reason.
func TestSimulation(t *testing.T) {
	histories := ci.Size(2000, 100_000)
	if flag.Lookup("all").Value.String() == "true" {
		histories = 100_000
	}
	simulateSeeds(t, fewHistories, histories) // TestSomeHistories has the first ones
}

func simulateSeeds(t *testing.T, from, to int) {
	for seed := from; seed < to; seed++ {
		w := randomWorld(seed)
		if err := w.simulate(); err != nil {
			t.Fatalf("seed %d: %v\n%v", seed, err, w)
		}
	}
}

// simulate has three phases: faults; no faults; and after a scan, with every data service either back or dead.
func (w *world) simulate() error {
	for range w.random.IntN(4) {
		if step, err := w.step(w.oneIn(2)); err != nil {
			w.history = []Step{step}
			return err
		}
		w.fault()
	}
	if _, err := w.settle(); err != nil {
		return err
	}
	for _, s := range slices.Clone(w.services) {
		if s.Down && w.oneIn(2) {
			w.kill(s)
		}
		s.Down = false
	}
	w.read(w.Files)
	w.Undecodable = false
	_, err := w.settle()
	return err
}

func randomWorld(seed int) *world {
	random := rand.New(rand.NewPCG(uint64(seed), 65))
	n, mess := 4+random.IntN(maxServices-3), 1+random.IntN(5)
	w := healthy(n)
	w.random, w.Files = random, nil
	if w.oneIn(4) {
		w.Layout = rs.NewLayout(random.Int64N(3 * rs.MinBlock))
	}
	if racks := random.IntN(5); racks > 0 {
		for _, s := range w.services {
			s.Domain = fmt.Sprint("rack", random.IntN(racks))
		}
	}
	for _, shard := range w.stored() {
		if !w.oneIn(mess) {
			w.write(w.file(shard, shard%n))
		} else if !w.oneIn(4) {
			w.write(w.file(shard, random.IntN(n)))
		}
		for w.oneIn(mess + 2) {
			w.write(w.file(shard, random.IntN(n)))
		}
	}
	random.Shuffle(n, func(i, j int) { w.services[i], w.services[j] = w.services[j], w.services[i] })
	for range random.IntN(2 + random.IntN(20)) {
		w.fault()
	}
	return w
}

func (w *world) fault() {
	w.Undecodable = false
	s := w.services[w.random.IntN(len(w.services))]
	switch kind := w.random.IntN(13); {
	case kind == 12: // the blob's directory becomes unreadable
		w.Files = slices.DeleteFunc(w.Files, func(f File) bool { return f.On == s })
		w.Unlisted = append(w.Unlisted, s)
	case kind == 11:
		s.Retiring = true
	case kind == 10: // the map changes
		if !slices.Contains(w.Homes[:], s) {
			w.Homes[w.random.IntN(rs.Shards)] = s
		}
	case kind == 0:
		s.Down = true
	case kind == 1:
		w.kill(s)
	case kind == 2:
		s.Free = w.MaxShardSize() - 1
	case kind == 3:
		s.Free, s.CanDelete = 0, false // read-only
	case kind == 4:
		s.CanDelete = false
	case kind == 5:
		w.Refused = append(w.Refused, s)
	case kind == 6:
		s.Down, s.Free, s.CanDelete = false, plenty, true
	case len(w.Files) > 0:
		f := &w.Files[w.random.IntN(len(w.Files))]
		w.damage[key(*f)] |= 1 + w.random.IntN(bothStripes)
		f.Corrupt = f.Corrupt || w.oneIn(3)
	}
}

// kill removes a data service for good, unless it is the last one.
func (w *world) kill(s *Service) {
	if len(w.services) == 1 {
		return
	}
	w.services = slices.DeleteFunc(w.services, func(t *Service) bool { return t == s })
	w.Files = slices.DeleteFunc(w.Files, func(f File) bool { return f.On == s })
	w.Unlisted = slices.DeleteFunc(w.Unlisted, func(t *Service) bool { return t == s })
	if shard := slices.Index(w.Homes[:], s); shard >= 0 {
		w.Homes[shard] = nil
		if next := w.services[w.random.IntN(len(w.services))]; !slices.Contains(w.Homes[:], next) {
			w.Homes[shard] = next
		}
	}
}

// checkStep checks that the executor can do a step.
func (w *world) checkStep(step Step) error {
	switch {
	case (step.Action == Nothing) != (len(step.Reasons) == 0):
		return errors.New("every step except Nothing needs a reason")
	case (step.Action == Nothing) != w.isInOrder():
		return errors.New("the action must be Nothing if, and only if, the blob is as it should be")
	case slices.ContainsFunc(step.Read, func(f File) bool { return f.On.Down || !slices.Contains(w.Files, f) }):
		return errors.New("a step reads a file that is not there")
	case step.Action == Rebuild && (!w.isReadable() || count(step.Read, isListed) != count(w.Files, isListed)):
		return errors.New("a rebuild needs a readable blob, and one file of every shard that has one")
	case step.Action == Rebuild && count(step.Read, seemsIntact) != count(w.Files, seemsIntact):
		return errors.New("a rebuild reads a corrupt file of a shard that has an intact one")
	case step.Action != Remove && count(step.Files, isListed) != len(step.Files):
		return errors.New("a step writes a shard twice, or to a data service that is down")
	}
	for i, f := range step.Files {
		if step.Action != Remove {
			if err := w.checkWrite(step, i); err != nil {
				return err
			}
		} else if f.On.Down || !f.On.CanDelete || !slices.Contains(w.Files, f) {
			return errors.New("a step removes a file that cannot be removed")
		} else if slices.Contains(step.Read, f) || !slices.ContainsFunc(step.Read, isShard(f.Shard)) {
			return errors.New("a step removes a file without verifying another one of the same shard")
		}
	}
	return nil
}

func (w *world) checkWrite(step Step, i int) error {
	f := step.Files[i]
	home := w.Homes[f.Shard]
	isReplacement := w.has(f.Shard, func(g File) bool { return g.On == f.On })
	isSettled := func(g File) bool { return w.isAlone(g) && g.On == home && !home.Retiring }
	switch {
	case !w.takes(f.On) || !slices.Contains(w.stored(), f.Shard) || slices.Contains(w.Files, f):
		return errors.New("a step writes a file that is refused, or is not needed")
	case step.Action == Copy && (step.Read[i].Shard != f.Shard || step.Read[i].Corrupt || isReplacement):
		return errors.New("a copy needs an intact file of the same shard, and cannot replace a file")
	case step.Action == Rebuild && w.has(f.Shard, seemsIntact) && !isReplacement:
		return errors.New("a shard is rebuilt, although it could be copied")
	case home != nil && home.Down && !w.has(f.Shard, seemsIntact):
		return errors.New("a shard is rebuilt, although its home is expected back")
	case w.has(f.Shard, isSettled) && !w.hasDomains() && w.isReadable():
		return errors.New("a shard moves, although it is alone at its home")
	}
	return nil
}

// isAlone reports whether f is intact, and the only file on its data service.
func (w *world) isAlone(f File) bool {
	return seemsIntact(f) && !slices.ContainsFunc(w.Files, func(g File) bool { return g.On == f.On && g != f })
}

func (w *world) numDown() int { return len(where(w.services, isDown)) }

func (w *world) isInOrder() bool {
	for _, f := range w.Files {
		if isListed(f) && (!w.isAlone(f) || f.On != w.Homes[f.Shard] || f.On.Retiring) {
			return false
		}
	}
	isComplete := count(w.Files, isListed) == w.StoredShards() && len(where(w.Files, isListed)) == w.StoredShards()
	return isComplete && !w.Undecodable && (!w.hasDomains() || w.knownSafety().Domain)
}

// checkRest checks a blob for which the plan has no more work.
func (w *world) checkRest(last Step) error {
	isCalm, hasSpace := w.numDown() == 0, slices.ContainsFunc(w.services, w.takes)
	isIdle := func(s *Service) bool {
		return w.takes(s) && !slices.ContainsFunc(w.Files, func(f File) bool { return f.On == s })
	}
	saysDown := slices.ContainsFunc(last.Reasons, func(r Reason) bool { return r.Why == IsDown })
	hasIdle, now := slices.ContainsFunc(w.services, isIdle), w.knownSafety()
	switch {
	case (last.Action == Lost) != (isCalm && !w.isReadable() && len(w.Unlisted) == 0):
		return errors.New("a blob is lost if, and only if, it is unreadable while no data service is down or may hide a shard")
	case !isCalm && !w.isReadable() && !saysDown:
		return errors.New("an unreadable blob does not say that a data service is down")
	case w.isReadable() && hasSpace && count(w.Files, seemsIntact)+w.numDown() < w.StoredShards():
		return errors.New("a shard stays missing or corrupt, although it could be rebuilt")
	case isCalm && w.isReadable() && w.canReach(w.rank(now)+1, seemsIntact):
		return fmt.Errorf("the blob could be safer than %v", now)
	case isCalm && w.isReadable() && hasIdle && !w.hasDomains() && w.isCrowded():
		return errors.New("shards share a data service, while another one has none")
	case now.Services == 2 && w.isCluttered():
		return errors.New("a surplus file stays, although it could be removed")
	}
	for i, r := range last.Reasons {
		if !w.isTrue(r) || slices.Index(last.Reasons, r) != i {
			return fmt.Errorf("the reason %q is not true, or is given twice", r)
		}
	}
	return w.checkHomes(last, hasIdle)
}

// isCrowded reports whether one data service has the only intact files of two shards.
func (w *world) isCrowded() bool {
	return slices.ContainsFunc(w.services, func(s *Service) bool {
		return count(w.Files, func(f File) bool { return f.On == s && w.isOnly(f) }) > 1
	})
}

func (w *world) isOnly(f File) bool {
	return seemsIntact(f) && !w.has(f.Shard, func(g File) bool { return seemsIntact(g) && g != f })
}

// isCluttered reports whether all files can be deleted, and the blob would be as safe without one of them.
func (w *world) isCluttered() bool {
	isSurplus := func(f File) bool {
		isOther := func(g File) bool { return seemsIntact(g) && g != f }
		if f.On == w.Homes[f.Shard] || slices.ContainsFunc(w.services, isDown) || !w.isPerfectWith(w.isOnlyOrHome) {
			return false // the plan may prefer f to the other file
		}
		return isListed(f) && w.has(f.Shard, isOther) && w.rank(w.survives(isOther)) == w.rank(w.knownSafety())
	}
	return !slices.ContainsFunc(w.Files, func(f File) bool { return !f.On.CanDelete }) &&
		slices.ContainsFunc(w.Files, isSurplus)
}

// isPerfectWith reports whether the files that count have every shard, and are as safe as a blob can be.
func (w *world) isPerfectWith(counts func(File) bool) bool {
	return count(w.Files, counts) == w.StoredShards() && w.rank(w.survives(counts)) == w.rank(Safety{2, true})
}

func (w *world) isTrue(r Reason) bool {
	i := slices.IndexFunc(w.services, func(s *Service) bool { return s.Address == r.Address })
	if i < 0 {
		switch r.Why {
		case TooFewServices:
			return !w.isPerfectWith(w.isAlone)
		case TooFewDomains:
			return w.hasDomains() && !w.isPerfectWith(w.isOnly)
		case NoHome:
			return slices.Contains(w.Homes[:], nil)
		}
		return r.Why == IsLost && !w.isReadable()
	}
	s := w.services[i]
	switch r.Why {
	case HomeFull:
		return !w.takes(s) && slices.Contains(w.Homes[:], s)
	case IsUnlisted:
		return slices.Contains(w.Unlisted, s)
	case HomeRetiring, StillNeeded:
		return s.Retiring
	case SaferAway:
		return slices.Contains(w.Homes[:], s)
	}
	return r.Why == IsDown && s.Down || r.Why == CannotDelete && !s.CanDelete
}

func (w *world) isOnlyOrHome(f File) bool {
	return !f.On.Retiring && (w.isOnly(f) || seemsIntact(f) && f.On == w.Homes[f.Shard])
}

// checkHomes checks that a blob at rest has left the retiring data services, and is at home, as far as possible.
func (w *world) checkHomes(last Step, hasIdle bool) error {
	isCalm, now := w.numDown() == 0, w.rank(w.knownSafety())
	stays := func(f File) bool { return seemsIntact(f) && !f.On.Retiring }
	for _, f := range where(w.Files, func(f File) bool { return isListed(f) && f.On.Retiring }) {
		isNeeded := slices.Contains(last.Reasons, Reason{StillNeeded, f.On.Address})
		switch {
		case !isNeeded && !slices.Contains(last.Reasons, Reason{CannotDelete, f.On.Address}):
			return errors.New("a file stays on a retiring data service without a reason")
		case w.isOnly(f) && hasIdle && (!w.hasDomains() || last.Action == Lost):
			return errors.New("a shard stays on a retiring data service, although another one could take it")
		case isNeeded && isCalm && w.isReadable() && slices.ContainsFunc(w.services, w.takes) && w.canReach(now, stays):
			return errors.New("a retiring data service is called needed, although the others could do as well")
		}
	}
	there := world{Blob: Blob{Layout: w.Layout}, services: w.services}
	for _, shard := range w.stored() {
		if home := w.Homes[shard]; home != nil && w.takes(home) {
			there.Files = append(there.Files, File{Shard: shard, On: home})
		}
	}
	isAway := slices.ContainsFunc(there.Files, func(f File) bool { return !slices.Contains(w.Files, f) })
	if isAway && w.isReadable() && there.isPerfectWith(seemsIntact) {
		return errors.New("a shard is away from home, although all homes take shards and are safe")
	}
	return nil
}

// rank orders safeties: data services first, then the domain.
func (w *world) rank(s Safety) int {
	if s.Domain && w.hasDomains() {
		return 2*s.Services + 1
	}
	return 2 * s.Services
}

// canReach searches all layouts with one file per shard for one of at least a rank. A shard may go to any data
// service that takes shards, or stay in a file that counts.
func (w *world) canReach(goal int, counts func(File) bool) bool {
	hasSpace := slices.ContainsFunc(w.services, w.takes)
	shards := slices.DeleteFunc(w.stored(), func(shard int) bool { return !hasSpace && !w.has(shard, counts) })
	spare := len(shards) - w.NeededShards() // at most 2, so the fullest location decides
	var onService [maxServices]int
	var inDomain [maxServices]int
	var place func(shards []int, first int) bool
	place = func(shards []int, first int) bool {
		best := Safety{spare / max(slices.Max(onService[:]), 1), slices.Max(inDomain[:]) <= spare}
		if reaches := w.rank(best) >= goal; !reaches || len(shards) == 0 {
			return reaches
		}
		for i, s := range w.services {
			next := first
			if w.takes(s) && i >= first { // it makes no difference which of them gets which shard
				next = i
			} else if w.takes(s) || !w.has(shards[0], func(f File) bool { return f.On == s && counts(f) }) {
				continue
			}
			onService[i]++
			inDomain[w.domain(s)]++
			if place(shards[1:], next) {
				return true
			}
			onService[i]--
			inDomain[w.domain(s)]--
		}
		return false
	}
	return spare >= 0 && place(shards, 0)
}
