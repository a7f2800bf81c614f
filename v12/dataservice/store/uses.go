package store

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"io/fs"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
	"uuid"

	"gostore/chapter12/rs"
	"gostore/common/files"
	"gostore/common/hash"
	"gostore/common/httpd"
)

// ErrInUse means that a shard cannot be removed, because it may be needed.
var ErrInUse = errors.New("it may be in use")

// maxDecisionAge is how long the decision to remove a shard is valid.
const maxDecisionAge = time.Hour

const (
	hexHashLen   = 64 // the name of a shard begins with this many digits of its blob's hash
	partitionLen = 2  // this many of them name its partition, a subdirectory
)

// uses remembers when each shard was last used, that is, stored or leased (protected from removal
// on request). A shard can only be removed if its last use was more than age before the removal was
// decided.
//
// Times count from the start of the data service. It forgets all uses when it stops, so its start
// counts as a use of every shard.
type uses struct {
	runID string // differs after each restart
	start time.Time
	age   time.Duration
	seed  maphash.Seed

	mu sync.Mutex
	// The key in last is the hash of a name, so an entry takes only 20 bytes. If two names share a
	// key, the later use counts for both.
	last      map[uint64]time.Duration
	nextSweep time.Duration // when to forget old uses again
}

func newUses(age time.Duration) *uses {
	return &uses{
		runID: uuid.New().String(),
		start: time.Now(),
		age:   age,
		seed:  maphash.MakeSeed(),
		last:  map[uint64]time.Duration{},
	}
}

// record remembers that a shard is used now. From time to time it forgets the uses that are too old
// to matter for any valid decision.
func (u *uses) record(name string) {
	u.mu.Lock()
	defer u.mu.Unlock()

	now := time.Since(u.start)
	if now > u.nextSweep {
		for key, lastUse := range u.last {
			if now-lastUse > u.age+maxDecisionAge {
				delete(u.last, key)
			}
		}
		u.nextSweep = now + maxDecisionAge
	}

	u.last[maphash.String(u.seed, name)] = now
}

// isRecorded reports whether a shard was used recently.
func (u *uses) isRecorded(name string) bool {
	u.mu.Lock()
	defer u.mu.Unlock()

	_, used := u.last[maphash.String(u.seed, name)]
	return used
}

// checkUnused returns an error if a shard may have been in use when its removal was decided. clock
// is what Clock returned at that time.
func (u *uses) checkUnused(name, clock string) error {
	runID, digits, _ := strings.Cut(clock, " ") // without a space, ParseInt fails
	nanos, err := strconv.ParseInt(digits, 10, 64)
	if err != nil || runID != u.runID {
		return fmt.Errorf("%w: the data service has restarted since", ErrInUse)
	}
	decided := time.Duration(nanos) // since the start of the data service

	u.mu.Lock()
	defer u.mu.Unlock()

	sinceDecision := time.Since(u.start) - decided
	if sinceDecision > maxDecisionAge {
		return fmt.Errorf("%w: its removal was decided %v ago", ErrInUse, sinceDecision)
	}
	if decided <= u.age {
		return fmt.Errorf("%w: the data service had started less than %v before", ErrInUse, u.age)
	}

	// A use after the decision makes sinceUse negative, so it counts too.
	lastUse, used := u.last[maphash.String(u.seed, name)]
	sinceUse := decided - lastUse
	if used && sinceUse <= u.age {
		return fmt.Errorf("%w: it was stored or leased less than %v before", ErrInUse, u.age)
	}
	return nil
}

// Clock returns the current time, to be passed to Remove. It consists of the ID of this run of the
// data service, and the nanoseconds since its start.
func (s *Store) Clock() string {
	nanos := time.Since(s.uses.start).Nanoseconds()
	return s.uses.runID + " " + strconv.FormatInt(nanos, 10)
}

// Lease protects a shard from removal, and returns how long the caller may rely on that. The error
// is fs.ErrNotExist if there is no such shard.
func (s *Store) Lease(name string) (time.Duration, error) {
	unlock := s.lock(name)
	defer unlock()

	exists, err := s.dir.Has(name)
	if err != nil {
		return 0, err
	}
	if !exists {
		return 0, fs.ErrNotExist
	}

	s.uses.record(name)
	return s.leaseDuration(), nil
}

// leaseDuration returns how long a caller may rely on a lease. The shard is really protected for
// twice as long, so that everything the caller does in time has taken effect when the protection
// ends.
func (s *Store) leaseDuration() time.Duration {
	return s.uses.age / 2
}

// LeaseAll protects shards from removal. It returns the names of those that it has leased, and for
// how long. Each element of wanted is the name of one shard, HASH.N, or just HASH for all shards of
// that blob.
func (s *Store) LeaseAll(wanted []string) ([]string, time.Duration) {
	var leased []string
	for _, nameOrHash := range wanted {
		hexHash := truncate(nameOrHash, hexHashLen)

		for shard := range rs.Shards {
			name := fmt.Sprintf("%s.%d", hexHash, shard)
			isWanted := strings.HasPrefix(name, nameOrHash) && isShard(name)
			if !isWanted || !s.mayHave(name) {
				continue
			}

			if _, err := s.Lease(name); err != nil {
				continue // the caller sees that it is missing from the result
			}
			leased = append(leased, name)
		}
	}
	return leased, s.leaseDuration()
}

// Remove deletes a shard and returns its size. clock is what Clock returned when the removal was
// decided. If the shard may have been in use then or since, or if the decision is too old, the
// error wraps ErrInUse.
func (s *Store) Remove(name, clock string) (size int64, err error) {
	unlock := s.lock(name)
	defer unlock()

	if err := s.RefuseIfUnreadable(name); err != nil {
		return 0, err
	}
	if err := s.uses.checkUnused(name, clock); err != nil {
		return 0, err
	}

	s.removeFromIndex(name)
	return s.dir.Remove(name)
}

// MayRemove returns an error if a shard cannot be removed now. The error wraps ErrInUse, even if
// the reason is a read-only disk.
func (s *Store) MayRemove(name string) error {
	if err := s.dir.Writable(); err != nil {
		return fmt.Errorf("%w: %w", ErrInUse, err)
	}
	return s.uses.checkUnused(name, s.Clock())
}

// IsStarting reports whether the start of the data service still protects all shards.
func (s *Store) IsStarting() bool {
	return time.Since(s.uses.start) <= s.uses.age
}

// SweepQuarantine removes files that were quarantined (set aside as corrupt) before the given time,
// and returns their names.
func (s *Store) SweepQuarantine(before time.Time) ([]string, error) {
	return s.dir.SweepQuarantine(before)
}

// List calls do with each shard name that is greater than after, in sorted order. In the place of an
// unreadable partition's names it calls skip. It keeps only one partition in memory. It returns an
// error if it may have missed any other shard, so a disk that is gone does not look empty.
//
// While it reads a partition, it calls progress whenever the disk has returned something. An error
// from one of the three functions ends the list.
func (s *Store) List(after string, progress func() error, do, skip func(string) error) error {
	partitions, err := s.dir.AllPartitions()
	if err != nil {
		return err
	}

	firstPartition := truncate(after, partitionLen)
	for _, partition := range partitions {
		if partition < firstPartition {
			continue
		}

		names, err := s.sortedShards(partition, after, progress)
		if errors.Is(err, files.ErrUnreadable) {
			err = skip(partition)
		}
		if err != nil {
			return err
		}
		if err := progress(); err != nil { // even an empty directory may be slow to read
			return err
		}

		for _, name := range names {
			// The file may have been put back by hand. Maintenance counts what is listed, so
			// readers must find it too. If this fails, the next List tries again.
			_ = s.indexIfPresent(name)

			if err := do(name); err != nil {
				return err
			}
		}
	}
	return nil
}

// sortedShards returns the shard names in a partition that are greater than after.
func (s *Store) sortedShards(partition, after string, progress func() error) ([]string, error) {
	if err := s.whyUnreadable(partition); err != nil {
		return nil, err // another attempt may take longer than the reader of a list waits
	}

	var names []string
	err := s.readPartition(partition, func(name string) error {
		if name > after && isShard(name) {
			names = append(names, name)
		}
		return progress()
	})
	if err != nil {
		return nil, err
	}

	slices.Sort(names)
	return names, nil
}

func isShard(name string) bool {
	_, _, err := rs.ParseName(name)
	return err == nil
}

// truncate returns the first n bytes of text, or all of it if it is shorter.
func truncate(text string, n int) string {
	return text[:min(n, len(text))]
}

// Scrub verifies a shard, reading rate bytes per second, and returns its encoding: a hash that is
// equal for shards that can be decoded together. bytesRead is valid even after an error.
func (s *Store) Scrub(ctx context.Context, name string, rate int64) (bytesRead int64, encoding hash.Hash, err error) {
	if err := s.RefuseIfUnreadable(name); err != nil {
		return 0, hash.Hash{}, err // the shard may be intact
	}

	// Wait for a commit in progress, which may still be undone. The slow read needs no lock.
	unlock := s.lock(name)
	file, size, err := s.dir.Open(name)
	unlock()
	if errors.Is(err, fs.ErrNotExist) {
		s.forgetIfMissing(name)
	}
	if err != nil {
		return 0, hash.Hash{}, err
	}
	defer file.Close() // opened for reading

	reader := &slowReader{ReaderAt: file, ctx: ctx, rate: rate, start: time.Now()}
	shard, err := verifyShard(reader, size, name)
	if err != nil {
		mayBeIntact := ctx.Err() != nil || httpd.IsUnavailable(err)
		if !mayBeIntact {
			s.counts.Corrupt.Inc()
		}
		return reader.bytesRead, hash.Hash{}, err
	}
	return reader.bytesRead, shard.encoding, nil
}

// slowReader reads at most rate bytes per second.
type slowReader struct {
	io.ReaderAt
	ctx       context.Context
	rate      int64
	start     time.Time
	bytesRead int64
}

// ReadAt reads, and then waits until the average since r.start is down to r.rate, or r.ctx is done.
func (r *slowReader) ReadAt(p []byte, offset int64) (int, error) {
	n, err := r.ReaderAt.ReadAt(p, offset)
	r.bytesRead += int64(n) // bytes may come with an error

	seconds := float64(r.bytesRead) / float64(r.rate)
	due := time.Duration(seconds * float64(time.Second))
	pause := due - time.Since(r.start)

	select {
	case <-r.ctx.Done():
		return n, r.ctx.Err()
	case <-time.After(pause):
		return n, err
	}
}
