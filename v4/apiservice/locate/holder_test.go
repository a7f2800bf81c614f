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

	"gostore/common/rabbitmq"
)

func yes(address string) string { return `{"address":"` + address + `","found":true}` }
func no(address string) string  { return `{"address":"` + address + `","found":false}` }

// search is a call of firstHolder. Its replies arrive one after the other, with a pause before each.
type search struct {
	when     string
	live     []string
	replies  []string
	holder   string
	complete bool // if so, the last reply ends the search; otherwise ctx does
}

// TestFirstHolder checks the result of firstHolder, and that it comes neither too early nor too late.
func TestFirstHolder(t *testing.T) {
	const a, b, c, stranger = "a:1", "b:1", "c:1", "x:1"
	for _, s := range []search{
		{"no data service is live", nil, nil, "", true},
		{"one says yes and the others are silent", []string{a, b, c}, []string{yes(b)}, b, true},
		{"a yes follows a no", []string{a, b, c}, []string{no(a), yes(c)}, c, true},
		{"all say no", []string{a, b, c}, []string{no(a), no(c), no(b)}, "", true},
		{"all are silent", []string{a, b}, nil, "", false},
		{"one says no twice and one is silent", []string{a, b}, []string{no(a), no(a)}, "", false},
		{"a stranger says yes", []string{a}, []string{yes(stranger), no(a)}, "", true},
		{"a stranger says no and the holder is slow", []string{a}, []string{no(stranger), yes(a)}, a, true},
		{"only strangers reply", []string{a}, []string{no(stranger), yes(stranger)}, "", false},
		{"malformed replies come first", []string{a}, []string{"", "{", "[]", "null", "{}", yes(a)}, a, true},
		{"a reply is half malformed", []string{a}, []string{`{"address":"a:1","found":1}`, yes(a)}, a, true},
		{"a no follows a stranger's yes", []string{a, b}, []string{yes(stranger), `{"address":"a:1"}`}, "", false},
	} {
		for _, deadline := range []time.Duration{timeout / 2, 2 * timeout} { // only ctx says how long to wait
			synctest.Test(t, func(t *testing.T) { s.check(t, deadline) })
		}
	}
}

func (s search) check(t *testing.T, deadline time.Duration) {
	pause, start := deadline/10, time.Now()
	replies := make(chan rabbitmq.Message, len(s.replies))
	for i, reply := range s.replies {
		defer time.AfterFunc(time.Duration(i+1)*pause, func() { replies <- message(reply) }).Stop()
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	defer time.AfterFunc(deadline, cancel).Stop()
	live, done := slices.Clone(s.live), make(chan struct{})
	var holder string
	var complete bool
	go func() {
		defer close(done)
		holder, complete = newTestLocator().firstHolder(ctx, replies, live)
	}()
	select {
	case <-done:
	case <-time.After(time.Hour):
		t.Fatalf("firstHolder still waits after ctx is done, when %s", s.when)
	}
	require.Equal(t, s.holder, holder, "the holder is %q instead of %q when %s", holder, s.holder, s.when)
	require.Equal(t, s.complete, complete, "complete is %t when %s", complete, s.when)
	if s.complete {
		deadline = time.Duration(len(s.replies)) * pause
	}
	took := time.Since(start)
	require.Equal(t, deadline, took, "firstHolder returns after %v instead of %v when %s", took, deadline, s.when)
	require.Equal(t, s.live, live, "firstHolder changes the slice of its caller")
}

// TestOperatorIsTold checks that firstHolder logs a malformed reply, and counts the replies that are missing.
func TestOperatorIsTold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		l, replies := newTestLocator(), make(chan rabbitmq.Message, 2)
		l.log = slog.New(slog.NewTextHandler(&log, nil))
		replies <- message("{")
		replies <- message(no("a:1"))
		ctx, cancel := context.WithTimeout(t.Context(), timeout)
		defer cancel()
		l.firstHolder(ctx, replies, []string{"a:1", "b:1", "c:1"})
		require.NotEmpty(t, log.String(), "a malformed reply is not logged with l.log")
		require.EqualValues(t, 2, l.counts.Missing.Get(), "l.counts.Missing does not count the two silent data services")
	})
}
