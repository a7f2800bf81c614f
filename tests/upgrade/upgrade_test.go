// Package upgrade tests the step from 1.x with the real programs of those releases. ".ci/full upgrade" does that on the
// real servers. On the embedded ones:
//
//	STACK=embedded UPGRADE_FROM=$(cat .ci/upgrade-from) go test ./tests/upgrade -v
package upgrade

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/cluster"
	"gostore/tools/gate"
)

const step = "gostore-admin upgrade"

// TestUpgrade gives each test a store of each commit in UPGRADE_FROM.
func TestUpgrade(t *testing.T) {
	commits := strings.Fields(os.Getenv("UPGRADE_FROM"))
	if len(commits) == 0 {
		t.Skip("it needs the repository's history: .ci/full upgrade")
	}

	tests := map[string]func(*testing.T, *store){
		"MachineGoesBack":  machineGoesBack,
		"RefusesBesideOld": refusesBesideOld,
		"Step":             takeStep,
		"StartedLater":     startedLater,
		"NeverStopped":     neverStopped,
		"IndexIsLost":      indexIsLost,
	}

	current := build(t, repository)
	for _, commit := range commits {
		programs := releases{old: build(t, extract(t, commit)), current: current}

		for name, test := range tests {
			t.Run(commit[:8]+"/"+name, func(t *testing.T) {
				t.Parallel()
				test(t, startStore(t, programs))
			})
		}
	}
}

// machineGoesBack upgrades one machine by accident. Its programs must name the step, and leave a store that the old
// release can use.
func machineGoesBack(t *testing.T, s *store) {
	disk := s.Cluster.Data[0]
	api := s.Cluster.API[0]
	maintenance := s.Cluster.Maintenance
	stop(t, api, maintenance, disk)
	before := s.index(t)

	start(t, s.current, disk, api, maintenance)
	suite.AwaitLine(t, api.LogFile(), step)
	suite.AwaitLine(t, maintenance.LogFile(), step)
	suite.AwaitHealthy(t, disk)
	require.Contains(t, s.mustFail(t, s.current, "status"), step)
	require.Empty(t, before.changedIn(s.index(t)))

	s.objects["meanwhile"] = suite.NewBody(suite.Wide)
	suite.Eventually(t, timeout, func() error {
		return s.TryPut(t.Context(), s.API[1], "meanwhile", s.objects["meanwhile"])
	})

	stop(t, api, maintenance, disk)
	start(t, s.old, disk, api, maintenance)
	s.awaitHealthy(t, s.old)
	require.NoError(t, s.GetAll(t, s.objects))

	s.loseIndex(t)
	s.mustRun(t, s.old, "recover")
	s.awaitHealthy(t, s.old)
	require.NoError(t, s.GetAll(t, s.objects))
}

// refusesBesideOld leaves one old program running at a time. The command must name it, and change nothing.
func refusesBesideOld(t *testing.T, s *store) {
	for _, forgotten := range []*cluster.Process{s.Cluster.API[0], s.Cluster.Data[0], s.Cluster.Maintenance} {
		s.stopAllBut(t, forgotten)
		before := s.definitions(t)

		require.Contains(t, s.mustFail(t, s.current, "upgrade"), forgotten.Address)
		require.Empty(t, before.changedIn(s.definitions(t)))

		require.NoError(t, s.Cluster.Resume(t.Context()))
	}

	s.awaitHealthy(t, s.old)
	require.NoError(t, s.GetAll(t, s.objects))
}

// takeStep starts the new programs before the command, and interrupts that once. One data service misses the upgrade.
func takeStep(t *testing.T, s *store) {
	missed := s.Cluster.Data[0]
	s.stopAllBut(t)
	shards := s.ObjectFiles(t, s.Cluster.Data...)
	require.NotEmpty(t, shards)
	before := s.state(t)

	start(t, s.current, s.Cluster.All()[1:]...)
	suite.AwaitLine(t, s.Cluster.API[0].LogFile(), step)
	suite.AwaitLine(t, s.Cluster.Maintenance.LogFile(), step)

	said := s.interruptUpgrade(t)
	began := time.Now()
	said += s.mustRun(t, s.current, "upgrade")
	require.Less(t, time.Since(began), 30*time.Second)
	require.Contains(t, said, "no way back")

	suite.AwaitHealthy(t, s.Cluster.All()[1:]...)
	require.NoError(t, s.GetAll(t, s.objects))
	for _, disk := range s.Cluster.Data[1:] {
		suite.AwaitLine(t, filepath.Join(disk.Root, "pointer"), `"format":3\b`)
	}

	upgraded := s.definitions(t)
	s.mustRun(t, s.current, "upgrade")
	require.Empty(t, upgraded.changedIn(s.definitions(t)))

	require.NoError(t, os.Truncate(missed.LogFile(), 0))
	start(t, s.old, missed)
	s.requireOfAnotherRelease(t, missed)
	s.Put(t, "later", suite.NewBody(suite.Wide))
	require.NoError(t, s.GetAll(t, s.objects))
	require.NotContains(t, missed.LogTail(), "msg=request")

	stop(t, missed)
	start(t, s.current, missed)
	s.awaitHealthy(t, s.current)

	changed := before.changedIn(s.state(t))
	for _, shard := range shards {
		require.NotContains(t, changed, shard)
	}
}

// requireOfAnotherRelease waits until status says that of a data service. It must not call it down, or the operator
// would replace its disk.
func (s *store) requireOfAnotherRelease(t *testing.T, disk *cluster.Process) {
	line := regexp.MustCompile(regexp.QuoteMeta(disk.Address) + ".*another release")
	down := regexp.MustCompile(`\bdown\b`)

	suite.Eventually(t, suite.MaintenanceTimeout, func() error {
		out := s.mustFail(t, s.current, "status")
		if !line.MatchString(out) || down.MatchString(out) {
			return fmt.Errorf("status should match %q, and not %q: %s", line, down, out)
		}
		return nil
	})
}

// interruptUpgrade kills the command at the request that follows its first write, and returns its output.
func (s *store) interruptUpgrade(t *testing.T) string {
	ctx, kill := context.WithCancel(t.Context())
	defer kill()

	var hasWritten atomic.Bool
	proxy, setFault := gate.HTTP(t, s.Servers.URLs().Elasticsearch)
	setFault(func(r *http.Request, _ string) (int, string) {
		if hasWritten.Load() {
			kill()
			return gate.HangUp, ""
		}
		hasWritten.Store(r.Method == http.MethodPut)
		return 0, ""
	})

	cmd := s.admin(ctx, s.current, "upgrade")
	cmd.Env = append(cmd.Env, "ES_SERVER="+proxy)
	out, err := cmd.CombinedOutput()
	require.Error(t, ctx.Err(), "the command was not interrupted: %v: %s", err, out)
	return string(out)
}
