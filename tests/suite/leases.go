package suite

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tools/gate"
)

// LeaseWithoutVersion repeats a write until it tries to add a version of name, which a proxy then keeps from
// Elasticsearch. So only a lease protects the blobs of that version. It returns a time before that lease.
func LeaseWithoutVersion(t *testing.T, set func(gate.Fault), name string, write func()) (began time.Time) {
	t.Helper()
	var hasTried atomic.Bool
	set(func(r *http.Request, _ string) (int, string) {
		if r.Method == http.MethodPut && strings.Contains(r.URL.Path, "/_doc/"+name+"_") {
			hasTried.Store(true)
			return http.StatusBadRequest, "{}" // a 503 would be retried
		}
		return 0, ""
	})

	began = time.Now()
	Eventually(t, MaintenanceTimeout, func() error {
		write()
		if !hasTried.Load() {
			return errors.New("the write has not tried to add its version")
		}
		return nil
	})
	return began
}

// RequireKeptUntil waits until maintenance has removed one of the blobs, which must not happen before end. A busy
// machine can only delay the removal.
func (s *Store) RequireKeptUntil(t *testing.T, end time.Time, blobs ...[]byte) {
	t.Helper()
	Eventually(t, MaintenanceTimeout, func() error {
		for _, blob := range blobs {
			if s.CheckGone(t, blob) == nil {
				return nil
			}
		}
		return errors.New("maintenance should remove a blob after its lease has ended, but has removed none")
	})
	early := time.Until(end).Round(time.Millisecond)
	require.LessOrEqual(t, early, time.Duration(0), "a blob was removed while a lease should protect it for another %v",
		early)
}

// PutInTime is Put for a store with short leases. On a busy machine a lease may end before the
// version is added, so it repeats the PUT. That may add more than one version. In simulated time the
// first PUT must succeed.
func (s *Store) PutInTime(t *testing.T, name string, body []byte) {
	t.Helper()
	if s.IsSimulated() {
		s.Put(t, name, body)
		return
	}

	repeatWhileUnavailable(t, http.StatusOK, "a PUT", func() Answer {
		return s.Send(t, http.MethodPut, ObjectURL(s.API[0], name), body)
	})
}

// patchInTime is RequirePatch for a store with short leases.
func (s *Store) patchInTime(t *testing.T, api string, u Upload, from, to int) {
	t.Helper()
	repeatWhileUnavailable(t, http.StatusNoContent, "a PATCH", func() Answer {
		return s.patchOrConfirm(t, api, u, from, to)
	})
}

// repeatWhileUnavailable repeats a request while it gets 503. Then it must get status.
func repeatWhileUnavailable(t *testing.T, status int, request string, send func() Answer) {
	t.Helper()
	var got Answer
	Eventually(t, MaintenanceTimeout, func() error {
		got = send()
		if got.Status == http.StatusServiceUnavailable {
			return fmt.Errorf("%s keeps getting 503 instead of %d: %s", request, status, got.Excerpt())
		}
		return nil
	})
	RequireStatus(t, status, got, request)
}

// patchOrConfirm sends the byte range [from, to) of an upload. If an earlier request has stored it,
// it sends an empty PATCH at its end.
func (s *Store) patchOrConfirm(t *testing.T, api string, u Upload, from, to int) Answer {
	t.Helper()
	got := s.Patch(t, api, u, from, to)
	if got.Status == http.StatusConflict {
		return s.Patch(t, api, u, to, to)
	}
	return got
}

// writesNeedLeases makes every lease end as it begins. Then no write may add a version or a record,
// because maintenance could have removed its blob. Storing a shard protects it too, so a write that
// takes no lease works as long as it is quick.
func writesNeedLeases(t *testing.T, s *Store) {
	s, set := s.Interfere(t)
	s.requireEveryPieceIsLeased(t)

	stored := NewBody(1000)
	s.Put(t, NewName(), stored)
	_, files, _ := s.PutShards(t, NewBody(1000))

	begun := s.BeginUpload(t, NewBody(2000))
	complete := s.BeginUpload(t, NewBody(1000))
	LeaseWithoutVersion(t, set, complete.Name, func() { s.patchOrConfirm(t, s.API[0], complete, 0, 1000) })
	set(nil)

	s.requireLeaseSurvivesRestart(t, files[0])

	outdated := s.decideRemoval(t, files[0])
	s.restartWith(t, s.Cluster.Data, "ORPHAN_AGE=1ns")
	RequireStatus(t, http.StatusConflict, outdated(), "a removal that was decided before the data service restarted")
	s.requireLeaseCounts(t, files[0])

	// Later chapters lease a small body in the request that stores it, and a large one afterwards.
	s.requirePutTooLate(t, "a PUT of a small body", NewBody(1000))
	s.requirePutTooLate(t, "a PUT of a large body", newLargeBody())
	s.requirePutTooLate(t, "a PUT of a body that is already stored", stored)

	requireTooLate(t, "a PATCH that adds a piece", func() Answer { return s.Patch(t, s.API[0], begun, 0, 1000) })
	require.Zero(t, s.Offset(t, s.API[0], begun), "a PATCH has moved the offset after its lease had ended")

	requireTooLate(t, "a PATCH that adds the version", func() Answer { return s.Patch(t, s.API[0], complete, 1000, 1000) })
	RequireStatus(t, http.StatusNotFound, s.Get(t, complete.Name), "the GET after an upload whose lease had ended")
}

// requireEveryPieceIsLeased removes the second of three pieces from the disks. The upload must
// notice that when it leases them, and add no version.
func (s *Store) requireEveryPieceIsLeased(t *testing.T) {
	t.Helper()
	u := s.BeginUpload(t, newLargeBody())
	s.RequirePatch(t, s.API[0], u, 0, 700)
	s.RequirePatch(t, s.API[0], u, 700, 1000)
	for _, file := range s.contentFiles(t, u.Body[700:1000]) {
		require.NoError(t, os.Remove(file))
	}

	got := s.Patch(t, s.API[0], u, 1000, len(u.Body)) // a full piece, so it absorbs no other
	RequireError(t, http.StatusServiceUnavailable, got, "the last PATCH of an upload without its second piece")
	RequireStatus(t, http.StatusNotFound, s.Get(t, u.Name), "the GET after an upload whose lease has failed")
}

// requireLeaseSurvivesRestart leases a shard, and restarts its data service. That forgets the
// lease, but must still refuse to remove the shard. ORPHAN_AGE must be the default, an hour.
func (s *Store) requireLeaseSurvivesRestart(t *testing.T, file string) {
	t.Helper()
	granted, err := time.ParseDuration(s.leaseShard(t, file).Header.Get("Leased"))
	require.NoError(t, err)
	require.LessOrEqual(t, granted, time.Hour/2, "a lease lasts %v, which is more than half of ORPHAN_AGE", granted)

	owner := s.OwnerOf(t, file)
	require.NoError(t, owner.Stop())
	require.NoError(t, owner.Start())
	AwaitHealthy(t, owner)

	remove := s.decideRemoval(t, file)
	RequireStatus(t, http.StatusConflict, remove(), "the removal of a shard that was leased before a restart")
}

// requireLeaseCounts plays a collector that decides to remove a shard just before a write leases
// it. The data service must refuse, and accept a later decision, because its leases end immediately.
func (s *Store) requireLeaseCounts(t *testing.T, file string) {
	t.Helper()
	remove := s.decideRemoval(t, file)
	s.leaseShard(t, file)
	got := remove()
	RequireStatus(t, http.StatusConflict, got, "the removal of a shard that was leased after the collector's decision")

	remove = s.decideRemoval(t, file)
	RequireStatus(t, http.StatusOK, remove(), "the removal of a shard whose lease has ended")
}

// leaseShard leases a shard as a write does, and returns the response of its data service.
func (s *Store) leaseShard(t *testing.T, file string) Answer {
	t.Helper()
	shard := filepath.Base(file)
	leased := s.Send(t, http.MethodPost, s.OwnerOf(t, file).URL()+"/maintenance/", []byte(shard))
	require.Equal(t, shard, string(leased.Body), "a data service does not lease a shard that it has")
	return leased
}

// decideRemoval reads the clock of a shard's data service, as the collector does. remove asks for
// the removal with that reading.
func (s *Store) decideRemoval(t *testing.T, file string) (remove func() Answer) {
	t.Helper()
	base := s.OwnerOf(t, file).URL() + "/maintenance/"
	clock := s.Send(t, http.MethodGet, base+"clock", nil)
	RequireStatus(t, http.StatusOK, clock, "reading the clock of a data service")

	removal := base + filepath.Base(file) + "?decided=" + url.QueryEscape(string(clock.Body))
	ourStore := http.Header{"Gostore-Store": {s.Cluster.StoreID()}, "Gostore-Format": {"3"}}
	return func() Answer { return s.SendWith(t, http.MethodDelete, removal, ourStore, nil) }
}

// requirePutTooLate checks that a PUT is refused because its lease has ended, and adds no version.
func (s *Store) requirePutTooLate(t *testing.T, request string, body []byte) {
	t.Helper()
	name := NewName()
	requireTooLate(t, request, func() Answer { return s.Send(t, http.MethodPut, ObjectURL(s.API[0], name), body) })
	RequireStatus(t, http.StatusNotFound, s.Get(t, name), "the GET after", request, "whose lease had ended")
}

// requireTooLate checks that a write is refused because its lease has ended. It repeats the write
// after any other 503, which a data service that has just started may cause.
func requireTooLate(t *testing.T, request string, send func() Answer) {
	t.Helper()
	Eventually(t, MaintenanceTimeout, func() error {
		got := send()
		require.Equal(t, http.StatusServiceUnavailable, got.Status,
			"%s gets %d instead of 503, although every lease ends immediately: it takes no lease, or ignores its end",
			request, got.Status)

		if !strings.Contains(got.Excerpt(), "in time") {
			return fmt.Errorf("%s should be refused because its lease has ended, but gets: %s", request, got.Excerpt())
		}
		return nil
	})
}
