package clients

import (
	"fmt"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/cluster"
)

const (
	periods        = 6
	sampleInterval = 7 * time.Second // differs from roundInterval, to sample all phases of a round
)

// resource is something that one service may leak.
type resource struct {
	name  string
	noise int // how much it may grow by chance
}

// watchResources samples what the services use, and prints the median of each period. The last one
// may exceed the highest of the first half only by a quarter, plus the noise.
func watchResources(t *testing.T, s *suite.Store, duration time.Duration) {
	medians := map[resource][]int{}
	period := duration / periods
	end := time.Now()
	for range periods {
		end = end.Add(period)
		for r, samples := range sampleUntil(t, s, end) {
			slices.Sort(samples)
			medians[r] = append(medians[r], samples[len(samples)/2])
		}
	}

	t.Logf("medians of %v each:", period)
	byName := func(a, b resource) int { return strings.Compare(a.name, b.name) }
	for _, r := range slices.SortedFunc(maps.Keys(medians), byName) {
		values := medians[r]
		t.Logf("%-30s %7d", r.name, values)

		early := slices.Max(values[:len(values)/2])
		last := values[len(values)-1]
		if last > early+early/4+r.noise {
			t.Errorf("%s: does not level off, but has grown from %d to %d", r.name, early, last)
		}
	}
}

// sampleUntil measures all services once in each sampleInterval.
func sampleUntil(t *testing.T, s *suite.Store, end time.Time) map[resource][]int {
	ticker := time.NewTicker(sampleInterval)
	defer ticker.Stop()

	samples := map[resource][]int{}
	for time.Now().Before(end) {
		<-ticker.C
		for _, p := range s.Cluster.All() {
			for r, value := range measure(t, s, p) {
				samples[r] = append(samples[r], value)
			}
		}
	}
	return samples
}

// measure returns what a service uses now. It needs /proc.
func measure(t *testing.T, s *suite.Store, p *cluster.Process) map[resource]int {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.PID()))
	require.NoError(t, err)
	files, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", p.PID()))
	require.NoError(t, err)
	profile := s.Send(t, http.MethodGet, "http://"+p.Debug+"/debug/pprof/goroutine?debug=1", nil)

	return map[resource]int{
		{name: "resident KiB of " + p.Name, noise: 4096}: numberAfter(t, status, "VmRSS:"),
		{name: "goroutines of " + p.Name, noise: 20}:     numberAfter(t, profile.Body, "total"),
		{name: "open files of " + p.Name, noise: 10}:     len(files),
	}
}

func numberAfter(t *testing.T, text []byte, label string) int {
	_, rest, _ := strings.Cut(string(text), label)

	var number int
	_, err := fmt.Sscan(rest, &number)
	require.NoError(t, err, "no number after %q in %.200s", label, text)
	return number
}
