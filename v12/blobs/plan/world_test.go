package plan

import (
	"fmt"
	"math/bits"
	"math/rand/v2"
	"slices"

	"gostore/chapter12/rs"
)

// world is a blob as it really is. It plays the executor, and judges the plan without using any of its helpers.
type world struct {
	Blob     // with the files on data services that are down
	services []*Service
	damage   map[File]int // the corrupt stripes of a file as bits, known or not; the key has Corrupt false
	random   *rand.Rand
	history  []Step // of the latest settle
}

const (
	plenty      = 1 << 30 // bytes
	bothStripes = 0b11
)

// healthy returns a world with shard i on data service i, whose address is i.
// That is also its home, and each data service is a failure domain of its own.
func healthy(services int) *world {
	w := &world{Blob: Blob{Layout: rs.NewLayout(1 << 20)}, damage: map[File]int{}}
	for i := range services {
		w.services = append(w.services, &Service{Address: fmt.Sprint(i), Free: plenty, CanDelete: true})
	}
	for shard := range min(services, rs.Shards) {
		w.write(w.file(shard, shard))
		w.Homes[shard] = w.services[shard]
	}
	return w
}

func (w *world) file(shard, service int) File { return File{Shard: shard, On: w.services[service]} }
func key(f File) File                         { return File{Shard: f.Shard, On: f.On} }

func (w *world) remove(f File) {
	w.Files = slices.DeleteFunc(w.Files, func(g File) bool { return key(g) == key(f) })
	delete(w.damage, key(f))
}

func (w *world) write(f File) {
	w.remove(f)
	w.Files = append(w.Files, f)
}

// read notes which of the files are corrupt, and reports whether that is news.
func (w *world) read(files []File) (isNews bool) {
	for i, f := range w.Files {
		if !f.Corrupt && w.damage[f] != 0 && slices.Contains(files, f) {
			w.Files[i].Corrupt, isNews = true, true
		}
	}
	return isNews
}

func (w *world) decodes(files []File) bool {
	hasStripe := func(bit int) func(File) bool {
		return func(f File) bool { return w.damage[key(f)]&bit == 0 }
	}
	return count(files, hasStripe(1)) >= w.NeededShards() && count(files, hasStripe(2)) >= w.NeededShards()
}

// settle does the steps until the plan comes to rest, and returns the last one.
func (w *world) settle() (Step, error) {
	w.history = nil
	for limit := 5 + 3*len(w.damage); len(w.history) < limit; { // each corrupt file may restart the rules
		step, err := w.step(false)
		w.history = append(w.history, step)
		if err != nil {
			return step, err
		}
		if len(step.Files) == 0 {
			return step, w.checkRest(step)
		}
	}
	return Step{}, fmt.Errorf("the plan does not come to rest")
}

// step does the next step, or a random part of it, and checks that the blob is no worse off.
func (w *world) step(failsHalfway bool) (Step, error) {
	listed := w.Blob
	listed.Files = slices.DeleteFunc(slices.Clone(w.Files), func(f File) bool { return f.On.Down })
	unchanged := slices.Clone(listed.Files)
	step := Next(listed, w.services)
	if !slices.Equal(listed.Files, unchanged) {
		return step, fmt.Errorf("the plan modifies its argument")
	}
	if got, want := w.Safety(), w.knownSafety(); got != want {
		return step, fmt.Errorf("the reported safety is %v, but the real one is %v", got, want)
	}
	if err := w.checkStep(step); err != nil || len(step.Files) == 0 {
		return step, err
	}
	before, shards := w.survives(w.isSound), count(w.Files, w.isSound)
	w.do(step, failsHalfway)
	after := w.survives(w.isSound)
	if after.Services < before.Services || w.hasDomains() && before.Domain && !after.Domain {
		return step, fmt.Errorf("a step lowers the safety from %v to %v", before, after)
	}
	if count(w.Files, w.isSound) < shards {
		return step, fmt.Errorf("a step destroys the last intact file of a shard")
	}
	return step, nil
}

func (w *world) do(step Step, failsHalfway bool) {
	foundCorrupt, decodes := w.read(step.Read), w.decodes(step.Read)
	if step.Action == Rebuild && !decodes && !foundCorrupt {
		w.Undecodable = true
	}
	for i, f := range step.Files {
		switch {
		case failsHalfway && w.oneIn(2):
		case step.Action == Remove && !foundCorrupt:
			w.remove(f)
		case step.Action == Rebuild && decodes, step.Action == Copy && w.damage[step.Read[i]] == 0:
			w.write(f)
			if failsHalfway && w.oneIn(4) {
				w.damage[f] = bothStripes
			}
		}
	}
}

func (w *world) oneIn(n int) bool    { return w.random.IntN(n) == 0 }
func (w *world) isSound(f File) bool { return seemsIntact(f) && w.damage[f] == 0 }
func seemsIntact(f File) bool        { return !f.On.Down && !f.Corrupt }
func isListed(f File) bool           { return !f.On.Down }
func isDown(s *Service) bool         { return s.Down }

func (w *world) takes(s *Service) bool {
	refuses := slices.Contains(w.Refused, s) || slices.Contains(w.Unlisted, s)
	return !s.Down && !s.Retiring && s.Free == plenty && !refuses
}

// has reports whether a shard has a file that counts.
func (w *world) has(shard int, counts func(File) bool) bool {
	return slices.ContainsFunc(w.Files, func(f File) bool { return f.Shard == shard && counts(f) })
}

func (w *world) isReadable() bool {
	return !w.Undecodable && count(w.Files, isListed) >= w.NeededShards()
}

// stored returns the numbers of the shards that the blob should have.
func (w *world) stored() []int {
	return slices.DeleteFunc([]int{0, 1, 2, 3, 4, 5}, w.IsPadding)
}

// count returns the number of different shards among the files that count.
func count(files []File, counts func(File) bool) int {
	var shards uint
	for _, f := range files {
		if counts(f) {
			shards |= 1 << f.Shard
		}
	}
	return bits.OnesCount(shards)
}

func (w *world) knownSafety() Safety {
	if w.Undecodable {
		return Safety{Services: -1}
	}
	return w.survives(seemsIntact)
}

// survives tries every combination of up to two failures.
func (w *world) survives(counts func(File) bool) Safety {
	var byService [maxServices]uint
	var byDomain [maxServices]uint
	for _, f := range w.Files {
		if counts(f) {
			byService[slices.Index(w.services, f.On)] |= 1 << f.Shard
			byDomain[w.domain(f.On)] |= 1 << f.Shard
		}
	}
	n := -1
	for n < 2 && outlives(byService[:], n+1, 0, w.NeededShards()) {
		n++
	}
	return Safety{n, outlives(byDomain[:], 1, 0, w.NeededShards())}
}

// outlives reports whether enough shards are left, whichever of the holders fail.
func outlives(holders []uint, failures int, left uint, needed int) bool {
	if enough := bits.OnesCount(left) >= needed; enough || len(holders) == 0 {
		return enough
	}
	return outlives(holders[1:], failures, left|holders[0], needed) &&
		(failures == 0 || holders[0] == 0 || outlives(holders[1:], failures-1, left, needed))
}

// domain numbers a failure domain by its first data service.
func (w *world) domain(s *Service) int {
	isSame := func(t *Service) bool { return t == s || t.Domain != "" && t.Domain == s.Domain }
	return slices.IndexFunc(w.services, isSame)
}

func (w *world) hasDomains() bool {
	var domains uint
	for _, s := range w.services {
		domains |= 1 << w.domain(s)
	}
	return bits.OnesCount(domains) >= 3
}

func (w *world) String() string {
	name := func(files []File) (text string) {
		for _, f := range files {
			text += fmt.Sprintf(" %d@%s%s", f.Shard, f.On.Address, map[bool]string{true: "(corrupt)"}[f.Corrupt])
		}
		return text
	}
	text := fmt.Sprintf("files, as SHARD@SERVICE:%s\nundecodable: %v\n", name(w.Files), w.Undecodable)
	for _, s := range w.services {
		text += fmt.Sprintf("%+v takes shards: %v, home of: %d\n", *s, w.takes(s), slices.Index(w.Homes[:], s))
	}
	for _, step := range w.history {
		text += fmt.Sprintf("%s%s %v\n", step.Action, name(step.Files), step.Reasons)
	}
	return text
}
