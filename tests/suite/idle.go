package suite

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tools/cluster"
)

// idleStoreIsSilent monitors a store with default settings and a standby. Once its first work
// is done, no program may log a line during several rounds of the journal.
func idleStoreIsSilent(t *testing.T, s *Store) {
	s = s.Maintained(t)
	s.awaitFirstPasses(t)
	programs := slices.Concat(s.Cluster.All(), []*cluster.Process{s.StartStandby(t)})

	Eventually(t, MaintenanceTimeout, func() error {
		start := time.Now()
		for range 2 {
			s.monitorOneRound(t, programs)
		}
		return checkSilent(programs, start)
	})

	// These polls are minutes apart, but the start has sent each of them.
	disk := s.Cluster.Data[0]
	log, err := os.ReadFile(disk.LogFile())
	require.NoError(t, err)
	require.NotRegexp(t, `path=/(counter|used)/ status=200|path=/maintenance/unused`, string(log))
	require.NotContains(t, string(log), "msg=request method=GET path=/maintenance/ ")

	s.Send(t, http.MethodPatch, disk.URL()+"/counter/", nil)
	AwaitLine(t, disk.LogFile(), "PATCH path=/counter/ status=400")

	s.Put(t, "photo", NewBody(Wide))
	AwaitLine(t, disk.LogFile(), "PUT path=/objects/")
}

// monitorOneRound checks the health and reads the metrics of all programs. Then it polls the report
// until the journal has finished a round.
func (s *Store) monitorOneRound(t *testing.T, programs []*cluster.Process) {
	start := time.Now()
	for _, p := range programs {
		require.NoError(t, p.AwaitHealthy(t.Context()))

		if p.Debug == "" { // the standby
			s.Send(t, http.MethodGet, p.URL()+"/metrics", nil)
		} else {
			s.debugPage(t, p, "/metrics")
		}
	}

	s.awaitReport(t, "the journal", func(m Maintenance) bool { return m.Journal.Complete.After(start) })
}

// checkSilent returns an error with the lines that programs have logged since a time.
func checkSilent(programs []*cluster.Process, since time.Time) error {
	var errs []error
	for _, p := range programs {
		log, err := os.ReadFile(p.LogFile())
		if err != nil {
			return err
		}

		for _, line := range linesSince(p.Name, string(log), since) {
			errs = append(errs, fmt.Errorf("an idle store logs: %s", line))
		}
	}
	return errors.Join(errs...)
}
