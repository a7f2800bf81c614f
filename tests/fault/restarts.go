package fault

import (
	"context"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/cluster"
)

// rollingRestart restarts every service, one after the other, while clients put and get through a load balancer that
// uses the first API service that listens. At most one request in a hundred may fail, and no object may be unavailable
// for a second.
func rollingRestart(t *testing.T, s *suite.Store) {
	s = s.Another(t, func(*cluster.Config) {})
	s.AwaitSix(t)
	balancer := s.Gates.New(t, s.Cluster.API[0].Address, s.Cluster.API[1].Address)
	s.HTTP.Transport.(*http.Transport).DisableKeepAlives = true // so clients reach a restarted API service at once
	api := "http://" + balancer.Address
	normal := useWhile(t, s, api, func() { time.Sleep(time.Second) })
	restarted := useWhile(t, s, api, func() {
		for _, p := range s.Cluster.All() {
			require.NoError(t, p.Stop())
			require.NoError(t, p.Start())
			require.NoError(t, p.AwaitHealthy(t.Context()))
		}
	})
	requests, failed := 0, []error{}
	for i, r := range restarted {
		suite.RequireAsFast(t, "GET", withoutTimeouts(r.took, len(s.Cluster.Data)), normal[i].took)
		require.Less(t, r.unavailable, time.Second, "failed: %v", r.failed)
		requests, failed = requests+r.requests, append(failed, r.failed...)
	}
	require.LessOrEqual(t, len(failed), 1+requests/100, "of %d requests: %v", requests, failed)
}

// withoutTimeouts takes the locate timeout off the n slowest requests. A data service that has just stopped still
// counts as alive, so each client may wait for it once.
func withoutTimeouts(took []time.Duration, n int) []time.Duration {
	took = slices.Sorted(slices.Values(took))
	for i := max(0, len(took)-n); i < len(took); i++ {
		took[i] = max(0, took[i]-time.Second)
	}
	return took
}

// useWhile puts objects of several sizes, and lets a client use each until do returns.
func useWhile(t *testing.T, s *suite.Store, api string, do func()) (readers []*reader) {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	var reading sync.WaitGroup
	defer reading.Wait()
	defer stop()
	for _, size := range []int{10, 10_000, suite.Stripe, 3 * suite.Stripe} {
		r := &reader{store: s, api: api, name: suite.NewName(), body: suite.NewBody(size)}
		s.Put(t, r.name, r.body)
		readers = append(readers, r)
		reading.Go(func() { r.work(ctx) })
	}
	do()
	return readers
}

// reader is a client that gets one object again and again, and puts others.
type reader struct {
	store       *suite.Store
	api, name   string
	body        []byte
	requests    int
	failed      []error
	took        []time.Duration // time of each successful GET
	unavailable time.Duration   // longest time from the start of a failed GET to that of the next successful one
}

func (r *reader) work(ctx context.Context) {
	for ctx.Err() == nil {
		r.get()
		r.count(r.store.TryPut(context.Background(), r.api, suite.NewName(), suite.NewBody(1+rand.IntN(suite.Stripe))))
	}
}

// get repeats a GET until it succeeds.
func (r *reader) get() {
	first := time.Now()
	for begin := first; ; begin = time.Now() {
		if r.count(r.store.TryGet(context.Background(), r.api, r.name, r.body)) {
			r.took = append(r.took, time.Since(begin))
			r.unavailable = max(r.unavailable, begin.Sub(first))
			return
		}
	}
}

func (r *reader) count(err error) (succeeded bool) {
	r.requests++
	if err != nil {
		r.failed = append(r.failed, err)
	}
	return err == nil
}
