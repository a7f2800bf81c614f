package gc

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter11/es"
	"gostore/chapter11/maintenance/inventory"
	"gostore/chapter11/rs"
	"gostore/common/hash"
)

// TestDoubtRemovesNothing has an orphan, but for four minutes some responses are wrong or missing. The collector must
// remove nothing, and the report must say why. Once the responses are right again, it must remove the orphan and
// nothing else.
func TestDoubtRemovesNothing(t *testing.T) {
	const blobs = 30
	failure := errors.New("failure")
	for name, test := range map[string]struct {
		doubt doubt
		want  string
	}{
		"data services are unknown":        {doubt{live: failure}, "failure"},
		"a response is stale":              {doubt{referencedNow: es.ErrStale}, "stale"},
		"no data service lists its shards": {doubt{lists: true}, "no data service"},
		"versions may be invisible":        {doubt{refresh: failure}, "failure"},
		"a search fails":                   {doubt{referenced: failure}, "failure"},
		"a search for tombstones fails":    {doubt{removed: failure}, "failure"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newStore(blobs)
				c := s.collector()
				go c.Run(t.Context())
				synctest.Wait()
				require.Empty(t, c.state.Get().Stopped, "the pass fails although nothing is wrong")

				s.set(test.doubt)
				s.add(1, expected)
				time.Sleep(4 * time.Minute)
				synctest.Wait()
				require.Equal(t, rs.Shards*(blobs+1), s.count(), "shards are removed although %s", name)
				require.NotContains(t, s.asked, "remove", "the pass tries to remove shards although %s", name)
				require.NotEmpty(t, c.state.Get().Stopped, "the pass returns no error although %s", name)
				require.Contains(t, c.state.Get().Stopped, test.want, "the pass does not return the error that stopped it")
				require.GreaterOrEqual(t, time.Since(c.state.Get().LastPass), 4*time.Minute, "a pass in doubt counts as done")

				s.set(doubt{})
				time.Sleep(retryPause)
				synctest.Wait()
				require.Equal(t, rs.Shards*blobs, s.count(), "the pass does not remove exactly the orphan")
				require.Empty(t, c.state.Get().Stopped, "the pass still fails although all is well again")
				require.Zero(t, time.Since(c.state.Get().LastPass), "a pass in doubt is not repeated soon: is its error errGarbageRemains?")
			})
		})
	}
}

// TestOrphansOfManyPages has more blobs than fit on a page. If a later search fails, the collector
// must keep the orphans that it found earlier. It must also keep those that data services protect. Then it must remove
// all of them.
func TestOrphansOfManyPages(t *testing.T) {
	const blobs = inventory.PageSize + 1000
	s := newStore(0)
	c := s.collector()
	for range 100 {
		s.add(blobs/100, ofVersion)
		s.add(1, expected)
	}
	s.set(doubt{secondSearch: errors.New("the second search fails")})
	require.ErrorContains(t, c.pass(t.Context()), "the second search", "the error of a search is not returned")
	require.Equal(t, rs.Shards*(blobs+100), s.count(), "orphans are removed although a search has failed")
	s.set(doubt{inUse: true})
	require.NoError(t, c.pass(t.Context()), "it is not an error if data services protect an orphan")
	require.Equal(t, rs.Shards*(blobs+100), s.count(), "orphans are gone although data services protect them")
	s.set(doubt{})
	require.NoError(t, c.pass(t.Context()), "the pass fails although nothing is wrong")
	require.Equal(t, rs.Shards*blobs, s.count(), "the pass does not remove exactly the orphans")
	require.EqualValues(t, 100, c.state.Get().OrphansRemoved, "the report does not count each orphan once")
	require.EqualValues(t, blobs+100, c.state.Get().Blobs, "the report does not count each blob once")
}

// TestCollectorKeepsUp has more orphans than fit into one pass. The collector must get to the end without a pause, and
// then pause, even if it could remove nothing. Live uploads must not cause extra passes.
func TestCollectorKeepsUp(t *testing.T) {
	const many = maxFound + 10
	for name, test := range map[string]struct {
		first          kind // of many blobs; one more orphan follows
		doubt          doubt
		removals, left int
	}{
		"orphans":           {first: expected, removals: many + 1},
		"live uploads":      {first: ofUpload, removals: 1, left: many},
		"all are refused":   {first: expected, doubt: doubt{inUse: true}, removals: many + 1, left: many + 1},
		"all removals fail": {first: expected, doubt: doubt{readOnly: "0"}, removals: many + 1, left: many + 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newStore(0)
				s.shards = map[string][]string{"0": nil} // one data service keeps the test quick
				s.add(many, test.first)
				s.add(1, expected)
				s.set(test.doubt)
				c := s.collector()
				c.liveDataServices = func() ([]string, error) {
					if s.asked["refresh"] > 2 {
						return nil, errors.New("a busy loop") // it would hang the test
					}
					return s.live()
				}
				go c.Run(t.Context())
				synctest.Wait()
				require.Equal(t, test.left, s.count(), "the next pass does not resume: is c.finishPass called?")
				require.Equal(t, test.removals, s.asked["remove"], "the passes do not try each orphan exactly once")
				time.Sleep(orphanAge - time.Second)
				synctest.Wait()
				require.Equal(t, 1+test.removals/maxFound, s.asked["refresh"],
					"the collector does not pause: is c.resumeAt empty at the end?")
			})
		})
	}
}

// TestOneCannotRemove has a data service with a read-only disk. The other disks must not fill up because of it.
func TestOneCannotRemove(t *testing.T) {
	s := newStore(0)
	s.add(10, expected)
	s.set(doubt{readOnly: "2"})
	h := &history{store: s, versions: numbered("x", 1, 2)}
	c := h.keeping(1)
	require.ErrorIs(t, c.RunOnce(t.Context()), errGarbageRemains)
	require.Equal(t, 10, s.count())
	require.Equal(t, numbered("x", 2), h.versions)
	require.Contains(t, c.state.Get().Stopped, "read-only")

	s.set(doubt{})
	require.NoError(t, c.RunOnce(t.Context()))
	require.Zero(t, s.count())
	require.EqualValues(t, 10, c.state.Get().OrphansRemoved)
	require.EqualValues(t, 10*rs.Shards, c.state.Get().BytesFreed)
}

// spy records the steps of a pass.
type spy struct {
	*store
	steps   []string          // without repetitions
	foreign bool              // a step has not got the context of the pass
	during  map[string]func() // by step
	unsaved error             // of saveFirstSeen
}

// spyOn returns a collector whose steps s records, and the context for its pass.
func spyOn(t *testing.T, s *spy) (*Collector, context.Context) {
	c := s.collector()
	c.dataClient, c.metadata, c.firstSeen = s, s, s
	c.references, c.uploads = s, s
	return c, context.WithValue(t.Context(), s, true)
}

func (s *spy) see(ctx context.Context, step string) {
	s.mu.Lock()
	s.steps, s.foreign = slices.Compact(append(s.steps, step)), s.foreign || ctx.Value(s) == nil
	do := s.during[step]
	delete(s.during, step)
	s.mu.Unlock()
	if do != nil {
		do()
	}
}

func (s *spy) Clock(ctx context.Context, address string) (string, error) {
	s.see(ctx, "clocks")
	return s.store.Clock(ctx, address)
}

func (s *spy) Refresh(ctx context.Context) error {
	s.see(ctx, "refresh")
	return s.store.Refresh(ctx)
}

func (s *spy) Referenced(ctx context.Context, hashes []hash.Hash) (es.BlobSet, error) {
	s.see(ctx, "search")
	return s.store.Referenced(ctx, hashes)
}

func (s *spy) ReferencedNow(ctx context.Context, hashes []hash.Hash) (es.BlobSet, error) {
	s.see(ctx, "confirm")
	return s.store.ReferencedNow(ctx, hashes)
}

func (s *spy) Remove(ctx context.Context, address, name, clock, reason string) (int64, error) {
	s.see(ctx, "remove")
	return s.store.Remove(ctx, address, name, clock, reason)
}

func (s *spy) Load(ctx context.Context, v any) error { return s.firstSeen.Load(ctx, v) }

func (s *spy) Save(ctx context.Context, v any) error {
	s.see(ctx, "save")
	if s.unsaved != nil {
		return s.unsaved
	}
	return s.firstSeen.Save(ctx, v)
}

// TestClocksComeFirst checks the order of a pass. If it were frozen between the last search and the clocks, it would
// miss new versions, and their leases would look old. Each batch needs its own clocks, because they expire.
func TestClocksComeFirst(t *testing.T) {
	s := &spy{store: newStore(1)}
	s.add(batchOrphans+1, expected)
	s.add(1, unexpected)
	c, ctx := spyOn(t, s)
	require.NoError(t, c.pass(ctx), "the pass fails although nothing is wrong")
	steps := slices.DeleteFunc(s.steps, func(step string) bool { return step == "save" })
	require.Equal(t, []string{"refresh", "search", "clocks", "confirm", "remove", "clocks", "confirm", "remove"}, steps,
		"the pass must refresh and search, and then for each batch ask for the time, confirm and remove")
	require.False(t, s.foreign, "a step of the pass does not get ctx, so it cannot be canceled")
}

// TestDoubtEndsPass checks that a pass in doubt leaves no trace. With errGarbageRemains, the caller
// would go on to remove versions and uploads.
func TestDoubtEndsPass(t *testing.T) {
	failure := errors.New("failure")
	for step, d := range map[string]doubt{
		"inventory.ReadClocks": {live: failure}, "c.refresh": {refresh: failure}, "c.findOrphans": {removed: failure},
		"c.confirmOrphans": {referencedNow: failure},
	} {
		s := &spy{store: newStore(1)}
		s.add(1, unexpected)
		c, ctx := spyOn(t, s)
		require.NoError(t, c.pass(ctx), "the pass fails although nothing is wrong")
		s.add(1, expected)
		c.resumeAt, s.steps = "00", nil
		c.liveDataServices = func() ([]string, error) { // the counter and the search still get an answer
			addresses, _ := s.live()
			if !slices.Contains(s.steps, "search") {
				return addresses, nil
			}
			return addresses, d.live
		}
		s.set(doubt{refresh: d.refresh, removed: d.removed, referencedNow: d.referencedNow})
		err := c.pass(ctx)
		require.ErrorContains(t, err, "failure", "the pass does not return the error of %s", step)
		require.NotErrorIs(t, err, errGarbageRemains, "the error of %s wraps errGarbageRemains, but the pass has not reached its end", step)
		require.NotContains(t, s.steps, "remove", "the pass removes orphans although %s has failed", step)
		require.NotContains(t, s.steps, "save", "the pass calls c.finishPass although %s has failed", step)
		require.Equal(t, "00", c.resumeAt, "the pass changes c.resumeAt although %s has failed", step)
	}
}

// TestPassReachesItsEnd lets each of the last steps fail. The others must still happen.
func TestPassReachesItsEnd(t *testing.T) {
	for step, test := range map[string]struct {
		unexpected int
		readOnly   string
		unsaved    error
		want       string
		left       int // shards
	}{
		"c.checkUnexpectedLimit": {unexpected: 10, want: "MAINTENANCE_FORCE", left: 11 * rs.Shards},
		"c.removeOrphans":        {unexpected: 1, readOnly: "2", want: "read-only", left: rs.Shards + 2},
		"c.saveFirstSeen":        {unexpected: 1, unsaved: errors.New("cannot save"), want: "cannot save", left: rs.Shards},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := &spy{store: newStore(0)}
			s.add(test.unexpected, unexpected)
			c, ctx := spyOn(t, s)
			c.resumeAt = "00"
			require.NoError(t, c.pass(ctx), "the pass fails although nothing is wrong")
			require.Empty(t, c.resumeAt, "a pass that has nothing to remove does not call c.finishPass")
			time.Sleep(orphanAge)
			s.add(1, expected)
			s.add(1, unexpected) // too young to go, so there is something to remember
			s.set(doubt{readOnly: test.readOnly})
			c.resumeAt, s.steps, s.unsaved = "00", nil, test.unsaved
			err := c.pass(ctx)
			require.ErrorContains(t, err, test.want, "the pass does not return the error of %s", step)
			require.ErrorIs(t, err, errGarbageRemains, "the error of %s does not wrap errGarbageRemains", step)
			require.Equal(t, test.left, s.count(), "if %s fails, the pass does not remove exactly what it may", step)
			require.Contains(t, s.steps, "save", "if %s fails, the pass does not call c.finishPass", step)
			require.Empty(t, c.resumeAt, "if %s fails, the pass does not note where the next one resumes", step)
		})
	}
}

// TestResumesAfterTooMany checks that unexpected orphans which fill a pass do not hide the expected ones behind them.
func TestResumesAfterTooMany(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStore(0)
		s.shards = map[string][]string{"0": nil} // one data service keeps the test quick
		s.add(maxFound, unexpected)
		s.add(1, expected)
		c := s.collector()
		c.cfg.OrphanAge, c.cfg.UploadAge = 0, 0 // the orphans are old enough at once
		require.ErrorIs(t, c.pass(t.Context()), errGarbageRemains, "the error for too many orphans does not wrap errGarbageRemains")
		require.NotEmpty(t, c.resumeAt, "if c.checkUnexpectedLimit fails, the pass does not note where the next one resumes")
	})
}

// TestResumedPassRemembersAMissedDataService lets a data service come back between two passes. The
// second one begins in the middle of the store, so it leaves some of the pieces on that disk.
func TestResumedPassRemembersAMissedDataService(t *testing.T) {
	s := newStore(0)
	s.records = []es.Record{{Upload: "old", Number: 1, Ended: true}}
	c := s.collector()

	c.state.NoteUp([]string{"6"}, time.Hour)
	require.NoError(t, c.pass(t.Context()))
	c.resumeAt = "80" // as if that pass had found more than maxFound orphans

	s.shards["6"] = nil
	require.NoError(t, c.RunOnce(t.Context()))
	require.Empty(t, s.removedRecords, "records are removed although an earlier pass has missed a data service")
}

// TestCandidateIsStoredAgain adds a version after the first search. Its lease may be over when the clocks are read, so
// only the second search protects its blob.
func TestCandidateIsStoredAgain(t *testing.T) {
	s := &spy{store: newStore(0)}
	s.add(2, expected)
	storedAgain, _, err := rs.ParseName(s.shards["0"][0])
	require.NoError(t, err)
	addVersion := func() { s.referenced[storedAgain] = es.Reference{} }
	s.during = map[string]func(){"clocks": addVersion}

	c, ctx := spyOn(t, s)
	require.NoError(t, c.pass(ctx), "the pass fails although nothing is wrong")
	require.Equal(t, []string{rs.Name(storedAgain, 0)}, s.shards["0"],
		"the pass does not remove exactly the orphans that c.confirmOrphans returns")
}

// TestNoClockNoRemoval has data services that list their shards, and then stop responding.
func TestNoClockNoRemoval(t *testing.T) {
	s := newStore(0)
	s.add(1, expected)
	s.set(doubt{clocks: true})

	require.ErrorContains(t, s.collector().pass(t.Context()), "cannot read the clock")
	require.NotContains(t, s.asked, "remove")
}

// TestBatches has an orphan in each partition. The larger the store, the fewer of them share a search.
func TestBatches(t *testing.T) {
	var orphans []inventory.Blob
	for partition := range numPartitions {
		orphans = append(orphans, inventory.Blob{Hash: hash.Hash{byte(partition)}})
	}

	for numBlobs, want := range map[int64]int{1000: 1, 4 * batchBlobs: 4, 1000 * batchBlobs: numPartitions} {
		found := candidates{expected: orphans[100:], unexpected: orphans[:100], numBlobs: numBlobs}
		batches := newStore(0).collector().batches(found)
		require.Len(t, batches, want)
		require.Equal(t, orphans, slices.Concat(batches...), "the batches must have each orphan once, sorted")
	}
}

// TestCanceledPassStops checks that maintenance can be stopped in the middle of its removals.
func TestCanceledPassStops(t *testing.T) {
	s := &spy{store: newStore(0)}
	s.add(3, expected)
	c, ctx := spyOn(t, s)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s.during = map[string]func(){"remove": cancel}
	require.ErrorContains(t, c.pass(ctx), "canceled", "a pass that was canceled does not return that error")
	require.Equal(t, 2*rs.Shards, s.count(), "the pass goes on removing after ctx is done")
}
