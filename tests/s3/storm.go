package s3

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"gostore/tests/suite"
)

// In a storm, a request without a response may take effect at any later time, or never. So each race has a version of
// its own, and only two things count. A lock counts from its acknowledgement until its date, or until a client sends
// a request that may end it. A removal counts when a response shows it. All processes share one clock.

const (
	lockRacers = 4
	// minWaiting is how many locked versions stay for later attacks, and for maintenance.
	minWaiting = 50
	// maxHeadStart is about the time that a request takes, so that either side may win a race.
	maxHeadStart = 10 * time.Millisecond
)

// LockRaces is a guest of the storm. Its clients set, extend and release locks, while others try to remove the
// versions. No acknowledged lock may be broken.
type LockRaces struct {
	bucket *Bucket
	owners []User // one for each API service
	losses *suite.Losses

	mu       sync.Mutex
	waiting  []*racedVersion // they are locked, and no client uses them now
	outcomes map[string]int  // of the requests in races, such as "S3 DELETE: 403"
}

// NewLockRaces returns the guest of the storm that uses object lock.
func NewLockRaces(t *testing.T, s *suite.Store) suite.Guest {
	return NewLockRacesWithLosses(t, s, &suite.Losses{})
}

// NewLockRacesWithLosses is like NewLockRaces, for a store whose index is lost now and then.
func NewLockRacesWithLosses(t *testing.T, s *suite.Store, losses *suite.Losses) *LockRaces {
	l := &LockRaces{bucket: NewVersionedBucket(t, s), losses: losses, outcomes: map[string]int{}}
	l.owners = []User{l.bucket.Owner(t, 0), l.bucket.Owner(t, 1)}

	l.owners[0].Want(t, "200", "PUT ?object-lock",
		"<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled></ObjectLockConfiguration>")
	return l
}

// Run implements suite.Guest.
func (l *LockRaces) Run(ctx context.Context) error {
	random := suite.NewRandom(rand.Uint64())

	var racers errgroup.Group
	for range lockRacers {
		racers.Go(func() error {
			for ; ctx.Err() == nil; suite.PauseUpTo(ctx, time.Second) {
				if err := l.Act(ctx, random); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return racers.Wait()
}

// Act runs one race, and attacks the version of an earlier one. It returns an error if a lock is broken. random must
// be safe for concurrent use.
func (l *LockRaces) Act(ctx context.Context, random *rand.Rand) error {
	return cmp.Or(l.raceNewVersion(ctx, random), l.revisit(ctx, random))
}

// lockRace is the story of one version.
type lockRace struct {
	first    raceLock // from its PUT; may be zero
	second   raceLock // is set during the race
	releases bool     // the first is released during the race, which must not harm the second
}

func randomLockRace(random *rand.Rand) lockRace {
	var none raceLock
	now := time.Now().Truncate(time.Second)
	hold := raceLock{mode: raceHold}
	governance := raceLock{"GOVERNANCE", now.Add(time.Hour)}
	longer := raceLock{"GOVERNANCE", now.Add(2 * time.Hour)}
	ending := raceLock{"COMPLIANCE", now.Add(2 * time.Second)}
	compliance := raceLock{"COMPLIANCE", now.Add(20 * time.Second)}

	all := []lockRace{
		{none, hold, false}, {none, governance, false}, {none, compliance, false},
		{governance, longer, false}, {ending, compliance, false}, {ending, hold, false},
		{hold, governance, true}, {hold, compliance, true}, {governance, hold, true},
	}
	return all[random.IntN(len(all))]
}

// raceNewVersion adds a version. Then it sets a lock while other requests attack the version.
func (l *LockRaces) raceNewVersion(ctx context.Context, random *rand.Rand) error {
	began := time.Now()
	race := randomLockRace(random)
	v := &racedVersion{races: l, random: random, key: suite.NewName()}
	if !v.put(ctx, race.first) {
		return nil
	}

	if race.first.mode == "COMPLIANCE" { // race at its end
		time.Sleep(time.Until(race.first.until) - maxHeadStart)
	}

	requests := []func(){func() { v.lock(ctx, race.second) }}
	if race.releases {
		v.promises = nil
		requests = append(requests, func() { v.release(ctx, race.first) })
	}

	bypass := race.second.mode != "GOVERNANCE" // it must not help against the others
	for range 2 {
		requests = append(requests, func() { v.attack(ctx, bypass) })
	}
	runAtOnce(random, requests)

	v.look(ctx)
	v.raced = suite.PeriodSince(began)
	if err := v.brokenPromise(); err != nil {
		return err
	}

	l.keep(v)
	return nil
}

// runAtOnce sends some requests at about the same time, and waits for all.
func runAtOnce(random *rand.Rand, requests []func()) {
	var running sync.WaitGroup
	for _, request := range requests {
		delay := time.Duration(random.Int64N(int64(maxHeadStart)))
		running.Go(func() {
			time.Sleep(delay)
			request()
		})
	}
	running.Wait()
}

// revisit attacks the version of an earlier race again. It may then release and remove it.
func (l *LockRaces) revisit(ctx context.Context, random *rand.Rand) error {
	v := l.takeAny(random)
	if v == nil {
		return nil
	}
	v.random = random

	isGoverned := slices.ContainsFunc(v.promises, func(p raceLock) bool { return p.mode == "GOVERNANCE" })
	v.attack(ctx, !isGoverned)
	v.look(ctx)
	if err := v.brokenPromise(); err != nil {
		return err
	}

	if l.numWaiting() < minWaiting {
		l.keep(v)
	} else {
		v.discard(ctx) // if this fails, Leave tries again
	}
	return nil
}

func (l *LockRaces) numWaiting() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.waiting)
}

// keep lets a version wait for the next attack, if it exists and has a lock.
func (l *LockRaces) keep(v *racedVersion) {
	l.mu.Lock()
	defer l.mu.Unlock()

	if len(v.promises) > 0 && v.goneAt.IsZero() {
		l.waiting = append(l.waiting, v)
	}
}

// takeAny returns a random one of the waiting versions, or nil.
func (l *LockRaces) takeAny(random *rand.Rand) *racedVersion {
	l.mu.Lock()
	defer l.mu.Unlock()

	if len(l.waiting) == 0 {
		return nil
	}
	i := random.IntN(len(l.waiting))
	v := l.waiting[i]
	l.waiting = slices.Delete(l.waiting, i, i+1)
	return v
}

// count notes the outcome of a request.
func (l *LockRaces) count(request, result string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.outcomes[request+": "+result]++
}

// Leave implements suite.Guest. It checks the locks that are left, after maintenance has had its chance to remove
// their versions. Then it empties the bucket.
func (l *LockRaces) Leave(t *testing.T) {
	l.bucket.store.AwaitPasses(t, 1)
	l.RequireUnbroken(t)

	suite.Eventually(t, suite.MaintenanceTimeout, func() error { return l.discardAll(t.Context()) })
}

// RequireUnbroken checks the locks that are left, and that the races have had every outcome. No client may be running.
func (l *LockRaces) RequireUnbroken(t *testing.T) {
	t.Logf("%d versions are still locked; requests in races: %v", len(l.waiting), l.outcomes)
	require.NotEmpty(t, l.waiting)
	for _, outcome := range []string{
		"lock: 200", "lock: 404", "release: 200", "clear: 403", "overwrite: 200",
		"S3 DELETE: 204", "S3 DELETE: 403", "native DELETE: 204", "native DELETE: 403", "DeleteObjects: 403",
	} {
		require.Contains(t, l.outcomes, outcome, "the storm has not tested that")
	}

	for _, v := range l.waiting {
		suite.Eventually(t, suite.MaintenanceTimeout, func() error {
			if !v.look(t.Context()) {
				return fmt.Errorf("cannot read %s", v.path())
			}
			return nil
		})
		require.NoError(t, v.brokenPromise())
	}
}

// discardAll releases and removes all versions in the bucket. It returns nil only if there were none.
func (l *LockRaces) discardAll(ctx context.Context) error {
	var left error
	random := suite.NewRandom(rand.Uint64())
	all := minio.ListObjectsOptions{WithVersions: true, Recursive: true}

	for listed := range l.bucket.Clients[0].Client.ListObjects(ctx, l.bucket.Name, all) {
		if listed.Err != nil {
			return listed.Err
		}

		v := &racedVersion{races: l, random: random, key: listed.Key, id: listed.VersionID}
		left = fmt.Errorf("the bucket has had %s, whose DELETE gets %d", v.path(), v.discard(ctx))
	}
	return left
}
