package suite

import (
	"context"
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"gostore/tools/cluster"
	"gostore/tools/gate"
)

// dataServicesHang lets data services hang at each step of a PUT and of a GET. After a timeout, the
// result must be the same as if they had died.
func dataServicesHang(t *testing.T, given *Store) {
	s := given.faulty(t, given.Servers)
	s.requireReadAroundStalls(t)

	readableName, readable := s.PutApart(t, Stripe+1000)
	unreadableName, unreadable := s.PutApart(t, Wide)

	// An API service remembers who was slow, so the GETs use another one than the PUTs.
	api := s.API[1]
	Eventually(t, recoveryTimeout, func() error { return s.TryGet(t.Context(), api, readableName, readable) })

	// All cases wait for their timeouts at the same time.
	faults := []dataFault{failDownloads(readable, twoHangOneIsSlow), failDownloads(unreadable, oneHangsTwoDie)}
	puts := []*hangingPut{{step: uploadBegin}, {step: uploadSend}, {step: uploadCommit}}
	for _, put := range puts {
		faults = append(faults, put.hangOn(s.Cluster.Data[0]))
	}
	s.set(firstOf(faults))

	var putting errgroup.Group
	t.Cleanup(func() { _ = putting.Wait() }) // if a GET fails first
	for _, put := range puts {
		putting.Go(func() error {
			// Repeat the PUT, because on a busy machine one more data service may time out.
			return poll(3*recoveryTimeout, func() error { return put.check(t.Context(), s.Store) })
		})
	}

	err := s.TryGet(t.Context(), api, readableName, readable)
	require.NoError(t, err, "a GET fails although only two shards hang, and a third is slow")

	got := s.Send(t, http.MethodGet, ObjectURL(api, unreadableName), nil)
	RequireError(t, http.StatusServiceUnavailable, got, "a GET in which one data service hangs, and two die")

	require.NoError(t, putting.Wait())
}

// requireReadAroundStalls stalls the downloads of two shards in the second stripe. Parity must take over.
func (s *faultyStore) requireReadAroundStalls(t *testing.T) {
	const blockSize = Stripe / DataShards
	name, body := s.PutApart(t, 3*Stripe)
	files := s.ShardFiles(body)

	for _, file := range files[1:3] {
		stalled := s.gates[s.OwnerOf(t, file)]
		stalled.ShutAfter(blockSize + blockSize/2)
		defer stalled.Open()
	}

	err := s.TryGet(t.Context(), s.API[0], name, body)
	require.NoError(t, err, "a GET fails although only two shards stall, in the second stripe")
}

// twoHangOneIsSlow delays shard 0 beyond the reader's first timeout. A GET must use both parity shards,
// and give shard 0 a second chance.
func twoHangOneIsSlow(ctx context.Context, shard int) (status int) {
	switch shard {
	case 0:
		return delayBy(ctx, time.Second)
	case 1, 2:
		return hang(ctx)
	}
	return 0
}

// oneHangsTwoDie leaves a GET three shards, and a fourth that misses its second chance too.
func oneHangsTwoDie(ctx context.Context, shard int) (status int) {
	switch shard {
	case 0:
		return hang(ctx)
	case 1, 2:
		return gate.HangUp
	}
	return 0
}

// hang holds a request until its sender gives up.
func hang(ctx context.Context) (status int) {
	<-ctx.Done()
	return gate.HangUp
}

// delayBy holds a request for a while, and then lets it pass.
func delayBy(ctx context.Context, delay time.Duration) (status int) {
	select {
	case <-time.After(delay):
		return 0
	case <-ctx.Done():
		return gate.HangUp
	}
}

// hangingPut is a PUT in which one data service hangs at one step.
type hangingPut struct {
	step    dataRequest
	hasHung atomic.Bool
}

// requestID tells the requests of this PUT from those of the others.
func (put *hangingPut) requestID() string { return "hang-at-" + put.step.method() }

// hangOn returns the fault that lets victim hang in this PUT.
func (put *hangingPut) hangOn(victim *cluster.Process) dataFault {
	return func(p *cluster.Process, r *http.Request) (int, string) {
		isOurs := r.Header.Get("X-Request-Id") == put.requestID()
		if !isOurs || p != victim || !put.step.matches(r) {
			return 0, ""
		}

		put.hasHung.Store(true)
		return hang(r.Context()), ""
	}
}

// check puts a new object. It returns nil if the PUT meets the hang, and the object is stored anyway.
func (put *hangingPut) check(ctx context.Context, s *Store) error {
	name := NewName()
	body := NewBody(Wide)
	header := http.Header{"Digest": {digest(body)}, "X-Request-Id": {put.requestID()}}
	what := fmt.Sprint("a PUT in which one data service hangs at ", put.step)

	got, err := s.DoWith(ctx, http.MethodPut, ObjectURL(s.API[0], name), header, body)
	switch {
	case err != nil:
		return fmt.Errorf("%s gets no response: %w", what, err)
	case got.Status != http.StatusOK:
		return fmt.Errorf("%s gets %d instead of 200: %s", what, got.Status, got.Excerpt())
	case !put.hasHung.Load():
		return fmt.Errorf("%s does not use that data service", what)
	}
	return s.TryGet(ctx, s.API[0], name, body)
}
