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
	Free      int64  // bytes that repairs and moves may use; 0 if it is full or read-only
	CanDelete bool   // false if it is read-only or has just started, or if removals are stopped
	Retiring  bool   // it gets no shards, and should lose those that it has
	Domain    string // failure domain: what may fail with it, such as its rack; "" is a domain of its own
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
	Unlisted    []*Service          // these cannot read the blob's directory: they take no shard, and may hide some
	Undecodable bool                // decoding has failed, and has found no corrupt file that was not known before
	Homes       [rs.Shards]*Service // where each shard belongs; nil for a shard without a home
}

// Step is what to do next. It has at least one reason, unless the action is Nothing.
type Step struct {
	Action  Action
	Read    []File // the files to read first
	Files   []File // the files to write or remove
	Reasons []Reason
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
	Lost    Action = "lost"    // the blob is unreadable, although no data service is down or may hide a shard
)

// Reason says what is wrong with a blob. Address is "" unless one data service is the cause.
type Reason struct {
	Why     string
	Address string
}

// The values of Why. Operators read them in the report.
const (
	NeedsRebuild   = "a shard has to be rebuilt"
	HasSurplus     = "a surplus file has to be removed"
	IsLost         = "too few shards are intact"
	IsDown         = "a data service is down"
	IsUnlisted     = "a directory cannot be read"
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

// unreadable is the value of Safety.Services for a blob that cannot be read now.
const unreadable = -1

// Safety returns which failures the blob would survive. Only intact files on data services that are
// up count.
func (b Blob) Safety() Safety {
	failures := b.toleratedFailures()
	return Safety{
		Services: failures,
		Domain:   failures > 0 && b.survivesAnyDomain(),
	}
}

// survivesAnyDomain reports whether enough shards remain, whichever failure domain fails.
func (b Blob) survivesAnyDomain() bool {
	needed := b.NeededShards()
	for _, failed := range b.Files {
		remains := func(f File) bool { return isIntact(f) && !sameDomain(failed.On, f.On) }
		if b.countShards(remains) < needed {
			return false
		}
	}
	return true
}

// HasDomains reports whether there are three failure domains or more. With fewer, some domain has
// at least three of six shards, and a blob cannot lose that many.
func HasDomains(services []*Service) bool {
	var second *Service // a data service in another domain than the first one
	for _, service := range services {
		if sameDomain(service, services[0]) {
			continue
		}
		if second != nil && !sameDomain(service, second) {
			return true
		}
		second = service
	}
	return false
}

// sameDomain reports whether two data services are in the same failure domain. One without a domain
// is in a domain of its own.
func sameDomain(a, b *Service) bool {
	if a == b {
		return true
	}
	return a.Domain != "" && a.Domain == b.Domain
}

// toleratedFailures returns how many data services may fail in the worst case: 0, 1, 2, or
// unreadable. It tries the failure of every data service that has a file, and of every pair.
func (b Blob) toleratedFailures() int {
	if b.isSpread() { // every shard is intact, and on its own data service
		return rs.ParityShards
	}
	if b.Undecodable || !b.isReadableWithout(nil, nil) {
		return unreadable
	}

	failures := rs.ParityShards
	for i, file := range b.Files {
		if !b.isReadableWithout(file.On, nil) {
			return 0
		}
		for _, other := range b.Files[:i] {
			if !b.isReadableWithout(file.On, other.On) {
				failures = 1
				break
			}
		}
	}
	return failures
}

// isReadableWithout reports whether enough intact shards remain if two data services fail. nil
// stands for no failure, so with two nils it reports whether the blob is readable now.
func (b Blob) isReadableWithout(first, second *Service) bool {
	remains := func(f File) bool { return isIntact(f) && f.On != first && f.On != second }
	return b.countShards(remains) >= b.NeededShards()
}

// Without returns the blob without the files that drop selects. The caller's files do not change.
func (b Blob) Without(drop func(File) bool) Blob {
	if !slices.ContainsFunc(b.Files, drop) {
		return b
	}

	files := slices.Clone(b.Files)
	b.Files = slices.DeleteFunc(files, drop)
	return b
}

// Needs reports whether the blob is less safe, or has fewer intact shards, without the files that
// drop selects. An unreadable blob also needs a corrupt file that is all that remains of a shard.
func (b Blob) Needs(drop func(File) bool) bool {
	rest := b.Without(drop)
	safety := b.Safety()

	if rest.Safety() != safety {
		return true
	}
	if rest.countShards(isIntact) < b.countShards(isIntact) {
		return true
	}
	return safety.Services == unreadable && rest.countShards(isUp) < b.countShards(isUp)
}

// countShards returns the number of different shards among the files that include selects.
func (b Blob) countShards(include func(File) bool) int {
	var seen uint // one bit per shard
	for _, file := range b.Files {
		if include(file) {
			seen |= 1 << file.Shard
		}
	}
	return bits.OnesCount(seen)
}

// hasIntact reports whether a shard has an intact file.
func (b Blob) hasIntact(shard int) bool {
	return slices.ContainsFunc(b.Files, func(f File) bool { return f.Shard == shard && isIntact(f) })
}

// isUp reports whether the file's data service is up.
func isUp(f File) bool {
	return !f.On.Down
}

// isIntact reports whether the file can be read now, as far as we know.
func isIntact(f File) bool {
	return !f.On.Down && !f.Corrupt
}

// isShard returns a function that selects the files of one shard.
func isShard(shard int) func(File) bool {
	return func(f File) bool { return f.Shard == shard }
}

// where returns a new slice with the elements for which keep returns true.
func where[T any](all []T, keep func(T) bool) []T {
	kept := slices.Clone(all)
	return slices.DeleteFunc(kept, func(x T) bool { return !keep(x) })
}
