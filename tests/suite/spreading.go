package suite

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/common/names"
)

// locateURL returns the locate URL of an object: by name, and from chapter 3 on by hash.
func (s *Store) locateURL(name string, body []byte) string {
	if namedFiles().has(s.chapter) {
		return s.API[0] + "/locate/" + names.Segment(name)
	}
	return s.API[0] + "/locate/" + url.PathEscape(hash.Of(body).String())
}

// holderOf returns the address of the data service that holds an object. It asks again if some data
// services have not replied in time.
func (s *Store) holderOf(t *testing.T, name string, body []byte) string {
	t.Helper()
	var got Answer
	Eventually(t, recoveryTimeout, func() error {
		got = s.Send(t, http.MethodGet, s.locateURL(name, body), nil)
		if got.Status == http.StatusServiceUnavailable {
			return fmt.Errorf("locating a stored object gets 503: %s", got.Body)
		}
		return nil
	})
	RequireStatus(t, http.StatusOK, got, "locating a stored object")
	require.Equal(t, "application/json", got.Header.Get("Content-Type"), "/locate sends the wrong Content-Type")

	var address string
	require.NoError(t, json.Unmarshal(got.Body, &address), "/locate does not return a JSON string")
	return address
}

// locate checks that /locate returns the address of the data service that has an object's file.
func locate(t *testing.T, s *Store) {
	name := NewName()
	body := NewBody(1000)
	s.Put(t, name, body)

	address := s.holderOf(t, name, body)
	require.Regexp(t, `^[\w.-]+:\d+$`, address, "/locate does not return HOST:PORT")

	if s.Cluster != nil {
		file := s.RequireFiles(t, 1, body[:prefixLen])[0]
		owner := s.OwnerOf(t, file)
		require.Equal(t, owner.Address, address, "/locate does not return the data service that has the file")
	}
}

// locateUnknown locates an object that no data service has. That must be a 404, and an invalid name
// a 400.
func locateUnknown(t *testing.T, s *Store) {
	got := s.Send(t, http.MethodGet, s.locateURL(NewName(), NewBody(10)), nil)
	RequireError(t, http.StatusNotFound, got, "locating an unknown object")

	got = s.Send(t, http.MethodGet, s.API[0]+"/locate/..", nil)
	RequireError(t, http.StatusBadRequest, got, "locating an invalid name")
}

// absenceIsKnownAtOnce locates objects that do not exist. All data services reply, so no request
// may wait for the locate timeout.
func absenceIsKnownAtOnce(t *testing.T, s *Store) {
	timeGets := func(url string, status int) (took []time.Duration) {
		for range 20 {
			took = append(took, timeOf(func() { require.Equal(t, status, s.Send(t, http.MethodGet, url, nil).Status) }))
		}
		return took
	}
	normal := timeGets(s.API[0]+"/healthz", http.StatusOK)
	RequireAsFast(t, "locate", timeGets(s.locateURL(NewName(), NewBody(10)), http.StatusNotFound), normal)
}

// eitherAPIService puts through one API service and immediately reads through the other, which must
// find the object.
func eitherAPIService(t *testing.T, s *Store) {
	for i := range Size(4, 20) {
		putAPI := s.API[i%len(s.API)]
		getAPI := s.API[(i+1)%len(s.API)]
		name := NewName()
		body := NewBody(1000)

		require.NoError(t, s.TryPut(t.Context(), putAPI, name, body))
		require.NoError(t, s.TryGet(t.Context(), getAPI, name, body))
	}
}

// allDataServicesAreUsed puts objects until every data service has one. If API services choose
// evenly among six, 200 PUTs are too few only once in 10^15 runs.
func allDataServicesAreUsed(t *testing.T, s *Store) {
	s.NeedProcesses(t)
	used := map[string]bool{}
	for range 200 {
		name := NewName()
		body := NewBody(10)
		s.Put(t, name, body)

		holder := s.holderOf(t, name, body)
		used[holder] = true
		if len(used) == len(s.Cluster.Data) {
			break
		}
	}
	require.Equal(t, len(s.Cluster.Data), len(used), "200 new objects go to only %d of the data services", len(used))
}

// equalBodyGoesToHolder stores one body under several names. Each PUT must go to the data service
// that has the blob, and replace its file: chapter 3 cannot tell whether that is intact.
func equalBodyGoesToHolder(t *testing.T, s *Store) {
	s.NeedProcesses(t)
	body := NewBody(1000)
	for range 8 {
		s.Put(t, NewName(), body)
	}

	files, err := s.filesWithPrefix(body[:prefixLen])
	require.NoError(t, err)
	require.Equal(t, 1, len(files),
		"8 PUTs of one body leave %d files: each must go to the data service that has the blob already", len(files))
	require.Equal(t, hash.Of(body).Hex(), filepath.Base(files[0]), "a blob's file is not named by its hash")

	require.NoError(t, os.WriteFile(files[0], NewBody(len(body)), 0o644))
	s.Put(t, NewName(), body)

	stored, err := os.ReadFile(files[0])
	require.NoError(t, err)
	require.True(t, bytes.Equal(body, stored), "a PUT does not store its body if a data service has the hash already")
}

// overwriteGoesToHolder puts one name repeatedly through both API services. There must never be
// more than one file, or a GET could return an old one.
func overwriteGoesToHolder(t *testing.T, s *Store) {
	s.NeedProcesses(t)
	name := NewName()
	prefix := NewBody(prefixLen) // all bodies begin with it, so that their files can be counted

	for i := range 20 {
		putAPI := s.API[i%len(s.API)]
		getAPI := s.API[(i+1)%len(s.API)]
		body := append(bytes.Clone(prefix), byte(i))

		require.NoError(t, s.TryPut(t.Context(), putAPI, name, body))
		err := s.TryGet(t.Context(), getAPI, name, body)
		require.NoError(t, err, "a GET does not return the newest body of its name")
	}

	s.RequireFiles(t, 1, prefix)
}

// putSpread puts objects until every data service holds at least n. It returns their bodies by the
// address of their service, and then by name.
func (s *Store) putSpread(t *testing.T, n int) map[string]map[string][]byte {
	t.Helper()
	byAddress := map[string]map[string][]byte{}
	Eventually(t, 30*time.Second, func() error {
		for range s.Cluster.Data {
			name := NewName()
			body := NewBody(1000)
			s.Put(t, name, body)

			address := s.holderOf(t, name, body)
			if byAddress[address] == nil {
				byAddress[address] = map[string][]byte{}
			}
			byAddress[address][name] = body
		}

		for _, p := range s.Cluster.Data {
			if count := len(byAddress[p.Address]); count < n {
				return fmt.Errorf("%s has received only %d of the new objects", p.Name, count)
			}
		}
		return nil
	})
	return byAddress
}

// GetAll gets objects and returns an error unless each has the right body.
func (s *Store) GetAll(t *testing.T, objects map[string][]byte) error {
	var errs []error
	for name, body := range objects {
		if err := s.TryGet(t.Context(), s.API[0], name, body); err != nil {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}
