package watch

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/metrics"
	"gostore/tools/cluster"
)

// answered records n requests for an object in the metrics of a service.
func answered(s *metrics.Set, n int, method string, took time.Duration) {
	for range n {
		s.HTTP().Answered(metrics.Request{Handler: "objects", Method: method, Status: 200, Took: took})
	}
}

func totalsOf(t *testing.T, s *metrics.Set) totals {
	t.Helper()
	text := httptest.NewRecorder()
	s.ServeHTTP(text, nil)
	found, err := totalsIn(text.Body)
	require.NoError(t, err)
	return found
}

// TestTraffic counts the requests of two services. One restarts, so its counters begin at zero. The other one dies.
func TestTraffic(t *testing.T) {
	var seen traffic
	require.Zero(t, seen.counters())
	a, b, opened := metrics.New(), metrics.New(), time.Now()
	scraped := func(after time.Duration, services map[string]*metrics.Set) counters {
		answers := map[string]totals{}
		for name, s := range services {
			answers[name] = totalsOf(t, s)
		}
		seen.add(opened.Add(after), answers)
		return seen.counters()
	}
	answered(a, 7, "PUT", time.Minute)
	answered(a, 1, "GET", time.Minute)
	b.Repaired().Inc()
	require.Zero(t, scraped(0, map[string]*metrics.Set{"a": a, "b": b}), "before the page was opened")

	answered(a, 3, "PUT", time.Millisecond/2)
	answered(a, 2, "HEAD", time.Minute)
	a.HTTP().Answered(metrics.Request{Handler: "versions", Method: "GET", Status: 200, Took: time.Minute})
	answered(b, 5, "GET", time.Millisecond/2)
	b.Repaired().Add(2)
	b.HTTP().Answered(metrics.Request{Handler: "GetObject", Method: "GET", Status: 200})
	got := scraped(time.Second, map[string]*metrics.Set{"a": a, "b": b})
	require.InDelta(t, .3, got.Puts, .001)
	require.InDelta(t, .5, got.Gets, .001)
	require.Equal(t, 2, got.Repairs)
	require.Equal(t, map[string]int{"GetObject": 1}, seen.operations())

	a = metrics.New()
	answered(a, 4, "GET", time.Millisecond/2)
	got = scraped(2*time.Second, map[string]*metrics.Set{"a": a})
	require.InDelta(t, .3, got.Puts, .001)
	require.InDelta(t, .9, got.Gets, .001)

	got = scraped(time.Second+window, map[string]*metrics.Set{"a": a, "b": b})
	require.Zero(t, got.Puts)
	require.InDelta(t, .4, got.Gets, .001)
	require.Equal(t, counters{Repairs: 2}, scraped(2*time.Second+2*window, nil))
}

// TestRepairsOfMaintenanceCount checks that the page shows the repairs of all programs, and a
// client's request only once.
func TestRepairsOfMaintenanceCount(t *testing.T) {
	api := metrics.New()
	data := metrics.New()
	upkeep := metrics.New()

	serve := func(name string, s *metrics.Set) *cluster.Process {
		server := httptest.NewServer(s)
		t.Cleanup(server.Close)
		return &cluster.Process{Name: name, Debug: server.Listener.Addr().String()}
	}
	c := &cluster.Cluster{
		API:         []*cluster.Process{serve("api", api)},
		Data:        []*cluster.Process{serve("data", data)},
		Maintenance: serve("maintenance", upkeep),
	}

	var seen traffic
	read := func() {
		answers := map[string]totals{}
		for _, service := range counted(c) {
			answer, err := scrape(t.Context(), http.DefaultClient, service)
			require.NoError(t, err)
			answers[service.Name] = answer
		}
		seen.add(time.Time{}, answers)
	}
	read()

	api.Repaired().Inc()
	upkeep.Repaired().Add(4)
	answered(api, 10, "GET", time.Millisecond)
	answered(data, 40, "GET", time.Millisecond)
	upkeep.HTTP().Answered(metrics.Request{Handler: "report", Method: "GET", Status: 200})
	read()

	require.Equal(t, 5, seen.counters().Repairs)
	require.InDelta(t, 1, seen.counters().Gets, .001)
	require.Empty(t, seen.operations())
}

func TestQuantiles(t *testing.T) {
	s := metrics.New()
	answered(s, 98, "GET", 2*time.Millisecond)
	answered(s, 2, "PUT", 200*time.Millisecond)
	times := totalsOf(t, s).times()
	require.InDelta(t, 1+1.5*50/98, times.quantile(.5), .001, "between 1 ms and 2.5 ms")
	require.InDelta(t, 100+150*.5, times.quantile(.99), .001, "between 100 ms and 250 ms")
	answered(s, 900, "PUT", time.Hour)
	require.InDelta(t, 60_000, totalsOf(t, s).times().quantile(.5), .001, "more than the last bound")
	require.Zero(t, totals{}.times().quantile(.99))
}

// TestCounters checks that the page keeps counting after the server was killed and restarted.
func TestCounters(t *testing.T) {
	page, c := openPage(t, nil)
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	socket := page.listen(t)
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	ask := func(method string) {
		request, err := http.NewRequestWithContext(ctx, method, c.API[0].URL()+"/objects/a", strings.NewReader("a"))
		require.NoError(t, err)
		answer, err := client.Do(request)
		require.NoError(t, err)
		require.NoError(t, answer.Body.Close())
	}
	// The page may not count the first requests, because it has not read the metrics yet.
	for method, seen := range map[string]func(counters) bool{
		http.MethodPut: func(c counters) bool { return c.Puts > 0 && c.P99 > 0 },
		http.MethodGet: func(c counters) bool { return c.Gets > 0 && c.P50 > 0 },
	} {
		for !seen(nextState(ctx, t, socket).Counters) {
			ask(method)
		}
		c.API[0].Kill()
		require.NoError(t, c.API[0].Resume())
		require.NoError(t, c.AwaitHealthy(ctx))
	}
	require.NoError(t, page.Close())
}
