package suite

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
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

// holderOf returns the address of the data service that holds an object. It asks again if some data services have
// not replied in time.
func (s *Store) holderOf(t *testing.T, name string, body []byte) (address string) {
	t.Helper()
	var got Answer
	Eventually(t, recoveryTimeout, func() error {
		if got = s.Send(t, http.MethodGet, s.locateURL(name, body), nil); got.Status == http.StatusServiceUnavailable {
			return fmt.Errorf("%s", got.Body)
		}
		return nil
	})
	require.Equal(t, http.StatusOK, got.Status, "%s", got.Body)
	require.Equal(t, "application/json", got.Header.Get("Content-Type"))
	require.NoError(t, json.Unmarshal(got.Body, &address))
	return address
}

func locate(t *testing.T, s *Store) {
	name, body := NewName(), NewBody(1000)
	s.Put(t, name, body)
	address := s.holderOf(t, name, body)
	require.Regexp(t, `^[\w.-]+:\d+$`, address)
	if s.Cluster != nil {
		owner := s.OwnerOf(t, s.RequireFiles(t, 1, body[:prefixLen])[0])
		require.Equal(t, owner.Address, address)
	}
}

// locateUnknown locates an object that no data service has. That must be a 404, and an invalid name a 400.
func locateUnknown(t *testing.T, s *Store) {
	RequireError(t, http.StatusNotFound, s.Send(t, http.MethodGet, s.locateURL(NewName(), NewBody(10)), nil))
	RequireError(t, http.StatusBadRequest, s.Send(t, http.MethodGet, s.API[0]+"/locate/..", nil))
}

// absenceIsKnownAtOnce locates objects that do not exist. All data services reply, so no request may wait for the
// locate timeout.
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

// eitherAPIService puts through one API service and immediately reads through the other, which must find the object.
func eitherAPIService(t *testing.T, s *Store) {
	for i := range Size(4, 20) {
		name, body := NewName(), NewBody(1000)
		require.NoError(t, s.TryPut(t.Context(), s.API[i%len(s.API)], name, body))
		require.NoError(t, s.TryGet(t.Context(), s.API[(i+1)%len(s.API)], name, body))
	}
}

// allDataServicesAreUsed puts objects until every data service has one. If API services choose evenly among six, 200
// PUTs are too few only once in 10^15 runs.
func allDataServicesAreUsed(t *testing.T, s *Store) {
	s.NeedProcesses(t)
	used := map[string]bool{}
	for i := 0; i < 200 && len(used) < len(s.Cluster.Data); i++ {
		name, body := NewName(), NewBody(10)
		s.Put(t, name, body)
		used[s.holderOf(t, name, body)] = true
	}
	require.Len(t, used, len(s.Cluster.Data))
}

// equalBodyGoesToHolder stores one body under several names. Each PUT must go to the data service that has the blob.
func equalBodyGoesToHolder(t *testing.T, s *Store) {
	s.NeedProcesses(t)
	body := NewBody(1000)
	for range 8 {
		s.Put(t, NewName(), body)
	}
	s.RequireFiles(t, 1, body[:prefixLen])
}

// overwriteGoesToHolder puts one name repeatedly through both API services. There must never be more than one file, or
// a GET could return an old one.
func overwriteGoesToHolder(t *testing.T, s *Store) {
	s.NeedProcesses(t)
	mark, name := NewBody(prefixLen), NewName()
	for i := range 20 {
		body := append(mark[:prefixLen:prefixLen], byte(i))
		require.NoError(t, s.TryPut(t.Context(), s.API[i%len(s.API)], name, body))
		require.NoError(t, s.TryGet(t.Context(), s.API[(i+1)%len(s.API)], name, body),
			"a GET does not return the newest body of its name")
	}
	s.RequireFiles(t, 1, mark)
}

// putSpread puts objects until every data service holds at least n. It returns them by the address of their service.
func (s *Store) putSpread(t *testing.T, n int) map[string]map[string][]byte {
	t.Helper()
	held := map[string]map[string][]byte{}
	Eventually(t, 30*time.Second, func() error {
		for range s.Cluster.Data {
			name, body := NewName(), NewBody(1000)
			s.Put(t, name, body)
			address := s.holderOf(t, name, body)
			if held[address] == nil {
				held[address] = map[string][]byte{}
			}
			held[address][name] = body
		}
		for _, p := range s.Cluster.Data {
			if len(held[p.Address]) < n {
				return fmt.Errorf("%s holds %d objects", p.Name, len(held[p.Address]))
			}
		}
		return nil
	})
	return held
}

// GetAll gets objects and returns an error unless each has the right body.
func (s *Store) GetAll(t *testing.T, objects map[string][]byte) error {
	var errs []error
	for name, body := range objects {
		errs = append(errs, s.TryGet(t.Context(), s.API[0], name, body))
	}
	return errors.Join(errs...)
}
