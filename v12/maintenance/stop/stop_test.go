package stop

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/cluster/heartbeat"
	"gostore/chapter12/cluster/vitals"
	"gostore/chapter12/health/servers"
	"gostore/chapter12/health/status"
	"gostore/chapter12/health/verdict"
	"gostore/chapter12/maintenance/repair"
)

// TestAPIServices checks that a stop neither takes the last API service, nor ignores what they know.
func TestAPIServices(t *testing.T) {
	machines := servers.Stop{Stopping: []string{"192.0.2.1:7001"}, Staying: []string{"192.0.2.2:7001"}}
	check := func(api vitals.Summary) error { return checkAPIServices(t.Context(), api, machines) }

	api := vitals.Summary{Complete: true, Services: []vitals.Service{
		{State: vitals.State{Address: "192.0.2.1:9000"}},
		{State: vitals.State{Address: "192.0.2.2:9000"}},
	}}
	require.NoError(t, check(api))

	api.Services[1].Problem = "not ready"
	require.ErrorContains(t, check(api), "no API service would be left")
	require.ErrorContains(t, check(vitals.Summary{}), "not known")
	require.ErrorContains(t, check(vitals.Summary{Complete: true, Suspects: 1}), "damage")
}

// nearlyFull stands for data services that have space for one large shard each.
type nearlyFull struct{ dataServices }

func (nearlyFull) Last(string) heartbeat.Beat {
	beat := heartbeat.Beat{Free: 3 << 20}
	beat.Weight = 1
	return beat
}

// TestSpace checks that four data services are not enough if none has space for a second shard.
func TestSpace(t *testing.T) {
	checker := Checker{dataServices: nearlyFull{}}
	err := checker.checkWrites("e", &repair.Outage{Staying: []string{"a", "b", "c", "d"}})
	require.ErrorContains(t, err, "without e, a PUT needs space for 5 shards")
}

// TestJournal checks that no machine may stop while a recovery would lose changes.
func TestJournal(t *testing.T) {
	for _, lag := range []time.Duration{time.Second, time.Hour} {
		report := status.Report{Time: time.Now()}
		report.Journal.Complete = report.Time.Add(-lag)
		report.Checks = verdict.Judge(report)

		require.Equal(t, lag == time.Hour, len(journalProblems(report)) > 0, lag)
	}
}
