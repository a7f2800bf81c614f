package rest

import (
	"fmt"
	"maps"
	"math"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tests/s3"
	"gostore/tests/suite"
	"gostore/tools/cluster"
)

// settleTime is how long a store gets to finish its first work.
const settleTime = 5 * time.Minute

// restForAnHour leaves a store with a standby alone. If it fails, a program has got a new loop, or an
// old one runs more often. Before you raise a budget, try to check the fact only when something
// depends on it: see package fresh.
func restForAnHour(t *testing.T, given *suite.Store) {
	needSimulation(t, given)
	s := start(t, given)
	standby := s.StartStandby(t)
	s.rest()
	time.Sleep(settleTime)

	before := goroutines()
	all := s.measure(append(s.Cluster.All(), standby), func() { time.Sleep(time.Hour) })
	requireKnownLoops(t, before, goroutines())

	s.checkBudgets(all, time.Hour, atRest())
	checkBudget(t, "a standby", all[standby], time.Hour, standbyAtRest())

	// The first requests after the hour need no second attempt.
	s.RequireObject(t, photo, s.body)
	suite.RequireStatus(t, http.StatusOK, s.put(s.API[1]))
	require.NoError(t, s.checkAdmin(0, "^healthy", "status"))
}

// restWithQuota checks that a quota and an open upload keep no program busy.
func restWithQuota(t *testing.T, given *suite.Store) {
	const period = 10 * time.Minute

	needSimulation(t, given)
	s := start(t, given)
	bucket := s3.NewBucket(t, s.Store)
	s3.SetQuota(t, s.Store, bucket.Name, 1000)
	bucket.Owner(t, 0).Want(t, "200", "PUT /key", "body")
	s3.BeginUpload(t, bucket.Owner(t, 1), "/parts", "body")
	s.rest()
	time.Sleep(settleTime)

	all := s.measure(s.Cluster.All(), func() { time.Sleep(period) })
	s.checkBudgets(all, period, atRest().plus(forQuota()))
}

// restWithHealthChecks asks each program for its health as often as compose does. Each may fetch what
// it reports, but must not wake its other checks, or another program.
func restWithHealthChecks(t *testing.T, given *suite.Store) {
	const (
		period   = 10 * time.Minute
		interval = 10 * time.Second
	)

	needSimulation(t, given)
	s := start(t, given)
	s.rest()
	time.Sleep(settleTime)

	all := s.measure(s.Cluster.All(), func() {
		ticks := time.Tick(interval)
		for range period / interval {
			for _, p := range s.Cluster.All() {
				suite.RequireStatus(t, http.StatusOK, s.Send(t, http.MethodGet, p.URL()+"/healthz", nil), p.Name)
			}
			<-ticks
		}
	})
	s.checkBudgets(all, period, atRest().plus(forHealthChecks()))
}

// restThenCrowd ends a silence with many requests at the same time. They must share each fetch.
func restThenCrowd(t *testing.T, given *suite.Store) {
	const clients = 20

	needSimulation(t, given)
	s := start(t, given)
	bucket := s3.NewBucket(t, s.Store)
	s3.SetQuota(t, s.Store, bucket.Name, 1000)
	user := s.newAccount(bucket)
	s.rest()

	crowd := func(request func(i int) (suite.Answer, error)) map[*cluster.Process]counts {
		return s.measure(s.Cluster.All(), func() {
			var requests sync.WaitGroup
			for i := range clients {
				requests.Go(func() {
					got, err := request(i)
					assert.NoError(t, err)
					assert.Equal(t, http.StatusOK, got.Status, "%s", got.Body)
				})
			}
			requests.Wait()
		})
	}

	all := crowd(func(i int) (suite.Answer, error) {
		return user.Do(t.Context(), http.MethodPut, fmt.Sprint("/key", i), "body")
	})
	requireFetchedOnce(t, all[s.Cluster.API[0]], fetchesOfWrite())

	s.rest()
	all = crowd(func(int) (suite.Answer, error) {
		return s.Do(t.Context(), http.MethodGet, s.Cluster.Maintenance.URL()+"/report", nil)
	})
	requireFetchedOnce(t, all[s.Cluster.Maintenance], fetchesOfReport())
}

// requireFetchedOnce checks that each kind of request was sent, and no more often than one fetch needs.
func requireFetchedOnce(t *testing.T, got, oneFetch counts) {
	t.Helper()
	for kind, limit := range oneFetch {
		assert.Positive(t, got[kind], "%s: the fact was not fetched", kind)
		assert.LessOrEqual(t, got[kind], limit, "%s: the requests have not shared a fetch", kind)
	}
}

// restThenProbes checks that a disk is probed every second while it is in use, and only then. Otherwise
// its heartbeats would go on after it has begun to hang.
func restThenProbes(t *testing.T, given *suite.Store) {
	const seconds = 20

	needSimulation(t, given)
	s := start(t, given)
	requireProbes := func(least, most int, during func()) {
		t.Helper()
		for p, got := range s.measure(s.Cluster.Data, during) {
			require.GreaterOrEqual(t, got[probe], least, p.Name)
			require.LessOrEqual(t, got[probe], most, p.Name)
		}
	}
	wait := func() { time.Sleep(seconds * time.Second) }

	s.rest()
	requireProbes(seconds-2, seconds+1, func() {
		for range 2 * seconds {
			s.Put(t, suite.NewName(), suite.NewBody(suite.Wide))
			time.Sleep(time.Second / 2)
		}
	})

	// One slow request is a use too.
	s.rest()
	body := suite.NewBody(4 * suite.Stripe)
	put := s.BeginPut(t, s.API[0], suite.NewName(), body, 3*suite.Stripe)
	requireProbes(2, 5, func() { time.Sleep(4 * time.Second) })
	put.Write(t, body[3*suite.Stripe:])
	_, err := put.Answer(time.Minute)
	require.NoError(t, err)

	wait()
	requireProbes(0, 2, wait)
}

func (s *store) checkBudgets(all map[*cluster.Process]counts, period time.Duration, limits budgets) {
	s.t.Helper()
	checkBudget(s.t, "a data service", highest(all, s.Cluster.Data...), period, limits.data)
	checkBudget(s.t, "an API service", highest(all, s.Cluster.API...), period, limits.api)
	checkBudget(s.t, "maintenance", all[s.Cluster.Maintenance], period, limits.maintenance)
}

// checkBudget logs what a program has done in a period, and fails the test if the budget does not allow that.
func checkBudget(t *testing.T, program string, got counts, period time.Duration, budget []allowance) {
	t.Helper()
	perHour := counts{}
	for _, allowed := range budget {
		perHour[allowed.kind] += allowed.perHour
	}

	var table strings.Builder
	total := 0
	for _, kind := range slices.Sorted(maps.Keys(got)) {
		// The period may begin just before a round, and end just after another. Some are two minutes apart.
		limit := int(math.Ceil(float64(perHour[kind]) * (period + 2*time.Minute).Hours()))
		if got[kind] > limit {
			t.Errorf("%s: %q %d times in %v, but its budget is %d", program, kind, got[kind], period, limit)
		}

		total += got[kind]
		fmt.Fprintf(&table, "%6d of %5d  %s\n", got[kind], limit, kind)
	}
	t.Logf("%s in %v: %d\n%s", program, period, total, &table)
}
