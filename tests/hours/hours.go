// Package hours runs a store with default settings for hours of simulated time. A seed chooses what
// the clients do, and the faults. After each round the store must become healthy by itself.
//
// The seed does not schedule goroutines, so a seed that has failed may pass next time.
//
//	go test ./v12 -run TestChapter/Hours -v
//	go test ./v12 -run TestChapter/Hours -v -long -seed 7 -timeout 1h
package hours

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/common/service"
	"gostore/tests/s3"
	"gostore/tests/suite"
	"gostore/tools/cluster"
)

// The store's defaults. The test does not set them.
const (
	orphanAge = time.Hour
	deadAge   = 15 * time.Minute
)

const (
	// shortSeed is the seed without -long and -seed.
	shortSeed = 1

	// maxClientPause is the longest time between two actions of a client.
	maxClientPause = 3 * time.Second
	// clientPatience is how long an action may take.
	clientPatience = 30 * time.Second
)

// Tests lists the tests. The linter reports an unlisted test as unused.
func Tests() []suite.Test {
	return suite.Since(12, []suite.Test{
		{Name: "Hours", Run: hours, Needs: suite.OwnStore | suite.Simulated},
	})
}

// hours lets clients work through one fault after another. If it fails, a store with default
// settings has broken a promise: see the last events before the message.
func hours(t *testing.T, s *suite.Store) {
	if !s.IsSimulated() {
		s.Skip(t, "takes hours, unless it is simulated: that needs STACK=embedded, and neither -processes nor -tls")
	}

	seed := chooseSeed(t)
	r := newRun(t, s, seed)

	plan := planShort
	if suite.IsLong() {
		plan = planLong
	}
	for _, round := range plan(r.random) {
		r.play(round)
	}

	r.requireEnoughWork()
	r.requireSwept()
	r.requireDeletedGone()
	r.requireRedundant()
}

// chooseSeed returns the seed of this run, and logs how to repeat it.
func chooseSeed(t *testing.T) uint64 {
	seed := uint64(shortSeed)
	flags := "-timeout 1h"
	if suite.IsLong() {
		seed = 1 + rand.Uint64N(1_000_000_000)
		flags += " -long"
	}
	if suite.Seed() != 0 {
		seed = suite.Seed()
	}

	t.Logf("seed %d; to repeat: STACK=embedded go test ./v12 -run TestChapter/Hours %s -seed %[1]d", seed, flags)
	return seed
}

// run is the state of the test.
type run struct {
	*suite.Store
	t     *testing.T
	began time.Time

	// random makes the plan. Whatever depends on the store's responses has a generator of its own,
	// so that the plan depends only on the seed.
	random *rand.Rand

	maintenance []*cluster.Process // the active program and its standby, in any order
	withoutDisk *cluster.Process   // or nil
	complete    time.Time          // the latest journal.complete that a report has shown
	losses      *suite.Losses

	writers *suite.Writers
	locks   *s3.LockRaces
	files   *files
}

// newRun starts a store and prepares its clients.
func newRun(t *testing.T, s *suite.Store, seed uint64) *run {
	// The others can take over the shards of a dead data service only if six are left.
	s = s.Another(t, func(cfg *cluster.Config) {
		cfg.DataServices = s.NewAddresses(t, suite.Shards+1)
	})

	standby := s.StartStandby(t)
	t.Cleanup(func() {
		if t.Failed() { // the suite shows only the other logs
			logEnd(t, standby)
		}
	})

	losses := &suite.Losses{}
	r := &run{
		Store:       s,
		t:           t,
		began:       time.Now(),
		random:      suite.NewRandom(seed),
		maintenance: []*cluster.Process{s.Cluster.Maintenance, standby},
		losses:      losses,
		writers:     suite.NewWriters(s, s3.AllWays(t, s), losses),
		locks:       s3.NewLockRacesWithLosses(t, s, losses),
		files:       newFiles(t, s, losses),
	}
	r.writers.NewBody = newBody

	r.awaitCalm()
	return r
}

// newBody returns random bytes whose hash is in one of the last partitions. The collector gets there
// long after its decision. Few partitions also save real time, because a data service checks each
// of them every second.
func newBody(size int) []byte {
	const firstPartition = 0xf0
	for {
		body := suite.NewBody(size)
		if hash.Of(body)[0] >= firstPartition {
			return body
		}
	}
}

// logEnd logs the last lines in the log of a maintenance program, except those for the test's own requests.
func logEnd(t *testing.T, p *cluster.Process) {
	const maxLines = 20

	isOurs := func(line string) bool { return strings.Contains(line, "path=/report") }
	lines := slices.DeleteFunc(strings.Split(p.LogTail(), "\n"), isOurs)
	last := lines[max(0, len(lines)-maxLines):]
	t.Logf("the log of %s ends with:\n%s", p.Name, strings.Join(last, "\n"))
}

// event logs what happens now. The time of day is the one in the logs of the services.
func (r *run) event(format string, args ...any) {
	elapsed := time.Since(r.began).Round(time.Second)
	line := fmt.Sprintf("%s %8v  %s\n", time.Now().Format(timeFormat), elapsed, fmt.Sprintf(format, args...))
	_, _ = fmt.Fprint(r.t.Output(), line) // never fails
}

// play runs one round. The clients work only around its faults, because their requests take real time.
func (r *run) play(round round) {
	began := time.Now()
	random := suite.NewRandom(round.seed)

	stopClients := r.startClients(random)
	defer stopClients()
	time.Sleep(between(random, 5*time.Second, 10*time.Second))

	first := round.first(r, chooser{random: random})
	time.Sleep(between(random, time.Second, 30*time.Second))

	if round.second != nil {
		second := round.second(r, chooser{random: random, spared: first.target})
		time.Sleep(between(random, time.Second, 30*time.Second))
		second.end()
	}

	if first.await != nil {
		time.Sleep(between(random, 5*time.Second, 10*time.Second))
		stopClients()
		first.await()

		stopClients = r.startClients(random)
		defer stopClients()
	}

	time.Sleep(between(random, time.Second, 10*time.Second))
	first.end()
	time.Sleep(between(random, 5*time.Second, 10*time.Second))
	stopClients()

	r.awaitCalm()
	require.NoError(r.t, r.files.checkChangedSince(r.t.Context(), began))
	require.False(r.t, r.t.Failed(), "a client has seen a broken promise")

	time.Sleep(time.Until(began.Add(round.length)))
}

// action is one thing that a client does. A failed request is not an error, but a broken promise is.
type action func(ctx context.Context, random *rand.Rand) error

// startClients lets the clients work. stop waits until each has ended its action, and may be called again.
func (r *run) startClients(random *rand.Rand) (stop func()) {
	actions := []action{r.writers.Act, r.writers.Act, r.locks.Act, r.files.act, r.files.act, r.files.act, r.files.act}

	clients := service.NewGroup(r.t.Context())
	for _, act := range actions {
		seeds := suite.NewRandom(random.Uint64())
		clients.Go(func(ctx context.Context) {
			for ctx.Err() == nil && !r.t.Failed() {
				r.perform(act, suite.NewRandom(seeds.Uint64()))
				time.Sleep(between(seeds, 0, maxClientPause))
			}
		})
	}
	return clients.Stop
}

// perform runs one action, and fails the test if that finds a broken promise.
func (r *run) perform(act action, random *rand.Rand) {
	ctx, cancel := context.WithTimeout(r.t.Context(), clientPatience)
	defer cancel()

	if err := act(ctx, random); err != nil {
		r.event("BROKEN: %v", err)
		r.t.Fail()
	}
}

// between returns a random duration in whole milliseconds.
func between(random *rand.Rand, least, most time.Duration) time.Duration {
	extra := random.Int64N((most - least).Milliseconds())
	return least + time.Duration(extra)*time.Millisecond
}

// pick returns a random element.
func pick[T any](random *rand.Rand, list []T) T { return list[random.IntN(len(list))] }
