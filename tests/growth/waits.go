package growth

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
)

// The tests in this file are about what waits for a move, and what must not.

// repairInterruptsMoves replaces a disk while more blobs move than there are workers, so slowly that each copy takes
// minutes. All shards must be rebuilt first, and the interrupted copies must leave nothing behind.
func repairInterruptsMoves(t *testing.T, s *suite.Store) {
	s, objects := withObjects(t, s, 0, "MOVE_RATE=131072")
	for range 24 {
		name := suite.NewName()
		objects[name] = suite.NewBody(4 << 20)
		s.PutSix(t, name, objects[name])
	}
	settle(t, s, 6)

	seventh := add(t, s, heavy)
	count := int64(len(objects))
	before := await(t, s, "moves", func(r report) bool { return r.Moving >= count })

	replaced := s.Cluster.Data[0]
	require.NoError(t, replaced.Stop())
	require.NoError(t, os.RemoveAll(replaced.Root))
	require.NoError(t, replaced.Start())
	suite.AwaitLine(t, s.Cluster.Maintenance.LogFile(), `.*interrupting moves.*`)

	// Each report has both counts, so it shows the order however late it is read. A few copies may
	// end just as they are interrupted.
	interrupted := await(t, s, "a report", func(report) bool { return true })
	await(t, s, "repairs", func(r report) bool {
		if r.Repaired-before.Repaired >= count || r.Redundant {
			return true
		}
		require.Less(t, r.Moved-interrupted.Moved, count/4, "the repairs have waited for the moves")
		return false
	})
	s.RequireRedundant(t)

	restartWith(t, s.Cluster.Maintenance, "MOVE_RATE=1000000000")
	awaitHome(t, s, 7)
	require.Len(t, s.ObjectFiles(t, s.Cluster.Data...), len(objects)*suite.Shards)
	require.NoError(t, s.GetAll(t, objects))
	suite.Eventually(t, suite.RepairTimeout, func() error {
		left, err := os.ReadDir(filepath.Join(seventh.Root, "temp"))
		if len(left) > 0 {
			return fmt.Errorf("half copies are left: %v", left)
		}
		return err
	})
}

// fullStore starts six data services, and fills their disks with objects.
func fullStore(t *testing.T, s *suite.Store) *suite.Store {
	t.Helper()
	s = s.OnSmallDisks(t)
	suite.Eventually(t, moveTimeout, func() error {
		for {
			got := putMiB(t, s)
			if got.Status == http.StatusInsufficientStorage {
				return nil
			}
			if got.Status != http.StatusOK {
				return errors.New(string(got.Body))
			}
		}
	})
	return s
}

func putMiB(t *testing.T, s *suite.Store) suite.Answer {
	t.Helper()
	return s.PutRefused(t, suite.NewName(), suite.NewBody(1<<20))
}

func awaitPut(t *testing.T, s *suite.Store) {
	t.Helper()
	suite.Eventually(t, suite.RepairTimeout, func() error {
		return s.TryPut(t.Context(), s.API[0], suite.NewName(), suite.NewBody(1<<20))
	})
}

// oneDiskJoinsFullStore adds a disk to six full ones. PUTs fail until the old copies of the moved shards may go, and
// admin must explain that.
func oneDiskJoinsFullStore(t *testing.T, s *suite.Store) {
	s = fullStore(t, s)
	add(t, s)
	await(t, s, "copies", func(r report) bool { return r.Moved > 20 })
	suite.RequireError(t, http.StatusInsufficientStorage, putMiB(t, s))

	if s.Chapter() >= 12 {
		suite.Eventually(t, suite.RepairTimeout, func() error {
			out, err := s.Cluster.Admin(t.Context(), "status").CombinedOutput()
			require.Error(t, err, "%s", out)
			if !regexp.MustCompile(`(?s)a PUT needs 4 .*old copies`).Match(out) {
				return fmt.Errorf("admin does not explain the wait: %s", out)
			}
			return nil
		})
	}

	stopProtecting(t, s)
	awaitHome(t, s, 7)
	for _, p := range s.Cluster.Data {
		restartWith(t, p, "ORPHAN_AGE=1h") // a PUT may take only half of it
	}
	awaitPut(t, s)
}

// fourDisksJoinFullStore adds as many disks as a PUT needs. It must not wait for any old copy.
func fourDisksJoinFullStore(t *testing.T, s *suite.Store) {
	s = fullStore(t, s)
	for range 3 {
		add(t, s)
	}
	await(t, s, "nine data services", func(r report) bool { return len(r.DataServices) == 9 })
	suite.RequireError(t, http.StatusInsufficientStorage, putMiB(t, s))

	add(t, s)
	awaitPut(t, s)
}
