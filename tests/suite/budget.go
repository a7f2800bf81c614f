package suite

import (
	"fmt"
	"net/http"
	"os/exec"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"gostore/tools/cluster"
)

// slowCrowd lets 300 clients stall in a GET, and then 200 in a PUT. With 1 GiB, an API service must serve them
// concurrently, and small requests too. It must give the memory back when they have left.
func slowCrowd(t *testing.T, s *Store) {
	s = s.Another(t, func(cfg *cluster.Config) { cfg.Env = append(cfg.Env, "GOMEMLIMIT=1GiB") })
	api := s.Cluster.API[0]
	s.Put(t, "film", NewText(16<<20)) // compressed stripes need the most memory
	requireServing := func(t *testing.T) {
		name := NewName()
		s.Put(t, name, []byte("body"))
		s.RequireObject(t, name, []byte("body"))

		now := s.countsOf(t, s.Cluster.API[:1])
		require.Zero(t, now["gostore_http_waiting"])
		t.Logf("taken: %.0f KiB, resident: %d KiB", now["gostore_budget_used_bytes"]/1024, memoryOf(t, api, "VmRSS:"))
	}

	t.Run("GET", func(t *testing.T) {
		s.OpenViewers(t, 300, ObjectURL(s.API[0], "film"))
		requireServing(t)
	})
	awaitLittleMemory(t, api)

	t.Run("PUT", func(t *testing.T) {
		body := NewText(3 * Stripe)
		for range 200 {
			_, err := fmt.Fprint(s.dial(t, s.API[0]), halfPut(append([]byte(NewName()), body...)))
			require.NoError(t, err)
		}
		requireServing(t)
	})
	awaitLittleMemory(t, api)

	require.Less(t, PeakMemory(t, api), 1<<20)
	t.Logf("peak of a data service: %d KiB", PeakMemory(t, s.Cluster.Data[0]))
}

// OpenViewers begins n GETs, and reads none of their bodies. They end with the test.
func (s *Store) OpenViewers(t *testing.T, n int, url string) {
	t.Helper()
	for i := range n {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
		require.NoError(t, err)

		response, err := s.HTTP.Do(request)
		require.NoError(t, err)
		t.Cleanup(func() { _ = response.Body.Close() }) // it has been cut off
		require.Equal(t, http.StatusOK, response.StatusCode, "viewer %d", i+1)
	}
}

// StallReaders is like OpenViewers, but does not wait for the responses to begin.
func (s *Store) StallReaders(t *testing.T, n int, url string) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	require.NoError(t, err)

	for range n {
		conn := s.dial(t, request.URL.Scheme+"://"+request.URL.Host)
		require.NoError(t, request.Write(conn))
	}
}

// StallWriters begins n PUTs of size bytes, and sends none of their bodies. They end with the test.
func (s *Store) StallWriters(t *testing.T, n int, url string, size int) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPut, url, nil)
	require.NoError(t, err)

	for range n {
		conn := s.dial(t, url)
		_, err := fmt.Fprintf(conn, "PUT %s HTTP/1.1\r\nHost: %s\r\nContent-Length: %d\r\n\r\n",
			request.URL.RequestURI(), request.Host, size)
		require.NoError(t, err)
	}
}

func awaitLittleMemory(t *testing.T, p *cluster.Process) {
	t.Helper()
	Eventually(t, time.Minute, func() error {
		if kib := memoryOf(t, p, "VmRSS:"); kib > 96<<10 {
			return fmt.Errorf("%s is idle, but has %d KiB", p.Name, kib)
		}
		return nil
	})
}

// burst sends far more fast requests at the same time than the budget allows. They must wait, not fail.
func burst(t *testing.T, s *Store) {
	const clients = 1000
	s = s.withMaxMemory(t)
	_, refused := s.putAtOnce(t, clients, 4<<10)
	require.Zero(t, refused)

	body := NewBody(200 << 10)
	s.Put(t, "photo", body)
	var reading errgroup.Group
	for range clients {
		reading.Go(func() error { return s.TryGet(t.Context(), s.API[0], "photo", body) })
	}
	require.NoError(t, reading.Wait())
	require.Less(t, PeakMemory(t, s.Cluster.API[0]), maxMemory)
}

// burstOfLargePuts sends hundreds of fast PUTs, for which the default budget has enough memory. They must not
// overload the data services: each must store all its shards.
//
// A permit expires after a second, so this does not hold while other programs take most of the CPU.
func burstOfLargePuts(t *testing.T, s *Store) {
	if isMachineBusy(t) {
		t.Skip("the machine is busy")
	}

	const clients = 400
	s = s.Quiet(t)
	_, refused := s.putAtOnce(t, clients, 3*Stripe)
	require.Zero(t, refused)

	shards := len(s.ObjectFiles(t, s.Cluster.Data...))
	require.Equal(t, clients*6, shards)
}

// isMachineBusy reports whether a process that only computes gets less than half a core. It does not time the store,
// because then a slow store would excuse itself.
func isMachineBusy(t *testing.T) bool {
	loop := exec.CommandContext(t.Context(), "awk", "BEGIN { while (i < 5000000) i++ }")
	took := timeOf(func() { require.NoError(t, loop.Run()) })
	return loop.ProcessState.UserTime() < took/2
}

// withMaxMemory runs another store, whose API services must stay below maxMemory.
func (s *Store) withMaxMemory(t *testing.T) *Store {
	t.Helper()
	return s.Another(t, func(cfg *cluster.Config) {
		if budgeting().has(s.chapter) {
			cfg.Env = append(cfg.Env, "GOMEMLIMIT=128MiB")
		}
	})
}
