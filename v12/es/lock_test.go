package es_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/chapter12/lock"
	"gostore/tools/ci"
	"gostore/tools/gate"
)

func setHold(current lock.Lock) (lock.Lock, error) {
	current.Hold = lock.On
	return current, nil
}

func clearLock(lock.Lock) (lock.Lock, error) { return lock.Lock{}, nil }

// createAndRead creates a version, and returns it as a reader gets it.
func createAndRead(t *testing.T, client *es.Client, version es.Metadata) es.Metadata {
	require.NoError(t, client.Create(t.Context(), version))
	return readAgain(t, client, version)
}

func readAgain(t *testing.T, client *es.Client, version es.Metadata) es.Metadata {
	t.Helper()

	stored, err := client.Version(t.Context(), version.Name, version.Version)
	require.NoError(t, err)
	return stored
}

// beforeFirstWrite calls do once, after a client has read a document and before its write arrives.
func beforeFirstWrite(do func()) gate.Fault {
	once := sync.OnceFunc(do)

	return func(r *http.Request, _ string) (int, string) {
		if r.Method == http.MethodPut || strings.HasSuffix(r.URL.Path, "/_bulk") {
			once()
		}
		return passOn, ""
	}
}

// TestHoldInMidRemoval sets a hold after a removal has found the version unlocked. If it fails, an
// acknowledged hold is lost.
func TestHoldInMidRemoval(t *testing.T) {
	direct := newServer(t)
	s, setFault := direct.behindProxy(t)
	remover := s.client(t)
	holder := direct.client(t)
	held := createAndRead(t, holder, whole("held", "a"))
	free := createAndRead(t, holder, inPieces("free", "b", "c"))

	setFault(beforeFirstWrite(func() { assert.NoError(t, holder.ChangeLock(t.Context(), held, setHold)) }))
	refusals, err := remover.RemoveAs(t.Context(), lock.Actor{Bypass: true}, held, free)
	require.NoError(t, err)

	require.ErrorIs(t, refusals.Of(held), lock.ErrLocked)
	require.True(t, readAgain(t, holder, held).Lock().IsHeld())

	require.NoError(t, refusals.Of(free), "the first attempt has removed it")
	require.ErrorIs(t, errorOf(holder.Version(t.Context(), "free", 1)), es.ErrNotFound)
	require.Equal(t, sizesOf("b", "c"), removed(t, holder, "a", "b", "c"))
}

// TestHoldAfterVersionForSwap sets a hold between the read of a DELETE and its removal, which relies on that
// read. If it fails, an acknowledged hold is lost, or any write in between makes a DELETE fail.
func TestHoldAfterVersionForSwap(t *testing.T) {
	client := newServer(t).client(t)
	readForSwap := func(name string) es.Metadata {
		require.NoError(t, client.Create(t.Context(), whole(name, "a")))
		version, err := client.VersionForSwap(t.Context(), name, 1)
		require.NoError(t, err)
		return version
	}

	held := readForSwap("held")
	rewritten := readForSwap("rewritten")
	require.NoError(t, client.ChangeLock(t.Context(), held, setHold))
	require.NoError(t, client.ChangeLock(t.Context(), rewritten, clearLock))

	refusals, err := client.RemoveAs(t.Context(), lock.Actor{}, held, rewritten)
	require.NoError(t, err)

	require.ErrorIs(t, refusals.Of(held), lock.ErrLocked)
	require.True(t, readAgain(t, client, held).Lock().IsHeld())
	require.ErrorIs(t, errorOf(client.VersionForSwap(t.Context(), "rewritten", 1)), es.ErrNotFound)
}

// TestMarkerLosesItsNumber gives a marker's number to a locked version after a DELETE has read the marker,
// as when a replica takes over without it. If it fails, the DELETE removes the locked version.
func TestMarkerLosesItsNumber(t *testing.T) {
	client := newServer(t).client(t)
	require.NoError(t, client.Create(t.Context(), es.Metadata{Name: "x", Version: 1}))
	marker, err := client.VersionForSwap(t.Context(), "x", 1)
	require.NoError(t, err)

	held := whole("x", "a")
	held.SetLock(lock.Lock{Hold: lock.On})
	require.NoError(t, client.Document("x_1").Overwrite(t.Context(), held))

	refusals, err := client.RemoveAs(t.Context(), lock.Actor{}, marker)
	require.NoError(t, err)
	require.ErrorIs(t, refusals.Of(marker), es.ErrRemoved)
	require.Equal(t, held, readAgain(t, client, held))
}

// TestRemovalInMidHold removes a version after ChangeLock has read it. If it fails, a version comes back
// whose blobs may be gone.
func TestRemovalInMidHold(t *testing.T) {
	direct := newServer(t)
	s, setFault := direct.behindProxy(t)
	holder := s.client(t)
	remover := direct.client(t)
	version := createAndRead(t, remover, whole("x", "a"))

	setFault(beforeFirstWrite(func() { assert.NoError(t, remover.RemoveVersions(t.Context(), version)) }))
	require.ErrorIs(t, holder.ChangeLock(t.Context(), version, setHold), es.ErrNotFound)
	require.ErrorIs(t, errorOf(remover.Version(t.Context(), "x", 1)), es.ErrNotFound)
}

// TestTwoChangesOfOneLock sets a hold in the middle of a new retention. Neither may undo the other.
func TestTwoChangesOfOneLock(t *testing.T) {
	direct := newServer(t)
	s, setFault := direct.behindProxy(t)
	client := s.client(t)
	holder := direct.client(t)
	version := createAndRead(t, holder, whole("x", "a"))
	retention := lock.NewRetention(lock.Compliance, time.Now())

	setFault(beforeFirstWrite(func() { assert.NoError(t, holder.ChangeLock(t.Context(), version, setHold)) }))
	err := client.ChangeLock(t.Context(), version, func(current lock.Lock) (lock.Lock, error) {
		current.Retention = retention
		return current, nil
	})
	require.NoError(t, err)
	require.Equal(t, lock.Lock{Retention: retention, Hold: lock.On}, readAgain(t, holder, version).Lock())
}

// TestHoldsRaceRemovals starts a hold and a removal together, many times. Exactly one of them must
// succeed.
func TestHoldsRaceRemovals(t *testing.T) {
	s := newServer(t)
	holder := s.client(t)
	remover := s.client(t)

	for i := range ci.Size(20, 300) {
		version := createAndRead(t, holder, whole(fmt.Sprint("x", i), "a"))

		var holdErr error
		var holding sync.WaitGroup
		holding.Go(func() { holdErr = holder.ChangeLock(t.Context(), version, setHold) })
		refusals, err := remover.RemoveAs(t.Context(), lock.Actor{}, version)
		holding.Wait()
		require.NoError(t, err)

		if holdErr == nil {
			require.ErrorIs(t, refusals.Of(version), lock.ErrLocked)
			require.True(t, readAgain(t, holder, version).Lock().IsHeld())
			continue
		}
		require.ErrorIs(t, holdErr, es.ErrNotFound)
		require.NoError(t, refusals.Of(version))
		require.ErrorIs(t, errorOf(holder.Version(t.Context(), version.Name, 1)), es.ErrNotFound)
	}
}

// sourceOf returns the fields of a document.
func (s *server) sourceOf(t *testing.T, id string) map[string]any {
	var found struct {
		Source map[string]any `json:"_source"`
	}
	require.NoError(t, json.Unmarshal([]byte(s.send(t, http.MethodGet, "/@/_doc/"+id, "")), &found))
	return found.Source
}

// TestChangeLockKeepsTheRest locks versions and frees them again. If another field changes, the version
// may lose its blobs. If the summary does not change, maintenance lists an old lock.
func TestChangeLockKeepsTheRest(t *testing.T) {
	s := newServer(t)
	client := s.client(t)
	large := inPieces("large", "a", "b")
	large.Headers = map[string]string{"Content-Type": "text/plain"}
	large.Meta = map[string]string{"Color": "red"}

	for _, created := range []es.Metadata{whole("small", "a"), large} {
		version := createAndRead(t, client, created)
		before := s.sourceOf(t, version.Name+"_1")
		require.Contains(t, before, "writer")
		require.Contains(t, before, "blobs")

		require.NoError(t, client.ChangeLock(t.Context(), version, setHold))
		require.NoError(t, client.RefreshVersions(t.Context()))
		page, _, err := client.Page(t.Context(), version.Name, es.Position{}, 10)
		require.NoError(t, err)
		require.Len(t, page, 1)
		require.Equal(t, lock.Lock{Hold: lock.On}, page[0].Lock(), version.Name)
		require.True(t, page[0].Is(version), version.Name)

		require.NoError(t, client.ChangeLock(t.Context(), version, clearLock))
		require.Equal(t, before, s.sourceOf(t, version.Name+"_1"))
	}
}

// TestChangeLockNeedsAcknowledgment repeats a hold that is visible, but may not be durable. If that
// succeeds without an acknowledged write, a replica can take over without the hold.
func TestChangeLockNeedsAcknowledgment(t *testing.T) {
	s, setFault := newServer(t).behindProxy(t)
	client := s.client(t)
	version := createAndRead(t, client, whole("x", "a"))

	setFault(gate.Unacknowledged(s.index))
	for range 2 {
		require.ErrorIs(t, client.ChangeLock(t.Context(), version, setHold), es.ErrUnreachable)
		require.True(t, readAgain(t, client, version).Lock().IsHeld())
	}
}

// TestRefusedChangeWritesNothing checks that ChangeLock returns the error of its function.
func TestRefusedChangeWritesNothing(t *testing.T) {
	client := newServer(t).client(t)
	version := createAndRead(t, client, whole("x", "a"))
	refusal := errors.New("refused")

	err := client.ChangeLock(t.Context(), version, func(lock.Lock) (lock.Lock, error) {
		return lock.Lock{Hold: lock.On}, refusal
	})
	require.ErrorIs(t, err, refusal)
	require.Zero(t, readAgain(t, client, version).Lock())
}

// TestConfirmIgnoresLock confirms a version that was locked after it was read. If that fails, a new lock
// ends a pass of maintenance. If it writes what it was given, the lock is lost.
func TestConfirmIgnoresLock(t *testing.T) {
	client := newServer(t).client(t)
	version := createAndRead(t, client, whole("x", "a"))

	require.NoError(t, client.ChangeLock(t.Context(), version, setHold))
	require.NoError(t, client.Confirm(t.Context(), "x", version))
	require.True(t, readAgain(t, client, version).Lock().IsHeld())
}

// TestRemovalReadsOnlyWhatCanBeLocked counts requests. If it fails, buckets without versioning pay for
// locks that they cannot have, a batch pays for each of its versions, or a DELETE reads twice.
func TestRemovalReadsOnlyWhatCanBeLocked(t *testing.T) {
	s, setFault := newServer(t).behindProxy(t)
	client := s.client(t)

	countRequests := func(versions ...es.Metadata) int64 {
		var count atomic.Int64
		setFault(func(r *http.Request, _ string) (int, string) {
			isFormatCheck := r.Method == http.MethodGet && !strings.Contains(r.URL.Path, "/_mget") &&
				!strings.Contains(r.URL.Path, "/_doc/")
			if !isFormatCheck {
				count.Add(1)
			}
			return passOn, ""
		})
		require.NoError(t, client.RemoveVersions(t.Context(), versions...))
		return count.Load()
	}

	null := whole("null", "a")
	null.Headers = map[string]string{"X-Amz-Version-Id": "null"}
	marker := es.Metadata{Name: "marker", Version: 1}
	batch := []es.Metadata{whole("x", "a"), whole("y", "b"), whole("z", "c")}
	for _, version := range append(batch, null, marker, whole("read", "d")) {
		require.NoError(t, client.Create(t.Context(), version))
	}
	read, err := client.VersionForSwap(t.Context(), "read", 1)
	require.NoError(t, err)

	require.EqualValues(t, 1, countRequests(null, marker))
	require.EqualValues(t, 2, countRequests(batch...))
	require.EqualValues(t, 1, countRequests(read))
	require.Empty(t, listVersions(t, client, ""))

	require.ErrorContains(t, client.ChangeLock(t.Context(), null, setHold), "cannot have a lock")
	require.ErrorContains(t, client.ChangeLock(t.Context(), marker, setHold), "cannot have a lock")
}

// TestNumberOfAnotherVersion names a version whose number another one has now, as after an index has gone
// back in time. If it fails, a client removes or locks a version that it has never seen.
func TestNumberOfAnotherVersion(t *testing.T) {
	client := newServer(t).client(t)
	current := whole("x", "a")
	current.Added = 2
	require.NoError(t, client.Create(t.Context(), current))

	earlier := current
	earlier.Added = 1
	missing := whole("missing", "a")

	for _, version := range []es.Metadata{earlier, whole("x", "other"), missing} {
		require.ErrorIs(t, client.ChangeLock(t.Context(), version, setHold), es.ErrNotFound)

		refusals, err := client.RemoveAs(t.Context(), lock.Actor{}, version)
		require.NoError(t, err)
		require.ErrorIs(t, refusals.Of(version), es.ErrRemoved)
	}

	require.Equal(t, current, readAgain(t, client, current))
	require.ErrorIs(t, errorOf(client.VersionOrTombstone(t.Context(), "missing", 1)), es.ErrNotFound)
}

// TestUnreadableDocumentStays damages a document after it was read. Its lock is unknown then, so it must
// not be removed.
func TestUnreadableDocumentStays(t *testing.T) {
	s := newServer(t)
	client := s.client(t)
	version := createAndRead(t, client, whole("x", "a"))
	s.send(t, http.MethodPut, "/@/_doc/x_1", `{"name":"x","version":1,"headers":7}`)

	refusals, err := client.RemoveAs(t.Context(), lock.Actor{Now: time.Now(), Bypass: true}, version)
	require.NoError(t, err)
	require.ErrorIs(t, refusals.Of(version), es.ErrDamaged)
	require.NotContains(t, s.sourceOf(t, "x_1"), "removed")
}
