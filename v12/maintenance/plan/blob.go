package plan

import (
	"math/bits"
	"slices"

	"gostore/chapter12/rs"
)

// Service is a data service that is up or expected back.
type Service struct {
	Address   string
	Down      bool
	Free      int64  // bytes; 0 if it is full or read-only
	CanDelete bool   // false if it is read-only or has just started, or if removals are stopped
	Retiring  bool   // it gets no shards, and should lose those that it has
	Domain    string // its failure domain; "" is a domain of its own
}

// File is a shard on a data service. It counts as intact until a read shows that it is corrupt.
type File struct {
	Shard   int
	On      *Service
	Corrupt bool
}

// Blob is what is known about a blob. Files on a data service that is down are ignored.
type Blob struct {
	rs.Layout
	Files       []File
	Refused     []*Service          // these have just refused a shard of the blob, and count as full
	Undecodable bool                // decoding has failed, and has found no corrupt file that was not known before
	Homes       [rs.Shards]*Service // nil for a shard without a home
}

// Step is what to do next. It has at least one reason, unless the action is Nothing.
type Step struct {
	Action      Action
	Read, Files []File
	Reasons     []Reason
}

// Action is the kind of a step.
type Action string

// The actions.
const (
	Nothing Action = "nothing" // the blob is as it should be
	Rebuild Action = "rebuild" // decode Read, and write Files
	Copy    Action = "copy"    // copy Read[i] to Files[i]
	Remove  Action = "remove"  // verify Read, and remove Files only if all of Read are intact
	Wait    Action = "wait"    // no step helps now
	Lost    Action = "lost"    // the blob is unreadable, although no data service is down
)

// Reason says what is wrong with a blob. Address is "" unless one data service is the cause.
type Reason struct{ Why, Address string }

// The values of Why. Operators read them in the report.
const (
	NeedsRebuild   = "a shard has to be rebuilt"
	HasSurplus     = "a surplus file has to be removed"
	IsLost         = "too few shards are intact"
	IsDown         = "a data service is down"
	TooFewServices = "too few data services have space"
	CannotDelete   = "a data service cannot delete a surplus file now"

	NeedsCopy     = "a shard has to move"
	NoHome        = "a shard has no home: six shards need six homes"
	HomeFull      = "a home is full or read-only"
	HomeRetiring  = "a home is retiring"
	SaferAway     = "a shard is safer away from its home"
	StillNeeded   = "a retiring data service is still needed"
	TooFewDomains = "too few data services in other failure domains have space"
)

// Safety is what may still fail, in the worst case, without making a blob unreadable.
type Safety struct {
	Services int  // how many data services, up to 2; -1 if the blob is unreadable now
	Domain   bool // or else any one failure domain
}

// Safety counts only the intact files on data services that are up.
func (b Blob) Safety() Safety {
	safety, needed := Safety{Services: b.mayFail()}, b.Needed()
	for _, f := range b.Files {
		if b.shards(func(g File) bool { return isIntact(g) && !sameDomain(f.On, g.On) }) < needed {
			return safety
		}
	}
	safety.Domain = safety.Services > 0
	return safety
}

// HasDomains reports whether there are three failure domains or more. With fewer, six shards cannot survive one.
func HasDomains(services []*Service) bool {
	var second *Service
	for _, s := range services {
		if sameDomain(s, services[0]) {
			continue
		}
		if second != nil && !sameDomain(s, second) {
			return true
		}
		second = s
	}
	return false
}

func sameDomain(a, b *Service) bool { return a == b || a.Domain != "" && a.Domain == b.Domain }

// mayFail tries the failure of every data service that has a file, and of every pair.
func (b Blob) mayFail() int {
	if b.isSpread() {
		return rs.ParityShards
	}
	needed := b.Needed()
	survives := func(x, y *Service) bool {
		return b.shards(func(f File) bool { return isIntact(f) && f.On != x && f.On != y }) >= needed
	}
	if b.Undecodable || !survives(nil, nil) {
		return -1
	}
	failures := rs.ParityShards
	for i, f := range b.Files {
		if !survives(f.On, nil) {
			return 0
		}
		if slices.ContainsFunc(b.Files[:i], func(g File) bool { return !survives(f.On, g.On) }) {
			failures = 1
		}
	}
	return failures
}

// Without returns the blob without the files that drop selects.
func (b Blob) Without(drop func(File) bool) Blob {
	if slices.ContainsFunc(b.Files, drop) {
		b.Files = slices.DeleteFunc(slices.Clone(b.Files), drop)
	}
	return b
}

// Needs reports whether the blob is less safe, or has fewer intact shards, without the files that drop selects. An
// unreadable blob also needs a corrupt file that is all that remains of a shard.
func (b Blob) Needs(drop func(File) bool) bool {
	rest := b.Without(drop)
	before, after := b.Safety(), rest.Safety()
	return after != before || rest.shards(isIntact) < b.shards(isIntact) ||
		before.Services < 0 && rest.shards(isUp) < b.shards(isUp)
}

// shards returns the number of different shards among the files that count.
func (b Blob) shards(counts func(File) bool) int {
	var set uint
	for _, f := range b.Files {
		if counts(f) {
			set |= 1 << f.Shard
		}
	}
	return bits.OnesCount(set)
}

func (b Blob) hasIntact(shard int) bool {
	return slices.ContainsFunc(b.Files, func(f File) bool { return f.Shard == shard && isIntact(f) })
}

func isUp(f File) bool                  { return !f.On.Down }
func isIntact(f File) bool              { return !f.On.Down && !f.Corrupt }
func isShard(shard int) func(File) bool { return func(f File) bool { return f.Shard == shard } }

// where returns a new slice with the elements that is selects.
func where[T any](all []T, is func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(all), func(x T) bool { return !is(x) })
}
