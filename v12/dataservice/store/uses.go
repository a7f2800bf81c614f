package store

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/google/uuid"

	"gostore/chapter12/rs"
	"gostore/common/hash"
	"gostore/common/httpd"
)

// ErrInUse means that a shard cannot be removed, because it may be needed.
var ErrInUse = errors.New("it may be in use")

// maxPass is how long the decision to remove a shard is valid.
const maxPass = time.Hour

// uses remembers when each shard was last used, that is, stored or leased. A shard can only be removed if its last
// use was more than age before the removal was decided.
//
// Times count from the start of the data service. It forgets all uses when it stops, so its start counts as a use
// of every shard.
type uses struct {
	run   string // identifies this start
	start time.Time
	age   time.Duration
	seed  maphash.Seed

	mu    sync.Mutex
	last  map[uint64]time.Duration // by the hash of a name: 20 bytes each. If two names share one, the later use counts
	sweep time.Duration            // when to forget old uses again
}

func newUses(age time.Duration) *uses {
	u := &uses{run: uuid.NewString(), start: time.Now(), age: age, seed: maphash.MakeSeed()}
	u.last = map[uint64]time.Duration{}
	return u
}

// note records that a shard is used now.
func (u *uses) note(name string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	now := time.Since(u.start)
	if now > u.sweep {
		maps.DeleteFunc(u.last, func(_ uint64, last time.Duration) bool { return now-last > u.age+maxPass })
		u.sweep = now + maxPass
	}
	u.last[maphash.String(u.seed, name)] = now
}

// check returns an error if a shard may have been in use when its removal was decided. clock is what Clock returned at
// that time.
func (u *uses) check(name, clock string) error {
	run, text, _ := strings.Cut(clock, " ")
	nanos, err := strconv.ParseInt(text, 10, 64)
	if err != nil || run != u.run {
		return fmt.Errorf("%w: the data service has restarted since", ErrInUse)
	}
	decided := time.Duration(nanos)
	u.mu.Lock()
	defer u.mu.Unlock()
	last, used := u.last[maphash.String(u.seed, name)]
	sinceDecision, sinceStart, sinceUse := time.Since(u.start)-decided, decided, decided-last
	switch {
	case sinceDecision > maxPass:
		return fmt.Errorf("%w: its removal was decided %v ago", ErrInUse, sinceDecision)
	case sinceStart <= u.age:
		return fmt.Errorf("%w: the data service had started less than %v before", ErrInUse, u.age)
	case used && sinceUse <= u.age:
		return fmt.Errorf("%w: it was stored or leased less than %v before", ErrInUse, u.age)
	}
	return nil
}

// Clock returns the current time, to be passed to Remove.
func (s *Store) Clock() string {
	return s.uses.run + " " + strconv.FormatInt(int64(time.Since(s.uses.start)), 10)
}

// Lease protects a shard, and returns how long the caller may rely on the protection. The shard is really protected
// for twice as long, so that everything the caller does in time has taken effect when the protection ends. The error
// is fs.ErrNotExist if there is no such shard.
func (s *Store) Lease(name string) (time.Duration, error) {
	defer s.lock(name)()
	there, err := s.dir.Has(name)
	if err == nil && !there {
		err = fs.ErrNotExist
	}
	if err == nil {
		s.uses.note(name)
	}
	return s.uses.age / 2, err
}

// LeaseAll protects shards, and returns the names of those that it has, and for how long. A hash in hex stands for all
// shards of that blob.
func (s *Store) LeaseAll(wanted []string) (names []string, age time.Duration) {
	for _, prefix := range wanted {
		for shard := range rs.Shards {
			name := fmt.Sprintf("%.64s.%d", prefix, shard)
			if strings.HasPrefix(name, prefix) && s.indexed(name) {
				if _, err := s.Lease(name); err == nil {
					names = append(names, name)
				}
			}
		}
	}
	return names, s.uses.age / 2
}

// Remove deletes a shard and returns its size. clock is what Clock returned when the removal was decided. If the shard
// was in use at that time, the error wraps ErrInUse.
func (s *Store) Remove(name, clock string) (size int64, err error) {
	defer s.lock(name)()
	if err := s.uses.check(name, clock); err != nil {
		return 0, err
	}
	s.forget(name)
	return s.dir.Remove(name)
}

// MayRemove returns an error if a shard cannot be removed now. It wraps ErrInUse, also if the disk is read-only.
func (s *Store) MayRemove(name string) error {
	if err := s.dir.Writable(); err != nil {
		return fmt.Errorf("%w: %w", ErrInUse, err)
	}
	return s.uses.check(name, s.Clock())
}

// SweepQuarantine removes files that were quarantined before the given time, and returns their names.
func (s *Store) SweepQuarantine(before time.Time) ([]string, error) {
	return s.dir.SweepQuarantine(before)
}

// List calls do with the name of every shard after a name, sorted, until do returns an error. It keeps only one
// partition in memory. It returns an error if it may have missed a shard, so a disk that is gone does not look empty.
func (s *Store) List(after string, do func(name string) error) error {
	partitions, err := s.dir.Partitions()
	if err != nil {
		return err
	}
	for _, partition := range partitions {
		if partition < after[:min(2, len(after))] {
			continue
		}
		var names []string
		err := s.dir.NamesIn(partition, func(name string) error {
			if name > after && isShard(name) {
				names = append(names, name)
			}
			return nil
		})
		slices.Sort(names)
		for i := 0; i < len(names) && err == nil; i++ {
			s.adopt(names[i])
			err = do(names[i])
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// adopt indexes a file that was put back outside the store. Maintenance counts it, so readers must find it too.
func (s *Store) adopt(name string) {
	if s.indexed(name) {
		return
	}
	defer s.lock(name)()
	if there, _ := s.dir.Has(name); there { // it may have been removed since
		s.add(name)
	}
}

func isShard(name string) bool {
	_, _, err := rs.ParseName(name)
	return err == nil
}

// Scrub verifies a shard, reading rate bytes per second. It returns how many bytes it has read, and the encoding.
// It waits for a commit in progress, which may still be undone, but does not lock the shard while it reads.
func (s *Store) Scrub(ctx context.Context, name string, rate int64) (read int64, encoding hash.Hash, err error) {
	unlock := s.lock(name)
	f, size, err := s.dir.Open(name)
	unlock()
	if errors.Is(err, fs.ErrNotExist) {
		s.forgetMissing(name)
	}
	if err != nil {
		return 0, encoding, err
	}
	defer f.Close() // opened for reading
	slow := &slowReader{ReaderAt: f, ctx: ctx, rate: rate, start: time.Now()}
	encoding, err = verify(slow, size, name)
	if err != nil && ctx.Err() == nil && !httpd.IsUnavailable(err) {
		s.counts.Corrupt.Inc()
	}
	return slow.read, encoding, err
}

// slowReader reads at most rate bytes per second.
type slowReader struct {
	io.ReaderAt
	ctx   context.Context
	rate  int64
	start time.Time
	read  int64
}

func (r *slowReader) ReadAt(p []byte, off int64) (int, error) {
	n, err := r.ReaderAt.ReadAt(p, off)
	r.read += int64(n)
	due := time.Duration(float64(r.read) / float64(r.rate) * float64(time.Second))
	select {
	case <-r.ctx.Done():
		return n, r.ctx.Err()
	case <-time.After(due - time.Since(r.start)):
		return n, err
	}
}
