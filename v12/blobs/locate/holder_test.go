package locate

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/cluster/placement"
	"gostore/common/rabbitmq"
)

func yes(address string) string { return `{"address":"` + address + `","shards":[0]}` }
func no(address string) string  { return `{"address":"` + address + `","shards":[]}` }

// search is a call of collectHolders. Its replies arrive one after the other, with a pause before
// each.
type search struct {
	when    string // describes the case in a failure message
	live    []string
	replies []string

	wantHolder   string // of shard 0
	wantComplete bool   // if so, the last reply ends the search; otherwise ctx does
}

// TestCollectHolders checks the result of collectHolders, and that it comes neither too early nor
// too late.
func TestCollectHolders(t *testing.T) {
	const (
		a        = "a:1"
		b        = "b:1"
		c        = "c:1"
		stranger = "x:1" // sends no heartbeats
	)
	searches := []search{
		{
			when:         "no data service is live",
			wantComplete: true,
		},
		{
			when:       "one says yes and the others are silent",
			live:       []string{a, b, c},
			replies:    []string{yes(b)},
			wantHolder: b,
		},
		{
			when:         "a yes follows a no",
			live:         []string{a, b, c},
			replies:      []string{no(a), yes(c), no(b)},
			wantHolder:   c,
			wantComplete: true,
		},
		{
			when:         "all say no",
			live:         []string{a, b, c},
			replies:      []string{no(a), no(c), no(b)},
			wantComplete: true,
		},
		{
			when: "all are silent",
			live: []string{a, b},
		},
		{
			when:    "one says no twice and one is silent",
			live:    []string{a, b},
			replies: []string{no(a), no(a)},
		},
		{
			when:         "a stranger says yes",
			live:         []string{a},
			replies:      []string{yes(stranger), no(a)},
			wantComplete: true,
		},
		{
			when:         "a stranger says no and the holder is slow",
			live:         []string{a},
			replies:      []string{no(stranger), yes(a)},
			wantHolder:   a,
			wantComplete: true,
		},
		{
			when:    "only strangers reply",
			live:    []string{a},
			replies: []string{no(stranger), yes(stranger)},
		},
		{
			when:         "malformed replies come first",
			live:         []string{a},
			replies:      []string{"", "{", "[]", "null", "{}", yes(a)},
			wantHolder:   a,
			wantComplete: true,
		},
		{
			when:         "a reply is half malformed",
			live:         []string{a},
			replies:      []string{`{"address":"a:1","shards":1}`, yes(a)},
			wantHolder:   a,
			wantComplete: true,
		},
		{
			when:    "a no follows a stranger's yes",
			live:    []string{a, b},
			replies: []string{yes(stranger), `{"address":"a:1"}`},
		},
		{
			when:         "the only reply does not have the field shards",
			live:         []string{a},
			replies:      []string{`{"address":"a:1"}`},
			wantComplete: true,
		},
	}

	for _, s := range searches {
		// Only ctx says how long to wait, so try a shorter and a longer time than usual.
		synctest.Test(t, func(t *testing.T) { s.run(t, timeout/2) })
		synctest.Test(t, func(t *testing.T) { s.run(t, 2*timeout) })
	}
}

// run calls collectHolders, cancels its context after cancelAfter, and checks the result.
func (s search) run(t *testing.T, cancelAfter time.Duration) {
	start := time.Now()
	pause := cancelAfter / 10

	replies := make(chan rabbitmq.Message, len(s.replies))
	for i, reply := range s.replies {
		delay := time.Duration(i+1) * pause
		timer := time.AfterFunc(delay, func() { replies <- message(reply) })
		defer timer.Stop()
	}

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	timer := time.AfterFunc(cancelAfter, cancel)
	defer timer.Stop()

	var locations placement.Locations
	var complete bool
	live := slices.Clone(s.live)
	done := make(chan struct{})
	go func() {
		defer close(done)
		var atHome, except placement.Locations
		locations, _, complete = newTestLocator().collectHolders(ctx, replies, live, atHome, except)
	}()

	select {
	case <-done:
	case <-time.After(time.Hour):
		t.Fatalf("collectHolders still waits after ctx is done, when %s", s.when)
	}

	holder := locations[0]
	require.Equal(t, s.wantHolder, holder, "the holder is %q instead of %q when %s", holder, s.wantHolder, s.when)
	require.Equal(t, s.wantComplete, complete, "complete is %t when %s", complete, s.when)

	wantTime := cancelAfter
	if s.wantComplete {
		wantTime = time.Duration(len(s.replies)) * pause
	}
	took := time.Since(start)
	require.Equal(t, wantTime, took, "collectHolders returns after %v instead of %v when %s", took, wantTime, s.when)
	require.Equal(t, s.live, live, "collectHolders changes the slice of its caller")
}

// TestOperatorIsTold checks that collectHolders logs a malformed reply, and counts the replies that
// are missing.
func TestOperatorIsTold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		locator := newTestLocator()
		locator.log = slog.New(slog.NewTextHandler(&log, nil))

		ctx, cancel := context.WithTimeout(t.Context(), timeout)
		defer cancel()
		replies := queuedReplies("{", no("a:1"))
		var atHome, except placement.Locations
		locator.collectHolders(ctx, replies, []string{"a:1", "b:1", "c:1"}, atHome, except)

		require.NotEmpty(t, log.String(), "a malformed reply is not logged with l.log")
		require.EqualValues(t, 2, locator.counts.Missing.Get(),
			"l.counts.Missing does not count the two silent data services")
	})
}
