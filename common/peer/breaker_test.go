package peer

import (
	"context"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func newTestBreaker() *breaker { return &breaker{circuits: map[string]*circuit{}} }

// TestProbe checks that the circuit of a data service stays open until it answers a probe.
func TestProbe(t *testing.T) {
	probed := make(chan struct{}, 10)
	mayRespond := make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		probed <- struct{}{}
		<-mayRespond
	}))
	defer server.Close()
	address := server.Listener.Addr().String()

	client := New(nil)
	require.NoError(t, client.breaker.allow(address))

	client.breaker.recordTimeout(address, StallTimeout)
	require.ErrorIs(t, client.breaker.allow(address), ErrTimedOut)
	require.NoError(t, client.breaker.allow("another"))

	ctx, cancel := context.WithCancel(t.Context())
	var probing sync.WaitGroup
	probing.Go(func() { client.Probe(ctx) })
	<-probed
	require.Error(t, client.breaker.allow(address), "the circuit has closed before the response")

	close(mayRespond)
	isAllowed := func() bool { return client.breaker.allow(address) == nil }
	require.Eventually(t, isAllowed, 10*time.Second, probeInterval/10)

	cancel()
	probing.Wait()
}

// TestSlowIsNotHung checks that the circuit stays closed if a data service has just responded to
// another request.
func TestSlowIsNotHung(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		breaker := newTestBreaker()
		breaker.recordResponse("a")

		time.Sleep(StallTimeout - time.Nanosecond)
		breaker.recordTimeout("a", StallTimeout)
		require.NoError(t, breaker.allow("a"))

		time.Sleep(time.Nanosecond)
		breaker.recordTimeout("a", StallTimeout)
		require.Error(t, breaker.allow("a"))
	})
}

// TestOverload checks that all circuits close if more than two data services time out.
func TestOverload(t *testing.T) {
	breaker := newTestBreaker()
	breaker.recordTimeout("a", StallTimeout)
	breaker.recordTimeout("b", StallTimeout)
	require.Error(t, breaker.allow("a"))
	require.Error(t, breaker.allow("b"))

	breaker.recordTimeout("c", StallTimeout)
	for _, address := range []string{"a", "b", "c"} {
		require.NoError(t, breaker.allow(address))
	}
}
