// Package upgrade runs the programs of an earlier release and those of chapter 12 in one store.
// ".ci/full upgrade" does that on the real servers. On the embedded ones:
//
//	STACK=embedded UPGRADE_FROM=$(cat .ci/upgrade-from) PREVIOUS_RELEASE=$(cat .ci/previous-release) \
//		RELEASE_1_2=$(cat .ci/release-1.2.0) go test ./tests/upgrade -v -timeout 30m
package upgrade

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tools/cluster"
	"gostore/tools/stack"
)

// timeout limits each wait. It is far above the times on an idle machine.
const timeout = 3 * time.Minute

// releases has the directories with the programs.
type releases struct {
	old     string
	current string
}

// TestUpgrade fails if a store of release 1.0 cannot be upgraded while it is in use.
func TestUpgrade(t *testing.T) {
	programs := build(t, "UPGRADE_FROM")

	t.Run("MachineByMachine", func(t *testing.T) {
		s := startStore(t, programs, nil)
		backup := s.upgradeAll()

		s.lock(s.machines[0], backup)
		s.loseMetadata()
		s.recoverMetadata(programs.current)
		s.requireLocked(backup)
		s.requireObjects(s.machines[0])

		rewind := s.overwriteBackup(s.machines[0])
		s.requireRewound(s.machines[0], rewind)
	})
	t.Run("EitherMaintenance", func(t *testing.T) { eitherMaintenance(t, programs) })
	t.Run("OldBesideLocks", func(t *testing.T) { oldBesideLocks(t, programs) })
}

// TestUpgradeOfPrevious does that for release 1.1.1. Unlike 1.0, it knows the format number. So it
// must work until the operator enables object lock, and be refused afterwards.
func TestUpgradeOfPrevious(t *testing.T) {
	programs := build(t, "PREVIOUS_RELEASE")
	s := startStore(t, programs, nil)
	backup := s.upgradeAll()

	s.lock(s.machines[0], backup)
	s.requireLocked(backup)
	s.requireOldRefused(s.machines[1])

	s.loseMetadata()
	s.requireOldRecoveryRefused()
	s.recoverMetadata(programs.current)

	s.requireLocked(backup)
	s.requireOldRefused(s.machines[1])
	s.requireObjects(s.machines[0])
}

// TestUpgradeOfPolling does that for release 1.2.0, whose programs ask for everything on a timer. They
// must work beside those that rest, whichever maintenance program is active.
func TestUpgradeOfPolling(t *testing.T) {
	programs := build(t, "RELEASE_1_2")
	s := startStore(t, programs, nil)
	host1 := s.machines[0]
	host2 := s.machines[1]
	host3 := s.machines[2]

	backup := s.addBackup(host1)
	s.lock(host1, backup)

	s.upgrade(host2)
	s.handOverTo(host1)
	s.requireWritesGoHome(route{host2, host3}, route{host3, host2})
	s.requireMaintenance(programs.current)
	s.requireRewindAsks(host2)

	s.handOverTo(host2)
	s.requireMaintenance(programs.old)
	s.requireLocked(backup)

	s.upgrade(host1)
	s.upgrade(host3)
	s.loseMetadata()
	s.recoverMetadata(programs.current)

	s.requireLocked(backup)
	s.requireObjects(host1)
}

// build builds this release, and the one whose commit is in an environment variable.
func build(t *testing.T, variable string) releases {
	commit := os.Getenv(variable)
	if commit == "" {
		t.Skip("it needs the repository's history: .ci/full upgrade")
	}

	programs := releases{old: t.TempDir(), current: t.TempDir()}
	require.NoError(t, cluster.Build(t.Context(), extract(t, commit), programs.old))
	require.NoError(t, cluster.Build(t.Context(), chapter(t), programs.current))
	return programs
}

func chapter(t *testing.T) string {
	dir, err := filepath.Abs("../../v12")
	require.NoError(t, err)
	return dir
}

// extract returns a directory with chapter 12 of a commit.
func extract(t *testing.T, commit string) string {
	dir := t.TempDir()
	archive := filepath.Join(dir, "source.tar")

	out, err := exec.Command("git", "-C", "../..", "archive", "-o", archive, commit).CombinedOutput()
	require.NoError(t, err, "cannot read the old release: try \"git fetch origin %s\"\n%s", commit, out)

	out, err = exec.Command("tar", "-xf", archive, "-C", dir).CombinedOutput()
	require.NoError(t, err, "%s", out)
	return filepath.Join(dir, "v12")
}

// upgradeAll upgrades a store that clients are using. Maintenance is active on host1, which comes
// second, so that each release gets to look after the data services of the other. It returns a
// version that the old release has stored.
func (s *store) upgradeAll() version {
	host1 := s.machines[0]
	host2 := s.machines[1]
	host3 := s.machines[2]
	s.requireWritesGoHome(route{host1, host2})
	backup := s.addBackup(host1)

	s.upgrade(host2)
	s.requireWritesGoHome(route{host2, host3}, route{host3, host2})

	s.upgrade(host1)
	s.handOverTo(host1)
	s.requireWritesGoHome(route{host1, host3}, route{host3, host1})
	s.requireObjects(host3)
	s.requireEnableRefused(host3.api, host1)

	s.handOverTo(host3)
	s.awaitJournal()
	s.requireEnableRefused(host3.maintenance, host1)

	s.upgrade(host3)
	s.requireWritesGoHome(route{host3, host1})
	s.requireObjects(host3)

	// Only the operator's command may raise the format. So the old release can still read the journal.
	s.requireLockRefused(host3, backup)
	s.loseMetadata()
	s.recoverMetadata(s.programs.old)
	return backup
}

// handOverTo makes the maintenance program of a machine the active one.
func (s *store) handOverTo(m *machine) {
	var others []*cluster.Process
	for _, other := range s.machines {
		if other != m {
			require.NoError(s.t, other.maintenance.Stop())
			others = append(others, other.maintenance)
		}
	}

	s.awaitReport("the handover", func(r report) bool { return r.active == m })
	s.start(others...)
}

// upgrade follows "Upgrade" in docs/operations.md, while clients use all machines. The package is
// installed first, so the new admin asks the old services.
func (s *store) upgrade(m *machine) {
	clients := s.startClients()
	defer clients.stop()
	clients.awaitProgress()

	for _, p := range m.processes() {
		p.UsePrograms(s.programs.current)
	}
	s.awaitAdmin(s.programs.current, "ok-to-stop", m.name)

	for _, p := range slices.Backward(m.processes()) {
		require.NoError(s.t, p.Stop())
	}
	clients.awaitProgress()
	s.start(m.processes()...)

	s.awaitAdmin(s.programs.current, "status")
	s.awaitAdmin(s.programs.old, "status")
	clients.awaitProgress()
	s.t.Logf("%s is upgraded; clients have repeated %d attempts", m.name, clients.repeated.Load())
}

// requireWritesGoHome writes every kind of object on each route, while all services are up. No
// request may fail, and every shard must go straight to its home.
//
// It lists the files while maintenance is paused. If one of them is missing once all shards are at
// home, it was written somewhere else. If one has been added, a write has left it out.
func (s *store) requireWritesGoHome(routes ...route) {
	s.awaitAtHome()
	s.awaitAdmin(s.programs.current, "pause")

	var objects []object
	for _, r := range routes {
		objects = append(objects, s.writeEveryKind(r)...)
	}
	written := s.filesOf(objects...)

	s.awaitAdmin(s.programs.old, "resume")
	s.awaitAtHome()
	require.Equal(s.t, written, s.filesOf(objects...), "shards were not written to their homes")
	s.t.Logf("%d shards of %d objects were written to their homes", len(written), len(objects))
}

// awaitJournal waits until the journal has all changes so far.
func (s *store) awaitJournal() {
	now := time.Now()
	s.awaitReport("the journal", func(r report) bool { return r.Journal.Complete.After(now) })
}

// loseMetadata deletes the indices, once the journal has everything.
func (s *store) loseMetadata() {
	s.awaitJournal()
	require.NoError(s.t, stack.DeleteIndices(s.Servers.URLs().Elasticsearch, s.Cluster.Index()))
}

// recoverMetadata rebuilds the indices from the journal, with the admin among programs.
func (s *store) recoverMetadata(programs string) {
	_, err := s.admin(programs, "recover")
	require.NoError(s.t, err)
	s.awaitAdmin(s.programs.current, "status")
}
