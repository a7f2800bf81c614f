package suite

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tools/cluster"
	"gostore/tools/gate"
)

// uploadsFail lets the data services of chapter 4 fail at each step of a PUT, and then Elasticsearch.
func uploadsFail(t *testing.T, given *Store) {
	indexURL, setIndexFault := given.Gates.HTTP(t, given.Servers.URLs().Elasticsearch)
	s := given.faulty(t, gated{given.Servers, indexURL})
	s.awaitPuts(t)

	s.requireNextTakesOver(t)
	s.requireFullOnlyIfAllAre(t)
	s.requireFailedUploadIsDropped(t)
	s.requireRetryAfterLostCommit(t)
	s.requireUploadAfterFailedCheck(t)

	s.heal()
	setIndexFault(func(*http.Request, string) (int, string) { return gate.HangUp, "" })
	defer setIndexFault(nil)

	body := NewBody(1000)
	got := s.Send(t, http.MethodPut, ObjectURL(s.API[0], NewName()), body)
	RequireError(t, http.StatusServiceUnavailable, got, "a PUT while Elasticsearch is down")
	require.Empty(t, s.contentFiles(t, body), "a PUT stores a body that cannot get a version")
}

// failBegins returns a fault in which the first n uploads are refused with ofFirst, and all later ones
// with ofOthers.
func failBegins(n int64, ofFirst, ofOthers int) dataFault {
	var begun atomic.Int64
	return func(_ *cluster.Process, r *http.Request) (int, string) {
		if !uploadBegin.matches(r) {
			return 0, ""
		}

		if begun.Add(1) <= n {
			return ofFirst, refusedByTest
		}
		return ofOthers, refusedByTest
	}
}

// requireNextTakesOver lets all data services but the last refuse an upload. The PUT must succeed.
func (s *faultyStore) requireNextTakesOver(t *testing.T) {
	for _, refusal := range []int{gate.HangUp, http.StatusInsufficientStorage, http.StatusInternalServerError} {
		name := NewName()
		body := NewBody(1000)

		// Repeat the PUT, because on a busy machine a heartbeat may be late.
		Eventually(t, 3*recoveryTimeout, func() error {
			s.set(failBegins(dataServices-1, refusal, 0))
			if err := s.TryPut(t.Context(), s.API[0], name, body); err != nil {
				return fmt.Errorf("a PUT fails although one data service would accept it: %w", err)
			}
			return nil
		})
		s.RequireObject(t, name, body)
	}
}

// requireFullOnlyIfAllAre checks that the client gets 507 only if a retry cannot help.
func (s *faultyStore) requireFullOnlyIfAllAre(t *testing.T) {
	const full = http.StatusInsufficientStorage
	put := func() Answer { return s.Send(t, http.MethodPut, ObjectURL(s.API[0], NewName()), NewBody(1000)) }

	s.failAll(uploadBegin, full)
	RequireError(t, full, put(), "a PUT while all disks are full")

	s.set(failBegins(1, full, gate.HangUp))
	RequireError(t, http.StatusServiceUnavailable, put(), "a PUT while the first disk is full, and the others are dead")

	s.set(failBegins(1, gate.HangUp, full))
	RequireError(t, http.StatusServiceUnavailable, put(), "a PUT while the first disk is dead, and the others are full")
}

// requireFailedUploadIsDropped checks that an API service drops an upload that it cannot complete. The
// data service never sees the PATCH, so only the API service knows that the upload has failed.
func (s *faultyStore) requireFailedUploadIsDropped(t *testing.T) {
	const what = "a PUT whose PATCH fails"
	for _, refusal := range []int{http.StatusServiceUnavailable, gate.HangUp} {
		s.failAll(uploadSend, refusal)

		// Repeat the PUT, because on a busy machine the API service may give up on its DELETE.
		Eventually(t, 3*recoveryTimeout, func() error {
			name := NewName()
			got, left := s.putAndList(t, name, NewBody(1000))
			RequireError(t, http.StatusServiceUnavailable, got, what)
			RequireError(t, http.StatusNotFound, s.Get(t, name), "the GET after", what)
			return checkDropped(what, left)
		})
	}
}

// requireRetryAfterLostCommit loses the response to a commit. The blob is stored, but readers must get
// the old version until the client has repeated its PUT.
func (s *faultyStore) requireRetryAfterLostCommit(t *testing.T) {
	s.heal()
	name := NewName()
	oldBody := NewBody(1000)
	s.Put(t, name, oldBody)

	s.failAll(uploadCommit, gate.Lost)
	newBody := NewBody(1000)
	got := s.Send(t, http.MethodPut, ObjectURL(s.API[0], name), newBody)
	RequireError(t, http.StatusServiceUnavailable, got, "a PUT whose commit gets no response")
	s.RequireObject(t, name, oldBody)

	s.heal()
	s.Put(t, name, newBody)
	s.RequireObject(t, name, newBody)
}

// requireUploadAfterFailedCheck corrupts a file whose data service cannot check it. A PUT must neither
// fail nor rely on that file.
func (s *faultyStore) requireUploadAfterFailedCheck(t *testing.T) {
	for _, refusal := range []int{gate.HangUp, http.StatusServiceUnavailable, http.StatusInternalServerError} {
		s.failAll(fileCheck, refusal)
		body := NewBody(1000)
		s.Put(t, NewName(), body)
		flip(t, s.contentFiles(t, body)[0], 500)

		s.Put(t, NewName(), body)
		s.RequireFiles(t, 1, body)
	}
}

// downloadsFail breaks the way from a data service of chapter 4 to the API service. The GET must fail,
// but the file is intact, so the next one must succeed.
func downloadsFail(t *testing.T, given *Store) {
	s := given.faulty(t, given.Servers)
	s.awaitPuts(t)

	name := NewName()
	body := NewBody(1000)
	s.Put(t, name, body)

	faults := []struct {
		how    string
		status int
		answer string
	}{
		{how: "changed", status: http.StatusOK, answer: strings.Repeat("x", len(body))},
		{how: "shortened", status: http.StatusOK, answer: string(body[:500])},
		{how: "lost", status: gate.HangUp},
	}
	for _, fault := range faults {
		s.set(func(_ *cluster.Process, r *http.Request) (int, string) {
			if fileDownload.matches(r) {
				return fault.status, fault.answer
			}
			return 0, ""
		})
		RequireError(t, http.StatusServiceUnavailable, s.Get(t, name), "a GET whose bytes are", fault.how, "on the way")

		s.heal()
		s.RequireObject(t, name, body)
	}
}
