package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"unsafe"
	"weak"

	"github.com/stretchr/testify/require"

	"gostore/common/files"
)

func requireRemoved(t *testing.T, s *Store, name, clock string) {
	t.Helper()
	size, err := s.Remove(name, clock)
	require.NoError(t, err, "a shard that nobody has used for long enough is not removed")
	require.Positive(t, size)
	requireHas(t, s, name, false)
}

func requireInUse(t *testing.T, s *Store, name, clock string) {
	t.Helper()
	_, err := s.Remove(name, clock)
	require.ErrorIs(t, err, ErrInUse, "the removal of a shard that may be in use is not refused with ErrInUse")
	requireHas(t, s, name, true)
}

// TestProtection checks that a shard is protected for age after the start, after it is stored (even if it already
// was), and after a lease. The time of the decision counts, not the time of the removal.
func TestProtection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const age = time.Hour
		s := openStore(t, t.TempDir())
		name, content := firstShard(t, "hello, world")
		commit(t, s, name, content)
		for _, use := range []func(){
			func() {},
			func() { commit(t, s, name, content) },
			func() {
				good, err := s.Lease(name)
				require.NoError(t, err)
				require.Equal(t, age/2, good)
			},
			func() {
				names, _ := s.LeaseAll([]string{name[:64], name, name[:65] + "9", "", "../x"})
				require.Equal(t, []string{name, name}, names)
			},
		} {
			before := s.Clock()
			use()
			requireInUse(t, s, name, before)
			requireInUse(t, s, name, s.Clock())
			time.Sleep(age - time.Second)
			during := s.Clock()
			requireInUse(t, s, name, during)
			time.Sleep(2 * time.Second)
			requireInUse(t, s, name, during)
		}
		after := s.Clock()
		requireInUse(t, s, name, "another-"+after) // of another run
		requireInUse(t, s, name, "")
		requireRemoved(t, s, name, after)
		_, err := s.Remove(name, s.Clock())
		require.ErrorIs(t, err, fs.ErrNotExist)
		_, err = s.Lease(name)
		require.ErrorIs(t, err, fs.ErrNotExist)
	})
}

// TestUseAfterDecision checks the race between maintenance and a PUT: maintenance decides to remove an old shard, a PUT
// stores or leases it, and only then does the removal arrive.
func TestUseAfterDecision(t *testing.T) {
	for _, delay := range []time.Duration{0, time.Nanosecond, maxDecisionAge / 2} {
		synctest.Test(t, func(t *testing.T) {
			s := openStore(t, t.TempDir())
			leased, content := firstShard(t, "leased")
			commit(t, s, leased, content)
			stored, content := firstShard(t, "stored")
			commit(t, s, stored, content)
			time.Sleep(2 * time.Hour)
			decided := s.Clock()
			time.Sleep(delay)
			_, err := s.Lease(leased)
			require.NoError(t, err)
			commit(t, s, stored, content)
			time.Sleep(time.Second)
			for _, name := range []string{leased, stored} {
				_, err = s.Remove(name, decided)
				require.ErrorIs(t, err, ErrInUse, "a shard is removed although it was used %v after the decision", delay)
			}
		})
	}
}

// TestDecisionSoonAfterStart checks that waiting does not make an early decision valid. The shard may have been leased
// just before the start.
func TestDecisionSoonAfterStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := openStore(t, t.TempDir())
		name, _ := firstShard(t, "not used since the start")
		time.Sleep(time.Hour - time.Second)
		decided := s.Clock()
		time.Sleep(2 * time.Second)
		require.ErrorIs(t, s.uses.checkUnused(name, decided), ErrInUse, "a decision from soon after the start is accepted later")
		require.NoError(t, s.uses.checkUnused(name, s.Clock()), "a shard that nobody has used since the start is still protected")
	})
}

// TestOldDecisions checks that the store refuses a decision that is so old that later leases may be forgotten.
func TestOldDecisions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := openStore(t, t.TempDir())
		name, content := firstShard(t, "hello, world")
		commit(t, s, name, content)
		time.Sleep(time.Hour + time.Second)
		decided := s.Clock()
		_, err := s.Lease(name)
		require.NoError(t, err)
		for range 20 {
			time.Sleep(maxDecisionAge)
			other, content := firstShard(t, fmt.Sprint("another", time.Now()))
			commit(t, s, other, content)
			requireInUse(t, s, name, decided)
		}
	})
}

// TestSweepKeepsUsesThatCount checks that the store remembers an expired lease while a decision from its time is valid.
func TestSweepKeepsUsesThatCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := openStore(t, t.TempDir())
		time.Sleep(2 * time.Hour)
		name, content := firstShard(t, "hello, world")
		commit(t, s, name, content)
		time.Sleep(time.Hour - time.Second)
		decided := s.Clock()
		time.Sleep(maxDecisionAge - time.Second)
		other, content := firstShard(t, "other")
		commit(t, s, other, content) // forgets old uses
		requireInUse(t, s, name, decided)
	})
}

// TestLimitsOfCheck tries both sides of each limit, with an age that is shorter and one that is longer than maxDecisionAge.
func TestLimitsOfCheck(t *testing.T) {
	const day = 24 * time.Hour
	for _, age := range []time.Duration{time.Minute, 5 * maxDecisionAge} {
		for _, test := range []struct {
			what                 string
			use, unused, delayed time.Duration // from the start to the use (0: none), the decision, and the check
			want                 error
		}{
			{"decided exactly u.age after the start", 0, age, 0, ErrInUse},
			{"decided more than u.age after the start", 0, age + 1, 0, nil},
			{"decided exactly u.age after a use", day, age, 0, ErrInUse},
			{"decided more than u.age after a use", day, age + 1, 0, nil},
			{"decided exactly maxDecisionAge ago", day, age + 1, maxDecisionAge, nil},
			{"decided more than maxDecisionAge ago", day, age + 1, maxDecisionAge + 1, ErrInUse},
			{"decided more than maxDecisionAge ago, of a shard that was never used", 0, day, maxDecisionAge + 1, ErrInUse},
			{"decided exactly maxDecisionAge ago, and u.age after a use that record must not forget yet", day, age, maxDecisionAge, ErrInUse},
		} {
			synctest.Test(t, func(t *testing.T) {
				s, blob := &Store{uses: newUses(age)}, strings.Repeat("0", 64)
				if time.Sleep(test.use); test.use > 0 {
					s.uses.record(blob + ".0")
				}
				time.Sleep(test.unused)
				clock := s.Clock()
				time.Sleep(test.delayed)
				for range 2 {
					err := s.uses.checkUnused(blob+".0", clock)
					require.ErrorIs(t, err, test.want, "with an age of %v, checkUnused must return %v for a removal %s",
						age, errorName(test.want), test.what)
					requireUnlocked(t, s.uses)
					s.uses.nextSweep = 0
					s.uses.record(blob + ".1") // another shard, and a sweep: neither may change the answer
					requireUnlocked(t, s.uses)
				}
			})
		}
	}
}

func errorName(err error) string { return map[error]string{nil: "nil", ErrInUse: "ErrInUse"}[err] }

func requireUnlocked(t *testing.T, u *uses) {
	t.Helper()
	require.True(t, u.mu.TryLock(), "record or checkUnused returns without unlocking u.mu")
	u.mu.Unlock()
}

// TestForeignClocks checks that only a clock of this run can allow a removal.
func TestForeignClocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u := newUses(time.Minute)
		time.Sleep(2 * time.Minute)
		now := fmt.Sprint(" ", int64(2*time.Minute))
		for _, clock := range []string{
			"", now, now[1:], "another" + now, u.runID + "0" + now, u.runID[:8] + now,
			u.runID, u.runID + " ", u.runID + " soon", u.runID + " -1", u.runID + " 99999999999999999999",
		} {
			require.ErrorIs(t, u.checkUnused("shard", clock), ErrInUse, "the clock %q is not refused with ErrInUse", clock)
			requireUnlocked(t, u)
		}
	})
}

// TestOldUsesAreForgotten checks that memory does not grow with every shard that was ever used, and that a PUT does not
// pay for that with a walk through all uses.
func TestOldUsesAreForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u := newUses(time.Minute)
		for i := range 200 {
			time.Sleep(maxDecisionAge)
			u.record(fmt.Sprint("hourly ", i))
			require.LessOrEqual(t, len(u.last), 10, "record does not forget old uses")
		}
		for i := range 100 {
			time.Sleep(time.Millisecond)
			u.record(fmt.Sprint("burst ", i))
		}
		time.Sleep(u.age + maxDecisionAge - 100*time.Millisecond)
		sweeps := 0
		for range 100 { // each time, one more use is old enough
			time.Sleep(time.Millisecond)
			before := len(u.last)
			if u.record("again"); len(u.last) < before {
				sweeps++
			}
		}
		require.Less(t, sweeps, 10, "record goes through all uses in every call, instead of waiting until u.nextSweep")
	})
}

// TestUsesAreLocked checks that record and checkUnused take the lock. The race detector finds what they do outside of it.
func TestUsesAreLocked(t *testing.T) {
	s := &Store{uses: newUses(time.Minute)}
	s.uses.start = s.uses.start.Add(-time.Hour)
	for name, call := range map[string]func(){
		"record":      func() { s.uses.record("shard") },
		"checkUnused": func() { _ = s.uses.checkUnused("shard", s.Clock()) },
	} {
		require.True(t, waitsFor(t, &s.uses.mu, call), "%s does not lock u.mu, although requests run concurrently", name)
	}
	synctest.Test(t, func(*testing.T) {
		s := &Store{uses: newUses(time.Minute)}
		var requests sync.WaitGroup
		for i := range 8 {
			requests.Go(func() {
				for range 20 {
					time.Sleep(maxDecisionAge + time.Second)
					_ = s.uses.checkUnused("shard", s.Clock())
					s.uses.record(fmt.Sprint(i))
				}
			})
		}
		requests.Wait()
	})
}

// waitsFor reports whether call blocks while mu is locked.
func waitsFor(t *testing.T, mu *sync.Mutex, call func()) bool {
	var caller sync.WaitGroup
	var returned atomic.Bool
	defer caller.Wait()
	mu.Lock()
	defer mu.Unlock()
	caller.Go(func() { call(); returned.Store(true) })
	stacks := make([]byte, 1<<20)
	require.Eventually(t, func() bool {
		return returned.Load() || strings.Contains(string(stacks[:runtime.Stack(stacks, true)]), "[sync.Mutex.Lock")
	}, time.Minute, time.Millisecond, "the call neither returns nor waits for the lock")
	return !returned.Load()
}

// TestList lists the shards after a name. Other files must be left out, and an error of do must end the list.
func TestList(t *testing.T) {
	root := t.TempDir()
	s := openStore(t, root)
	var names []string
	for i := range 50 {
		names = append(names, fmt.Sprintf("%02x%062x.%d", i/10*60, i, i%6))
	}
	for i := range names {
		plant(t, pathOf(root, names[i*7%50]), "") // not in order
	}
	for _, other := range []string{"not-ours", "fff", "00/00-not-ours", "00/" + names[49], "other/" + names[0]} {
		plant(t, filepath.Join(root, "objects", other), "")
	}
	requireList(t, s, names, "")
	for after, first := range map[string]int{"0": 0, "3": 10, "3c": 10, "3d": 20, names[12][:64]: 12, "ff": 50, "x": 50} {
		requireList(t, s, names[first:], after)
	}
	for i, after := range names {
		requireList(t, s, names[i+1:], after)
	}
	for stop, failure := range map[int]error{0: fs.SkipAll, 9: io.EOF, 15: fs.ErrNotExist, 49: fs.ErrClosed} {
		calls := 0
		err := listAll(s, "", ignoreProgress, func(name string) error {
			if calls++; name == names[stop] {
				return failure
			}
			return nil
		})
		require.ErrorIs(t, err, failure, "List does not return the error of do")
		require.Equal(t, stop+1, calls, "List goes on after do has returned an error")
	}
}

func requireList(t *testing.T, s *Store, want []string, after string) {
	t.Helper()
	list := []string{}
	err := listAll(s, after, ignoreProgress, func(name string) error { list = append(list, name); return nil })
	require.NoError(t, err, "List fails although the disk is fine")
	require.Equal(t, want, list, "List does not return the shards after %q, sorted", after)
}

func nameIn(partition, n int) string { return fmt.Sprintf("%02x%062x.0", partition, n) }

// TestListKeepsOnePartition checks that List neither reads ahead nor keeps names. A disk has millions of them.
func TestListKeepsOnePartition(t *testing.T) {
	root := t.TempDir()
	for partition := range 20 {
		plant(t, pathOf(root, nameIn(partition, 0)), "")
	}
	s, late, kept := openStore(t, root), nameIn(1, 1), 0
	var listed []string
	var originals []weak.Pointer[byte] // nil once the garbage collector has freed the name
	require.NoError(t, listAll(s, "", ignoreProgress, func(name string) error {
		switch name {
		case nameIn(0, 0):
			plant(t, pathOf(root, late), "")
		case nameIn(18, 0):
			runtime.GC()
			kept = len(slices.DeleteFunc(originals, func(p weak.Pointer[byte]) bool { return p.Value() == nil }))
		}
		listed, originals = append(listed, strings.Clone(name)), append(originals, weak.Make(unsafe.StringData(name)))
		return nil
	}), "List fails although the disk is fine")
	require.Contains(t, listed, late, "List reads further partitions into memory before it calls do for the first one")
	require.Less(t, kept, 10, "List keeps the names of earlier partitions in memory")
}

// TestListOfBrokenDisk takes a partition away during a list, and then the disk. Neither may look empty.
func TestListOfBrokenDisk(t *testing.T) {
	root := t.TempDir()
	s := openStore(t, root)
	for _, partition := range []int{0x00, 0x3c, 0xf0} {
		plant(t, pathOf(root, nameIn(partition, 0)), "")
	}
	lose := func(string) error { return os.RemoveAll(filepath.Join(root, "objects", "f0")) }
	require.ErrorIs(t, listAll(s, "", ignoreProgress, lose), fs.ErrNotExist,
		"List does not return the error for a partition that has vanished")
	unplug := func(string) error { _ = os.Rename(root, root+".gone"); return nil } // only the first call renames
	require.ErrorIs(t, listAll(s, "", ignoreProgress, unplug), files.ErrGone, "List does not return the error of NamesIn")
	require.NoError(t, os.MkdirAll(filepath.Join(root, "objects"), 0o755)) // the empty mount point of a missing disk
	err := listAll(s, "", ignoreProgress, func(string) error { return nil })
	require.ErrorIs(t, err, files.ErrGone, "List does not return the error of Partitions")
}

// TestListSkipsPartitions checks that a list which is continued does not read the whole disk again. Reading a name
// costs an allocation.
func TestListSkipsPartitions(t *testing.T) {
	const many = 200
	root := t.TempDir()
	s := openStore(t, root)
	for i := range many {
		plant(t, pathOf(root, nameIn(0, i)), "")
	}
	allocations := testing.AllocsPerRun(3, func() { _ = listAll(s, nameIn(1, 0), ignoreProgress, ignoreName) })
	require.Less(t, int(allocations), many, "List reads the partitions before that of after")
}

// TestListAdopts puts a file back behind the store's back. Once maintenance counts it, readers must find it too.
func TestListAdopts(t *testing.T) {
	root := t.TempDir()
	s, other := openStore(t, root), "00-not-ours"
	plant(t, pathOf(root, nameIn(0, 0)), "")
	plant(t, pathOf(root, other), "")
	require.NoError(t, listAll(s, "", ignoreProgress, func(name string) error {
		require.True(t, s.isIndexed(name), "List does not call s.indexIfPresent before do, so readers do not find a listed shard")
		return nil
	}), "List fails although the disk is fine")
	require.False(t, s.isIndexed(other), "List indexes a file that is not a shard")
}

// TestScrub verifies a missing, an intact and a corrupt shard, no faster than the rate allows.
func TestScrub(t *testing.T) {
	root := t.TempDir()
	s := openStore(t, root)
	name, content := firstShard(t, "hello, world")
	_, _, err := s.Scrub(t.Context(), name, 1000)
	require.ErrorIs(t, err, fs.ErrNotExist)
	commit(t, s, name, content)
	start := time.Now()
	read, encoding, err := s.Scrub(t.Context(), name, int64(4*len(content)))
	require.NoError(t, err, "an intact shard cannot be verified through slowReader")
	require.EqualValues(t, len(content), read, "r.bytesRead is not the number of bytes that were read")
	want, err := verifyShard(strings.NewReader(content), int64(len(content)), name)
	require.NoError(t, err)
	require.Equal(t, want.encoding, encoding)
	require.GreaterOrEqual(t, time.Since(start), 240*time.Millisecond, "the shard is read faster than the rate allows")
	file := pathOf(root, name)
	require.NoError(t, os.WriteFile(file, []byte(content[:len(content)-1]+"x"), 0o600))
	_, _, err = s.Scrub(t.Context(), name, 1e6)
	require.Error(t, err, "a corrupt shard is taken for intact")
	requireHas(t, s, name, true)
}

// TestStartProtects checks that a start counts as a lease on every shard, because the store has forgotten earlier
// leases.
func TestStartProtects(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		root := t.TempDir()
		name, content := firstShard(t, "hello, world")
		plant(t, pathOf(root, name), content)
		s := openStore(t, root)
		time.Sleep(time.Hour - time.Second)
		requireInUse(t, s, name, s.Clock())
		time.Sleep(2 * time.Second)
		requireRemoved(t, s, name, s.Clock())
	})
}

// TestSlowReader reads three times 100 bytes at 100 bytes per second, and is canceled during a fourth read.
func TestSlowReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 3500*time.Millisecond)
		defer cancel()
		r := &slowReader{ReaderAt: strings.NewReader(strings.Repeat("x", 1000)), ctx: ctx, rate: 100, start: time.Now()}
		for range 3 {
			time.Sleep(time.Second / 2)           // the caller's own work counts too
			_, _ = r.ReadAt(make([]byte, 100), 0) // the time shows what went wrong
		}
		requireTook(t, r, 3*time.Second, "300 bytes at 100 a second do not take 3 seconds")
		_, err := r.ReadAt(make([]byte, 100), 0)
		require.ErrorIs(t, err, context.DeadlineExceeded, "ReadAt does not return ctx.Err() when ctx is done")
		requireTook(t, r, 3500*time.Millisecond, "ReadAt goes on waiting after ctx is done")

		time.Sleep(time.Hour)
		err = nil
		for i := 0; i < 100 && err == nil; i++ { // a select chooses at random among the cases that are ready
			_, err = r.ReadAt(make([]byte, 1), 0)
		}
		require.ErrorIs(t, err, context.DeadlineExceeded, "ReadAt ignores ctx if there is nothing to wait for")
	})
}

func requireTook(t *testing.T, r *slowReader, want time.Duration, message string) {
	t.Helper()
	require.WithinDuration(t, r.start.Add(want), time.Now(), time.Millisecond, message)
}

// slowDisk takes some time for each read, and returns err with the bytes.
type slowDisk struct {
	content string
	takes   time.Duration
	err     error
}

func (d slowDisk) ReadAt(p []byte, off int64) (int, error) {
	time.Sleep(d.takes)
	return copy(p, d.content[off:]), d.err
}

// TestSlowReaderKeepsPace checks when a read of 250 bytes returns.
func TestSlowReaderKeepsPace(t *testing.T) {
	for mistake, test := range map[string]struct {
		rate, read int64 // read: before this read
		disk, want time.Duration
	}{
		"ReadAt rounds to whole seconds, or limits the pause": {100, 0, 0, 2500 * time.Millisecond},
		"ReadAt leaves out a short pause":                     {50_000, 0, 0, 5 * time.Millisecond},
		"the time that the disk takes is added to the pause":  {100, 0, time.Second, 2500 * time.Millisecond},
		"ReadAt waits although the bytes are overdue":         {100, 0, time.Minute, time.Minute},
		"the time is wrong at a high rate":                    {600e6, 6e9 - 250, 0, 10 * time.Second},
		"the time overflows after many gigabytes":             {1e6, 100e9 - 250, 0, 100_000 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			disk := slowDisk{content: strings.Repeat("x", 250), takes: test.disk}
			r := &slowReader{ReaderAt: disk, ctx: t.Context(), rate: test.rate, start: time.Now(), bytesRead: test.read}
			n, err := r.ReadAt(make([]byte, 250), 0)
			require.NoError(t, err, "ReadAt fails although the disk does not")
			require.Equal(t, 250, n, "ReadAt does not read all the bytes that were asked for")
			requireTook(t, r, test.want, mistake)
		})
	}
}

// TestSlowReaderChangesNothing checks that the caller gets the bytes and the error of a read that ends early.
func TestSlowReaderChangesNothing(t *testing.T) {
	for _, failure := range []error{io.EOF, fs.ErrPermission} {
		for _, rate := range []int64{1, 1000} { // with and without a pause
			synctest.Test(t, func(t *testing.T) {
				disk, p := slowDisk{"hello, world", time.Second, failure}, make([]byte, 100)
				r := &slowReader{ReaderAt: disk, ctx: t.Context(), rate: rate, start: time.Now()}
				n, err := r.ReadAt(p, 7)
				require.ErrorIs(t, err, failure, "ReadAt does not return the error of the disk")
				if errors.Is(failure, io.EOF) {
					require.Same(t, io.EOF, err, "ReadAt wraps io.EOF, which callers compare with ==")
				}
				require.Equal(t, "world", string(p[:n]), "ReadAt does not return the bytes at off that came with an error")
				require.EqualValues(t, 5, r.bytesRead, "r.bytesRead is not the number of bytes that the disk has returned")
				requireTook(t, r, max(disk.takes, 5*time.Second/time.Duration(rate)),
					"after a read with an error, ReadAt does not wait for exactly the bytes that came with it")
			})
		}
	}
}
