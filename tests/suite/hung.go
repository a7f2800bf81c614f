package suite

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
	"gostore/tools/cluster"
)

// hungDisks freezes the file systems of two of six data services, so that every write to them blocks. GETs and PUTs
// must stay fast, even a PUT of a body that is already stored. The two services must report that their disk hangs. From
// then on, no request may wait for them. They must be used again afterwards.
func hungDisks(t *testing.T, s *Store) {
	var dirs []string
	s = s.Another(t, func(cfg *cluster.Config) {
		for i := range 2 {
			dirs = append(dirs, filepath.Join(cfg.Dir, strconv.Itoa(i+1)))
			MountImage(t, dirs[i])
		}
	})
	hung := []string{s.Cluster.Data[0].Address, s.Cluster.Data[1].Address}
	name, stored := NewName(), NewBody(100_000)
	s.Put(t, name, stored)
	// Chapter 3 sends a stored body to the data service that already holds it. That one must not hang.
	for s.chapter == 3 && slices.Contains(hung, s.holderOf(t, name, stored)) {
		stored = NewBody(100_000)
		s.Put(t, name, stored)
	}
	normal := s.TimeRequests(t, stored)
	for _, dir := range dirs {
		FreezeDisk(t, dir)
	}
	forgotten := time.After(9 * time.Second) // heartbeats stop within three seconds, and the last one counts for five
	for what, took := range s.TimeRequests(t, stored) {
		RequireAsFast(t, what, took, normal[what]) // each hung disk would add five seconds
	}
	for _, p := range s.Cluster.Data[:2] {
		Eventually(t, recoveryTimeout, func() error { return s.checkUnhealthy(t, p, "the disk has not responded") })
	}
	<-forgotten
	for what, took := range s.TimeRequests(t, stored) {
		require.Less(t, slices.Max(took), 5*time.Second, "%s: API services still use a hung disk: %v", what, took)
	}
	for _, dir := range dirs {
		require.NoError(t, exec.Command("fsfreeze", "-u", dir).Run())
	}
	require.NoError(t, s.Cluster.AwaitHealthy(t.Context()))
	if redundancy().has(s.chapter) {
		s.AwaitSix(t)
	}
}

// MountImage mounts a separate file system that can be frozen. It skips the test if that is impossible.
func MountImage(t *testing.T, dir string) {
	t.Helper()
	image := filepath.Join(t.TempDir(), "image")
	require.NoError(t, os.WriteFile(image, nil, 0o600))
	require.NoError(t, os.Truncate(image, 64<<20))
	require.NoError(t, os.Mkdir(dir, 0o755))
	for _, command := range [][]string{{"mkfs.ext4", "-q", image}, {"mount", "-o", "loop", image, dir}} {
		if out, err := exec.Command(command[0], command[1:]...).CombinedOutput(); err != nil {
			ci.Missing(t, "not tested: a separate disk needs %s, as root: %v: %s", command[0], err, out)
		}
	}
	unmountAtEnd(t, dir)
}

// FreezeDisk freezes a file system and thaws it at the end of the test.
func FreezeDisk(t *testing.T, dir string) {
	t.Helper()
	if out, err := exec.Command("fsfreeze", "-f", dir).CombinedOutput(); err != nil {
		ci.Missing(t, "not tested: a hung disk needs fsfreeze, as root: %v: %s", err, out)
	}
	t.Cleanup(func() {
		err := exec.Command("fsfreeze", "-u", dir).Run()
		if exit := (*exec.ExitError)(nil); !errors.As(err, &exit) { // fsfreeze fails if the file system is no longer frozen
			require.NoError(t, err)
		}
	})
}
