package rest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tests/s3"
	"gostore/tests/suite"
	"gostore/tools/cluster"
)

// These are the limits of release 1.2, which had a loop for everything.
const (
	journalTime  = 2500 * time.Millisecond // a round every two seconds
	pauseTime    = 1500 * time.Millisecond // it read the commands every second
	downTime     = 5 * time.Second         // a look at the data services every second, and then a save
	silentTime   = 10 * time.Second        // the same after the last heartbeat has expired
	repairTime   = 10 * time.Second
	handoverTime = 26 * time.Second // the lease expires after 20 s
)

// restThenJournal writes behind the back of an idle maintenance program. If the journal does not follow,
// a recovery loses more than it promises.
func restThenJournal(t *testing.T, given *suite.Store) {
	s := start(t, given)

	s.rest()
	hasMoved := s.watchJournal()
	s.AddUnchangedNames(t, 1)
	s.within(journalTime, "the journal of a direct write", hasMoved)

	s.rest()
	hasMoved = s.watchJournal()
	s.Put(t, "last", suite.NewBody(100))
	s.Cluster.API[0].Kill()
	s.within(journalTime, "the journal of a killed API service", hasMoved)
}

// restThenHungUploads checks that the journal does not wait for an index that only the quotas need.
func restThenHungUploads(t *testing.T, given *suite.Store) {
	proxy, setFault := given.Gates.HTTP(t, given.Servers.URLs().Elasticsearch)
	s := withPhoto(t, given.Maintained(t, "ES_SERVER="+proxy))
	s3.SetQuota(t, s.Store, s3.NewBucket(t, s.Store).Name, 1000)
	s.rest()

	setFault(func(r *http.Request, _ string) (int, string) {
		if strings.Contains(r.URL.Path, "-uploads/") {
			<-r.Context().Done()
		}
		return 0, ""
	})
	defer setFault(nil)

	for range 5 {
		hasMoved := s.watchJournal()
		s.Put(t, suite.NewName(), suite.NewBody(100))
		s.within(journalTime, "the journal", hasMoved)
	}
}

// watchJournal returns a check that succeeds once the disks point to a newer segment than now.
func (s *store) watchJournal() func() error {
	before := s.newestSegment()
	return func() error {
		if s.newestSegment() <= before {
			return fmt.Errorf("the newest segment is still %d", before)
		}
		return nil
	}
}

func (s *store) newestSegment() (number int64) {
	for _, p := range s.Cluster.Data {
		file, _ := os.ReadFile(filepath.Join(p.Root, "pointer")) // a new disk has none
		_, head, _ := bytes.Cut(file, []byte("\n"))

		var pointer struct{ Number int64 }
		if json.Unmarshal(head, &pointer) == nil {
			number = max(number, pointer.Number)
		}
	}
	return number
}

// restThenPause checks that a pause stops an idle maintenance program, and that its end wakes it.
func restThenPause(t *testing.T, given *suite.Store) {
	s := start(t, given)
	pauseAndDamage := func(args ...string) {
		s.rest()
		began := time.Now()
		s.admin(args...)
		if s.IsSimulated() {
			require.Less(t, time.Since(began), pauseTime, "maintenance has seen the pause too late")
		}

		s.restartWithout(s.Cluster.Data[0], "objects")
		time.Sleep(repairTime)
		require.Error(t, s.checkRepaired(), "repaired during the pause")
	}

	pauseAndDamage("pause")
	s.admin("resume")
	s.within(repairTime, "the repair after resume", s.checkRepaired)

	if s.IsSimulated() {
		const length = 100 * time.Second
		pauseAndDamage("pause", "--for", length.String())
		s.within(length, "the repair after the end of the pause", s.checkRepaired)
	}
}

// restartWithout kills a data service, removes a path below its root, and starts it again.
func (s *store) restartWithout(p *cluster.Process, path string) {
	p.Kill()
	require.NoError(s.t, os.RemoveAll(filepath.Join(p.Root, path)))
	require.NoError(s.t, p.Start())
}

// checkRepaired returns nil if the disks have all shards of the photo.
func (s *store) checkRepaired() error {
	if files := s.ShardFiles(s.body); slices.Contains(files[:], "") {
		return fmt.Errorf("a shard is missing: %q", files)
	}
	return nil
}

// restThenLostDisk lets an idle store lose disks in several ways. Maintenance must notice each without a
// request, or DEAD_AGE and the repairs begin too late.
func restThenLostDisk(t *testing.T, given *suite.Store) {
	s := start(t, given)
	data := s.Cluster.Data

	s.rest()
	s.restartWithout(data[0], ".")
	s.within(repairTime, "the repair of a new disk", s.checkRepaired)

	s.rest()
	s.restartWithout(data[1], "objects")
	s.within(repairTime, "the repair of an emptied disk", s.checkRepaired)

	s.rest()
	data[2].Kill()
	s.within(downTime, "the loss of a data service", s.isDown(data[2]))
	require.NoError(t, data[2].Start())

	s.rest()
	gone := data[3].Root + ".gone"
	require.NoError(t, os.Rename(data[3].Root, gone))
	s.within(silentTime, "the loss of a root", s.isDown(data[3]))
	require.NoError(t, os.Rename(gone, data[3].Root))

	// Now no heartbeat arrives that could show the others to be missing.
	s.rest()
	for _, p := range data {
		p.Kill()
	}
	s.within(silentTime, "the loss of all data services", func() error {
		if stopped, _ := s.MaintenanceDocument(t, "report")["countStopped"].(string); stopped == "" {
			return errors.New("the last count still holds")
		}
		return nil
	})
}

// restThenLostPartition breaks a directory, and lets a client use its disk. The heartbeats show nothing,
// and no GET finds damage. Maintenance must still count again, and also when the directory is back.
func restThenLostPartition(t *testing.T, given *suite.Store) {
	s := start(t, given)
	disk := s.Cluster.Data[0]
	isCounted := func(want int) func() error {
		return func() error {
			dataServices, _ := s.MaintenanceDocument(t, "report")["dataServices"].(map[string]any)
			entry, _ := dataServices[disk.Address].(map[string]any)
			if partitions, _ := entry["unreadable"].([]any); len(partitions) != want {
				return fmt.Errorf("want %d unreadable partitions: %v", want, entry)
			}
			return nil
		}
	}

	s.rest()
	end := s.breakDirectory(filepath.Dir(s.ShardFile(disk.Root, s.body, 0)))
	located := s.Send(t, http.MethodGet, disk.URL()+"/locate/"+strings.Repeat("0", 64), nil)
	require.Equal(t, http.StatusOK, located.Status)
	s.within(downTime, "the loss of a partition", isCounted(1))

	time.Sleep(silentTime)
	end()
	s.within(downTime, "the return of a partition", isCounted(0))
}

// restThenHungDisk freezes an idle disk. Its heartbeats must stop once a client uses it. Without a client,
// status must not trust them.
func restThenHungDisk(t *testing.T, given *suite.Store) {
	s := withPhoto(t, given.Another(t, func(cfg *cluster.Config) {
		suite.MountImage(t, filepath.Join(cfg.Dir, "1"))
	}))
	disk := s.Cluster.Data[0]

	s.rest()
	suite.FreezeDisk(t, disk.Root)
	isDown := s.isDown(disk)
	require.Error(t, isDown(), "the disk was down before its fault")

	var client sync.WaitGroup // the PUT may wait for the disk
	client.Go(func() { assert.NoError(t, s.checkWritable()) })
	defer client.Wait()
	s.within(silentTime, "the end of the heartbeats", isDown)
	client.Wait()
	require.NoError(t, exec.Command("fsfreeze", "-u", disk.Root).Run())

	s.rest()
	suite.FreezeDisk(t, disk.Root)
	time.Sleep(silentTime)
	require.NoError(t, s.checkAdmin(1, "^NOT HEALTHY", "status"))
}

// isDown returns a check that succeeds once maintenance has saved that a data service is down.
func (s *store) isDown(p *cluster.Process) func() error {
	return func() error {
		downSince, _ := s.MaintenanceDocument(s.t, "report")["downSince"].(map[string]any)
		if downSince[p.Address] == nil {
			return fmt.Errorf("%s is not down: %v", p.Address, downSince)
		}
		return nil
	}
}

// restThenLostHolder kills the active program of an idle store. The standby must continue the journal.
func restThenLostHolder(t *testing.T, given *suite.Store) {
	s := start(t, given)
	standby := s.StartStandby(t)

	s.rest()
	s.Cluster.Maintenance.Kill()
	s.within(handoverTime, "the handover", s.holdsLease(standby))

	hasMoved := s.watchJournal()
	s.Put(t, "later", suite.NewBody(100))
	s.within(2*journalTime, "the journal of the standby", hasMoved)
}

// restThenCutOffHolder cuts the active program of an idle store off from the disks. It still reaches both
// servers, but must give up the lease.
func restThenCutOffHolder(t *testing.T, given *suite.Store) {
	needSimulation(t, given)
	s := start(t, given)
	standby := s.StartStandby(t)

	s.rest()
	for _, p := range s.Cluster.Data {
		s.Cluster.Maintenance.Host().Block(p.Address)
	}
	s.within(handoverTime, "the handover", s.holdsLease(standby))
}

func (s *store) holdsLease(p *cluster.Process) func() error {
	return func() error {
		if s.MaintenanceDocument(s.t, "active")["holder"] != p.Address {
			return errors.New("the standby has not taken the lease")
		}
		return nil
	}
}
