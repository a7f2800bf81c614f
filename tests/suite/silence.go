package suite

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"gostore/common/hash"
	"gostore/common/rabbitmq"
	"gostore/tools/cluster"
)

const (
	// locateTimeout is how long an API service waits for the replies to one search.
	locateTimeout = time.Second
	// maxSearches is how many searches an API service runs at a time.
	maxSearches = 8
)

// silence keeps the first data service from replying about a file, although its heartbeats go on. The
// file is a symbolic link to itself, so every look at it is a disk error.
func (s *Store) silence(t *testing.T, file string) {
	t.Helper()
	link := s.PathOf(s.Cluster.Data[0].Root, file)
	require.NoError(t, os.Symlink(link, link))
	t.Cleanup(func() { require.NoError(t, os.Remove(link)) })
}

// newSilentName returns a name about which the first data service sends no reply, in chapter 2.
func (s *Store) newSilentName(t *testing.T) string {
	t.Helper()
	name := NewName() // needs no escaping
	s.silence(t, name)
	return name
}

// countSearches counts how often API services ask for a name. The result waits until they have asked
// at least n times.
func (s *Store) countSearches(t *testing.T, name string) (await func(n int64)) {
	t.Helper()
	var searches atomic.Int64
	s.subscribe(t, "dataServers", func(_ context.Context, search rabbitmq.Message) {
		if string(search.Body) == name {
			searches.Add(1)
		}
	})

	return func(n int64) {
		Eventually(t, countsTimeout, func() error {
			if count := searches.Load(); count < n {
				return fmt.Errorf("an API service asks for a name %d times instead of %d", count, n)
			}
			return nil
		})
	}
}

// silenceIsNotNo asks for a name about which a live data service is silent. It may have the object, so
// that must not look missing. A GET must ask three times.
func silenceIsNotNo(t *testing.T, s *Store) {
	s.NeedProcesses(t)
	name := s.newSilentName(t)
	awaitSearches := s.countSearches(t, name)

	got := s.Get(t, name)
	RequireError(t, http.StatusServiceUnavailable, got, "the GET of an object that a silent data service may have")
	awaitSearches(3)

	got = s.Send(t, http.MethodGet, s.locateURL(name, nil), nil)
	RequireError(t, http.StatusServiceUnavailable, got, "locating an object that a silent data service may have")
}

// firstYesIsEnough gets an object about which another data service is silent. The GET must not wait
// for that one.
func firstYesIsEnough(t *testing.T, s *Store) {
	s.NeedProcesses(t)
	name := s.newSilentName(t)
	body := NewBody(100)
	require.NoError(t, s.TryPut(t.Context(), s.Cluster.Data[1].URL(), name, body))

	// A search that waits for everybody is slow every time. A busy machine is slow only sometimes.
	Eventually(t, 6*recoveryTimeout, func() error {
		if took := timeOf(func() { s.RequireObject(t, name, body) }); took >= locateTimeout {
			return fmt.Errorf("a GET takes %v: it must not wait for other replies after the first yes", took)
		}
		return nil
	})
}

// holderIsLate has a holder that does not reply to the first question. A GET must find it anyway, and so
// must an overwrite in chapter 2.
func holderIsLate(t *testing.T, s *Store) {
	s.NeedProcesses(t)
	name := NewName()
	body := NewBody(1000)
	s.Put(t, name, body)
	file := s.RequireFiles(t, 1, body[:prefixLen])[0]

	s.hideUntilSecondSearch(t, file)
	err := s.TryGet(t.Context(), s.API[0], name, body)
	require.NoError(t, err, "a GET does not ask again if the holder is silent")

	if oneFileOfName().has(s.chapter) {
		body = NewBody(1000)
		moved := s.hideUntilSecondSearch(t, file)
		s.Put(t, name, body)
		require.NoFileExists(t, moved, "an overwrite does not ask again if the holder is silent")

		stored, err := os.ReadFile(file)
		require.NoError(t, err)
		require.True(t, bytes.Equal(body, stored), "an overwrite does not go to a holder that replies late")
	}
}

// hideUntilSecondSearch silences the data service of a file, until API services have asked for it twice.
// It returns where the file is meanwhile.
func (s *Store) hideUntilSecondSearch(t *testing.T, file string) (moved string) {
	t.Helper()
	moved = filepath.Join(s.OwnerOf(t, file).Root, NewName())
	require.NoError(t, os.Rename(file, moved))
	require.NoError(t, os.Symlink(file, file))

	var searches atomic.Int64
	s.subscribe(t, "dataServers", func(_ context.Context, search rabbitmq.Message) {
		if string(search.Body) == filepath.Base(file) && searches.Add(1) == 2 {
			assert.NoError(t, os.Rename(moved, file))
		}
	})
	return moved
}

// putOutlastsSilence puts a blob about which a live data service is silent. A second file of a blob does
// no harm, so the PUT must succeed.
func putOutlastsSilence(t *testing.T, s *Store) {
	s.NeedProcesses(t)
	name := NewName()
	body := NewBody(100)
	s.silence(t, hash.Of(body).Hex())

	require.NoError(t, s.TryPut(t.Context(), s.API[0], name, body), "a PUT fails because one data service is silent")
	s.RequireObject(t, name, body)
}

// startAPIService starts one more API service, which runs until the end of the test. It does not wait
// until the service listens.
func (s *Store) startAPIService(t *testing.T, settings ...string) *cluster.Process {
	t.Helper()
	api := s.Cluster.API[0].Second(s.NewAddress(t))
	api.Debug = s.NewAddress(t)
	api.Env = append(api.Env, settings...)
	require.NoError(t, api.Start())
	t.Cleanup(api.Kill)
	return api
}

// newAPIServiceWaits starts an API service. It must wait for a round of heartbeats before it says that
// an object does not exist.
func newAPIServiceWaits(t *testing.T, s *Store) {
	const roundTime = heartbeatInterval * 3 / 2
	s.NeedProcesses(t)

	start := time.Now()
	api := s.startAPIService(t)
	Eventually(t, 6*recoveryTimeout, func() error {
		got, err := s.Do(t.Context(), http.MethodGet, ObjectURL(api.URL(), NewName()), nil)
		if err == nil && got.Status != http.StatusNotFound {
			err = fmt.Errorf("the GET of an unknown object gets %d instead of 404", got.Status)
		}
		return err
	})
	require.GreaterOrEqual(t, time.Since(start), roundTime,
		"a new API service returns 404 before it can have heard of all data services")
}

// searchesAreLimited sends one search more than an API service runs at a time. All wait for a silent
// data service, so together they must take two timeouts.
func searchesAreLimited(t *testing.T, s *Store) {
	s.NeedProcesses(t)
	api := s.startAPIService(t) // the others must stay free for other tests
	AwaitHealthy(t, api)
	url := api.URL() + "/locate/" + s.newSilentName(t)

	start := time.Now()
	var searching errgroup.Group
	for range maxSearches + 1 {
		searching.Go(func() error {
			_, err := s.Do(t.Context(), http.MethodGet, url, nil)
			return err
		})
	}
	require.NoError(t, searching.Wait())
	require.GreaterOrEqual(t, time.Since(start), 2*locateTimeout,
		"an API service does not run %d searches at a time, each for a second", maxSearches)
}

// stopDuringSearch stops an API service while a PUT waits for a silent data service. The PUT must still
// reach the broker for its other attempts, and then go to a data service as a new name.
func stopDuringSearch(t *testing.T, s *Store) {
	s.NeedProcesses(t)
	api := s.startAPIService(t)
	AwaitHealthy(t, api)
	name := s.newSilentName(t)
	awaitSearches := s.countSearches(t, name)

	body := NewBody(100)
	put := s.BeginPut(t, api.URL(), name, body, len(body))
	awaitSearches(1)
	require.NoError(t, api.Stop())

	got, err := put.Answer(time.Minute)
	require.NoError(t, err, "an API service that stops does not finish a PUT that is still searching")
	RequireStatus(t, http.StatusOK, got, "a PUT that is still searching when its API service stops")
	s.RequireObject(t, name, body)
}

// noDataServiceIsAlive starts an API service that hears no heartbeats. It must not take the empty list
// for a no from everybody.
func noDataServiceIsAlive(t *testing.T, s *Store) {
	s.NeedProcesses(t)
	api := s.startAPIService(t, prefixOf(s)+"empty.")
	Eventually(t, 6*recoveryTimeout, func() error { return s.checkUnhealthy(t, api, "no data service is alive") })

	for _, method := range []string{http.MethodGet, http.MethodPut} {
		got := s.Send(t, method, ObjectURL(api.URL(), NewName()), nil)
		RequireError(t, http.StatusServiceUnavailable, got, "a", method, "while no data service is alive")
	}
}
