package verdict

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/blobs/plan"
	"gostore/chapter12/health/servers"
	"gostore/chapter12/health/status"
)

const day = 24 * time.Hour

// ago returns a time before that of the tests' reports.
func ago(d time.Duration) time.Time {
	return time.Date(2020, 1, 1, 12, 0, 0, 0, time.UTC).Add(-d)
}

// requireCheck matches "RESULT DETAIL [REASONS]" against a regular expression.
func requireCheck(t *testing.T, want string, got status.Check) {
	t.Helper()
	require.Regexp(t, want, fmt.Sprintf("%s %s %s", got.Result, got.Detail, got.Reasons))
}

// TestNoEvidence checks that no check takes missing facts for good news.
func TestNoEvidence(t *testing.T) {
	for _, got := range Judge(status.Report{Time: ago(0)}) {
		require.Equal(t, status.Unknown, got.Result, got.Name)
		require.NotEmpty(t, got.Reasons, got.Name)
	}
}

func TestRedundancy(t *testing.T) {
	for want, health := range map[string]status.Health{
		"^ok.*may fail: 2":         {Redundant: true, MayFail: 2},
		"^unknown.*no valid count": {Stale: true, MayFail: 2},
		"^failed.*not fully":       {MayFail: 1},
		"^failed.*cannot be read":  {Stale: true, MayFail: -1},
	} {
		health.Counted = ago(time.Minute)
		requireCheck(t, want, checkRedundancy(status.Report{Time: ago(0), Health: health}))
	}
}

func TestScan(t *testing.T) {
	for want, r := range map[string]status.Report{
		"^ok ended":                    {ScanBegan: ago(30 * day), ScanEnded: ago(29 * day)},
		"^ok 25% done, about 3h0m0s":   {ScanBegan: ago(time.Hour), Cursor: "40"},
		"^ok 75%":                      {ScanBegan: ago(20 * day), ScanEnded: ago(49 * day), Cursor: "c0"},
		"^failed.*overdue.*paused":     {ScanBegan: ago(34 * day), ScanEnded: ago(33 * day), PauseSeconds: 1},
		"^failed.*overdue.*SCAN_RATE":  {ScanBegan: ago(34 * day), Cursor: "40"},
		"^failed.*overdue.*begun late": {ScanBegan: ago(time.Hour), ScanEnded: ago(90 * day), Cursor: "40"},
		"^unknown.*could not read":     {ScanBegan: ago(time.Hour), ScanGap: status.Gap{From: "0", To: "4"}},
		"^failed.*stopped: why":        {ScanBegan: ago(time.Hour), ScanStopped: "why"},
	} {
		r.Time = ago(0)
		r.ScanInterval = 30 * day
		requireCheck(t, want, checkScan(r))
	}
}

func TestCollector(t *testing.T) {
	for want, r := range map[string]status.Report{
		"^ok":              {LastPass: ago(2 * day), PassInterval: day},
		"^failed.*overdue": {LastPass: ago(4 * time.Hour), PassInterval: time.Hour},
		"^failed.*orphans": {LastPass: ago(0), Stopped: "orphans"},
		"^failed.*clock":   {LastPass: ago(0), ExpiryPaused: "clock"},
	} {
		r.Time = ago(0)
		requireCheck(t, want, checkCollector(r))
	}
}

// TestLongPass checks that a pass is not overdue as long as it removes garbage.
func TestLongPass(t *testing.T) {
	r := status.Report{Time: ago(0), LastPass: ago(day), LastRemoval: ago(time.Hour)}
	requireCheck(t, "^ok", checkCollector(r))

	r.LastRemoval = ago(4 * time.Hour)
	requireCheck(t, "^failed.*overdue", checkCollector(r))
}

func TestJournal(t *testing.T) {
	for want, change := range map[string]func(r *status.Report){
		"^ok":                func(*status.Report) {},
		"^failed.*behind":    func(r *status.Report) { r.Journal.Complete = ago(2 * time.Minute) },
		"^failed.*no space":  func(r *status.Report) { r.Journal.Stopped = "no space" },
		"^failed.*gone back": func(r *status.Report) { r.RolledBack = "gone back" },
	} {
		r := status.Report{Time: ago(0)}
		r.Journal.Complete = ago(time.Second)
		change(&r)
		requireCheck(t, want, checkJournal(r))
	}
}

// withDisks returns a report in which the data services "0", "1" and so on have so many MiB free.
func withDisks(free ...int64) status.Report {
	r := status.Report{Time: ago(0)}
	r.DataServices = map[string]status.DataService{}
	for i, mib := range free {
		r.DataServices[fmt.Sprint(i)] = status.DataService{State: "up", Free: mib << 20, Heard: r.Time, Probed: r.Time}
	}
	return r
}

// TestOldHeartbeats checks that the heartbeats from before an outage of the broker prove nothing.
func TestOldHeartbeats(t *testing.T) {
	r := withDisks(9, 9, 9, 9, 9, 9)
	requireCheck(t, "^ok 6 of 6", checkDisks(r))

	r.Time = r.Time.Add(time.Minute)
	requireCheck(t, "^unknown.*do not arrive", checkDisks(r))
}

// TestOldDiskProbe fails if the heartbeats of an idle data service vouch for a disk that hangs.
func TestOldDiskProbe(t *testing.T) {
	for want, probed := range map[string]time.Time{
		"^ok":                         ago(maxProbeAge),
		"^unknown.*3 has not checked": ago(maxProbeAge + time.Second),
		"^unknown":                    {},
	} {
		r := withDisks(9, 9, 9, 9, 9, 9)
		r.DataServices["3"] = status.DataService{State: "up", Free: 9 << 20, Heard: r.Time, Probed: probed}
		requireCheck(t, want, checkDisks(r))
	}
}

// TestOldServerProbe fails if a probe from the idle time vouches for a server that hangs, or if a
// probe counts as old only because it has timed out.
func TestOldServerProbe(t *testing.T) {
	errTimeout := errors.New("timeout")

	for want, facts := range map[string]servers.Facts{
		"^ok":                   {Checked: ago(5 * time.Second)},
		"^unknown.*ask again":   {Checked: ago(10 * time.Second)},
		`^failed +\[timeout\]$`: {Checked: ago(15 * time.Second), Err: errTimeout},
		"not been checked":      {Checked: ago(time.Minute), Err: errTimeout},
	} {
		requireCheck(t, want, checkServer(status.Report{Time: ago(0)}, "server", facts))
	}
}

func TestSpace(t *testing.T) {
	retiring := withDisks(9, 9, 9)
	retiring.DataServices["3"] = status.DataService{State: "retiring", Free: 1 << 30}

	grown := withDisks(0, 0, 0, 0, 0, 0, 9)
	grown.Problems = []*status.Problem{{Reason: plan.CannotDelete}}

	for want, r := range map[string]status.Report{
		"^ok":                          withDisks(9, 3, 3, 3, 0, 0),
		"^failed.*5 shards":            withDisks(3, 3, 3, 3, 0, 0),
		"^failed.*finds 0]":            withDisks(1, 1, 1, 1, 1, 1),
		"^failed.*finds 3]":            retiring,
		"^failed.*finds 1.*old copies": grown,
	} {
		c := newCheck(Writes, r.Time)
		c.requireSpace(r)
		requireCheck(t, want, c.Check)
	}
}

func TestKeepsCrashing(t *testing.T) {
	restarted := func(secondsAgo ...time.Duration) bool {
		var restarts []time.Time
		for _, seconds := range secondsAgo {
			restarts = append(restarts, ago(seconds*time.Second))
		}
		return keepsCrashing(restarts, ago(0))
	}

	require.False(t, restarted(60, 1), "two reboots")
	require.False(t, restarted(7200, 3600, 1), "a reboot every hour")
	require.True(t, restarted(15, 10, 5), "a crash every five seconds")
	require.True(t, restarted(720, 480, 240), "a crash every four minutes")
	require.False(t, restarted(40, 35, 30), "the crashes have ended")
}
