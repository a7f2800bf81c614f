package suite

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/hash"
)

// scanRepairs damages shards that no GET reads, and replaces a data service with an empty one. Maintenance must find
// and repair everything, and resume its scan after it is killed. It must not duplicate the shards of a frozen data
// service.
func scanRepairs(t *testing.T, s *Store) {
	s = s.Maintained(t, "SCAN_INTERVAL=2s", "SCAN_RATE=100000000")
	body := NewBody(Stripe + 1000)
	_, files, contents := s.PutShards(t, body)
	require.NoError(t, s.Cluster.Maintenance.Stop()) // a scan in progress could repair one fault without counting it
	flip(t, files[5], 1000)
	require.NoError(t, os.Remove(files[4]))
	s.restartOnlyMaintenance(t)
	s.RequireShards(t, body, contents)
	m := s.awaitReport(t, "a corrupt shard, a missing one and their repair", func(m Maintenance) bool {
		return m.Corrupt >= 1 && m.Missing >= 1 && m.Repaired >= 2
	})
	require.Zero(t, len(m.Lost), "the report lists a blob as lost, although it was repaired")

	empty := s.OwnerOf(t, files[0])
	require.NoError(t, empty.Stop())
	require.NoError(t, os.RemoveAll(empty.Root))
	require.NoError(t, empty.Start())
	s.RequireShards(t, body, contents)

	frozen := s.Cluster.Data[3]
	require.NoError(t, frozen.Freeze())
	before := s.contentFiles(t, body)
	s.AwaitScans(t, 2)
	after := s.contentFiles(t, body)
	require.True(t, slices.Equal(before, after),
		"the %d shard files of a blob should stay as they are while a data service is frozen, but have changed to %d",
		len(before), len(after))
	require.NoError(t, frozen.Resume())

	s.Cluster.Maintenance.Kill()
	require.NoError(t, os.Remove(files[5]))
	require.NoError(t, s.Cluster.Maintenance.Start())
	Eventually(t, MaintenanceTimeout, func() error { return s.checkShardFiles(body, contents) })
}

// scanRepairsEachDamage damages one shard of each blob, so that the repair of one kind of damage
// cannot hide that maintenance overlooks another. No client reads.
func scanRepairsEachDamage(t *testing.T, s *Store) {
	s = s.paused(t)

	type damaged struct {
		what     string
		body     []byte
		contents [Shards][]byte
	}
	var all []damaged

	for _, c := range []struct {
		what   string
		shard  int
		damage func(file string, size int) error
	}{
		{"a missing data shard", 1, func(file string, _ int) error { return os.Remove(file) }},
		{"a missing parity shard", 5, func(file string, _ int) error { return os.Remove(file) }},
		{"a corrupt data shard", 0, func(file string, _ int) error { return Flip(file, 1000) }},
		{"a corrupt parity shard", 5, func(file string, _ int) error { return Flip(file, 1000) }},
		{"a corrupt header", 2, func(file string, _ int) error { return Flip(file, 15) }},
		{"a corrupt last stripe", 3, func(file string, size int) error { return Flip(file, size-100) }},
		{"a corrupt table", 4, func(file string, size int) error { return Flip(file, size-1) }},
		{"a truncated shard", 1, func(file string, size int) error { return os.Truncate(file, int64(size-1)) }},
		{"a shard that has grown", 4, func(file string, size int) error { return os.Truncate(file, int64(size+1)) }},
		{"an empty shard", 2, func(file string, _ int) error { return os.Truncate(file, 0) }},
	} {
		body := s.NewBody(Stripe + Wide)
		_, files, contents := s.PutShards(t, body)
		require.NoError(t, c.damage(files[c.shard], len(contents[c.shard])))
		all = append(all, damaged{c.what, body, contents})
	}

	for what, body := range s.storeIndirectBlobs(t) {
		name, files, contents := s.PutShards(t, body) // waits for all six shards
		s.requireRemoval(t, http.StatusNoContent, name, 1, nil)
		flip(t, files[0], len(contents[0])/2)
		all = append(all, damaged{"a corrupt shard of " + what, body, contents})
	}

	s.restartOnlyMaintenance(t, "SCAN_INTERVAL=1s", "SCAN_RATE=100000000")
	for _, blob := range all {
		Eventually(t, MaintenanceTimeout, func() error {
			if err := s.checkShardFiles(blob.body, blob.contents); err != nil {
				return fmt.Errorf("maintenance overlooks %s: %w", blob.what, err)
			}
			return nil
		})
	}
}

// AwaitScans waits for n scans that start after the call.
func (s *Store) AwaitScans(t *testing.T, n int64) Maintenance {
	t.Helper()
	begun := int64(-1)
	return s.AwaitMaintenance(t, func(m Maintenance) error {
		if begun < 0 {
			begun = m.Scans + 1
		}
		if m.Scans < begun+n {
			return fmt.Errorf("maintenance has finished %d scans instead of %d", m.Scans, begun+n)
		}
		return nil
	})
}

// scanReportsLost removes four shards of an object, and then all six of another. The report must list each object with
// all its versions until the shards are back, and must not delete anything.
func scanReportsLost(t *testing.T, s *Store) {
	s = s.Collected(t, "SCAN_INTERVAL=1s", "SCAN_RATE=100000000", "KEEP_VERSIONS=5")
	for i := range 10 {
		s.Put(t, NewName(), NewBody(10+i))
	}
	for _, n := range []int{4, 6} {
		body := NewBody(100_000)
		name, files, _ := s.PutShards(t, body)
		second := NewName()
		s.Put(t, second, NewBody(10))
		s.Put(t, second, body)
		for _, file := range files[:n] {
			require.NoError(t, os.Rename(file, s.outside(t, file)))
		}
		isLost := func(m Maintenance) error {
			for _, l := range m.Lost {
				if l.Hash == hash.Of(body).String() && len(l.Versions) == 2 {
					return nil
				}
			}
			return fmt.Errorf("lost: %v", m.Lost)
		}
		m := s.AwaitMaintenance(t, isLost)
		require.ElementsMatch(t, []Version{{Name: name, Version: 1}, {Name: second, Version: 2}}, m.Lost[0].Versions)
		require.NoError(t, isLost(s.AwaitScans(t, 2)))
		require.Len(t, s.contentFiles(t, body), Shards-n)
		for _, file := range files[:n] {
			require.NoError(t, os.Rename(s.outside(t, file), file))
		}
		s.AwaitMaintenance(t, func(m Maintenance) error {
			if len(m.Lost) > 0 {
				return fmt.Errorf("lost: %v", m.Lost)
			}
			return nil
		})
		s.RequireObject(t, name, body)
	}
}

// scanRate checks that a scan reads each shard once, at SCAN_RATE on each data service. After the program is killed
// and restarted, the scan must resume close to where it stopped.
func scanRate(t *testing.T, s *Store) {
	const rate, objects, size = 1_000_000, 18, 1 << 20
	s = s.Maintained(t, "SCAN_INTERVAL=1h", fmt.Sprint("SCAN_RATE=", rate), "KEEP_VERSIONS=5")
	total, hashes := 0, []string{}
	for range objects {
		body := NewBody(size)
		_, _, contents := s.PutShards(t, body)
		hashes = append(hashes, hash.Of(body).Hex())
		for _, content := range contents {
			total += len(content)
		}
	}
	before := s.AwaitMaintenance(t, scansAre(1)) // the first scan covers only the shards that existed when it started
	// The next scan starts in 10 s. By then, the restarted program has found all services again. The scan after that
	// starts late enough for the report to show this one first, although the report may be two seconds old.
	interval := time.Since(before.ScanBegan) + 10*time.Second
	s.RestartMaintenance(t, "SCAN_INTERVAL="+interval.Round(time.Second).String())
	last := s.AwaitMaintenance(t, scansAre(before.Scans+1))
	require.GreaterOrEqual(t, last.ScanBegan.Sub(before.ScanBegan), interval.Round(time.Second),
		"a restart begins no scan")
	took := last.ScanEnded.Sub(last.ScanBegan).Seconds()
	perSecond := float64(total) / Shards / took
	t.Logf("%d bytes in %.1f s: %.0f bytes a second", total, took, perSecond)
	require.GreaterOrEqual(t, last.Bytes-before.Bytes, int64(total))
	require.LessOrEqual(t, last.Bytes-before.Bytes, int64(total)+sizeOfFiles(t, s.SegmentFiles(t, s.Cluster.Data...)))
	require.Less(t, perSecond, rate*1.1)
	require.Greater(t, perSecond, rate*0.3, "0.98 on a machine that has nothing else to do")
	if s.IsSimulated() {
		require.Greater(t, perSecond, rate*0.8, "the scan is much slower than SCAN_RATE allows")
	}

	s.RestartMaintenance(t, "SCAN_INTERVAL=10s") // the old interval includes the PUTs, which take long on a busy machine
	slices.Sort(hashes)
	late := s.AwaitMaintenance(t, func(m Maintenance) error {
		if m.Cursor < hashes[objects/2] || m.Cursor > hashes[objects-1] {
			return fmt.Errorf("the cursor is %q", m.Cursor)
		}
		return nil
	})
	s.Cluster.Maintenance.Kill()
	s.restartOnlyMaintenance(t, "SCAN_INTERVAL=1h")
	next := s.AwaitMaintenance(t, scansAre(late.Scans+1))
	require.Less(t, float64(next.Bytes-late.Bytes), 0.9*float64(total), "the scan has not resumed")
}

func sizeOfFiles(t *testing.T, files []string) (bytes int64) {
	t.Helper()
	for _, file := range files {
		info, err := os.Stat(file)
		require.NoError(t, err)
		bytes += info.Size()
	}
	return bytes
}

func scansAre(n int64) func(m Maintenance) error {
	return func(m Maintenance) error {
		if m.Scans < n {
			return fmt.Errorf("%d scans, want %d", m.Scans, n)
		}
		return nil
	}
}

// surplusGoes adds a second copy of one shard, adds a corrupt copy of another, and moves a third to a data service that
// already has one. Maintenance must leave one intact copy of each shard, each on its own data service.
func surplusGoes(t *testing.T, s *Store) {
	s = s.Collected(t, "SCAN_INTERVAL=1s", "SCAN_RATE=100000000")
	s.AwaitSix(t)
	body := NewBody(Stripe + 1000)
	name, files, contents := s.PutShards(t, body)
	beside := func(of, at int) string { return filepath.Join(filepath.Dir(files[at]), filepath.Base(files[of])) }
	require.NoError(t, os.WriteFile(beside(0, 1), contents[0], 0o600))
	require.NoError(t, os.WriteFile(beside(2, 3), contents[2], 0o600))
	flip(t, beside(2, 3), 500)
	from, to := s.OwnerOf(t, files[4]), s.OwnerOf(t, files[5])
	require.NoError(t, errors.Join(from.Stop(), to.Stop()))
	require.NoError(t, os.Rename(files[4], beside(4, 5)))
	require.NoError(t, errors.Join(to.Start(), from.Start()))
	Eventually(t, MaintenanceTimeout, func() error {
		now := s.contentFiles(t, body)
		if len(now) != Shards {
			return fmt.Errorf("%v", now)
		}
		locations, err := s.Located(t.Context(), body)
		holders := map[string]bool{}
		for _, address := range locations {
			holders[address] = true
		}
		if err == nil && len(holders) != Shards {
			err = fmt.Errorf("on %v", locations)
		}
		return err
	})
	s.RequireShards(t, body, contents)
	require.Equal(t, http.StatusOK, s.Get(t, name).Status)
}
