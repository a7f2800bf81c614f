package store

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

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
		s := open(t, t.TempDir())
		name, content := shard(t, "hello, world")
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
	for _, delay := range []time.Duration{0, time.Nanosecond, maxPass / 2} {
		synctest.Test(t, func(t *testing.T) {
			s := open(t, t.TempDir())
			leased, content := shard(t, "leased")
			commit(t, s, leased, content)
			stored, content := shard(t, "stored")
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
		s := open(t, t.TempDir())
		name, _ := shard(t, "not used since the start")
		time.Sleep(time.Hour - time.Second)
		decided := s.Clock()
		time.Sleep(2 * time.Second)
		require.ErrorIs(t, s.uses.check(name, decided), ErrInUse, "a decision from soon after the start is accepted later")
		require.NoError(t, s.uses.check(name, s.Clock()), "a shard that nobody has used since the start is still protected")
	})
}

// TestOldDecisions checks that the store refuses a decision that is so old that later leases may be forgotten.
func TestOldDecisions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := open(t, t.TempDir())
		name, content := shard(t, "hello, world")
		commit(t, s, name, content)
		time.Sleep(time.Hour + time.Second)
		decided := s.Clock()
		_, err := s.Lease(name)
		require.NoError(t, err)
		for range 20 {
			time.Sleep(maxPass)
			other, content := shard(t, fmt.Sprint("another", time.Now()))
			commit(t, s, other, content)
			requireInUse(t, s, name, decided)
		}
		require.LessOrEqual(t, len(s.uses.last), 16, "note does not forget old uses")
	})
}

// TestSweepKeepsUsesThatCount checks that the store remembers an expired lease while a decision from its time is valid.
func TestSweepKeepsUsesThatCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := open(t, t.TempDir())
		time.Sleep(2 * time.Hour)
		name, content := shard(t, "hello, world")
		commit(t, s, name, content)
		time.Sleep(time.Hour - time.Second)
		decided := s.Clock()
		time.Sleep(maxPass - time.Second)
		other, content := shard(t, "other")
		commit(t, s, other, content) // forgets old uses
		requireInUse(t, s, name, decided)
	})
}

// TestList lists the shards after a name. Other files must be left out, and a missing disk must not look empty.
func TestList(t *testing.T) {
	root := t.TempDir()
	s := open(t, root)
	var names []string
	for i := range 50 {
		names = append(names, fmt.Sprintf("%02x%062x.%d", i/10*60, i, i%6))
	}
	for i := range names {
		plant(t, pathOf(root, names[i*7%50]), "") // not in order
	}
	for _, other := range []string{"not-ours", "ff", "00/00-not-ours", "00/" + names[49], "other/" + names[0]} {
		plant(t, filepath.Join(root, "objects", other), "")
	}
	requireList(t, s, names, "")
	requireList(t, s, names[10:], "3")
	for i, after := range names {
		requireList(t, s, names[i+1:], after)
	}
	calls := 0
	require.ErrorIs(t, s.List("", func(string) error { calls++; return fs.SkipAll }), fs.SkipAll)
	require.Equal(t, 1, calls, "List goes on after do has returned an error")

	unplug := func(string) error { _ = os.Rename(root, root+".gone"); return nil } // only the first call renames
	require.ErrorIs(t, s.List("", unplug), files.ErrGone, "List does not return the error of NamesIn")
	require.NoError(t, os.MkdirAll(filepath.Join(root, "objects"), 0o755)) // the empty mount point of a missing disk
	err := s.List("", func(string) error { return nil })
	require.ErrorIs(t, err, files.ErrGone, "List does not return the error of Partitions")
}

func requireList(t *testing.T, s *Store, want []string, after string) {
	t.Helper()
	list := []string{}
	require.NoError(t, s.List(after, func(name string) error { list = append(list, name); return nil }))
	require.Equal(t, want, list, "List does not return the shards after %q, sorted", after)
}

// TestScrub verifies a missing, an intact and a corrupt shard, no faster than the rate allows.
func TestScrub(t *testing.T) {
	root := t.TempDir()
	s := open(t, root)
	name, content := shard(t, "hello, world")
	_, _, err := s.Scrub(t.Context(), name, 1000)
	require.ErrorIs(t, err, fs.ErrNotExist)
	commit(t, s, name, content)
	start := time.Now()
	read, encoding, err := s.Scrub(t.Context(), name, int64(4*len(content)))
	require.NoError(t, err)
	require.EqualValues(t, len(content), read)
	want, err := verify(strings.NewReader(content), int64(len(content)), name)
	require.NoError(t, err)
	require.Equal(t, want, encoding)
	require.GreaterOrEqual(t, time.Since(start), 240*time.Millisecond, "the shard is read faster than the rate allows")
	file := pathOf(root, name)
	require.NoError(t, os.WriteFile(file, []byte(content[:len(content)-1]+"x"), 0o600))
	_, _, err = s.Scrub(t.Context(), name, 1e6)
	require.Error(t, err)
	requireHas(t, s, name, true)
}

// TestStartProtects checks that a start counts as a lease on every shard, because the store has forgotten earlier
// leases.
func TestStartProtects(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		root := t.TempDir()
		name, content := shard(t, "hello, world")
		plant(t, pathOf(root, name), content)
		s := open(t, root)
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
		require.Equal(t, 3*time.Second, time.Since(r.start), "300 bytes at 100 a second do not take 3 seconds")
		_, err := r.ReadAt(make([]byte, 100), 0)
		require.ErrorIs(t, err, context.DeadlineExceeded, "ReadAt goes on waiting after ctx is done")
	})
}
