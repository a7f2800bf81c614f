package suite

import (
	"fmt"
	"io"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"gostore/common/hash"
)

// putIfVersion lets 16 clients replace the same version. Only one may succeed.
func putIfVersion(t *testing.T, s *Store) {
	name, body, bodies := NewName(), NewBody(1000), newBodies(16)
	s.Put(t, name, body)
	statuses := s.putConcurrently(t, 16, name, http.Header{"If-Match": {`"` + hash.Of(body).String() + `"`}}, bodies)
	require.Len(t, statuses[http.StatusOK], 1, "one of 16 concurrent PUTs succeeds: %v", statuses)
	require.Len(t, statuses[http.StatusPreconditionFailed], 15, "%v", statuses)
	require.Len(t, s.versionsOf(t, name), 2)
	s.RequireObject(t, name, bodies[statuses[http.StatusOK][0]])
}

// putIfAbsent lets 16 clients create the same object: first a new one, then one that was deleted. Only one may succeed.
func putIfAbsent(t *testing.T, s *Store) {
	name := NewName()
	for range 3 {
		bodies := newBodies(16)
		statuses := s.putConcurrently(t, 16, name, http.Header{"If-None-Match": {"*"}}, bodies)
		require.Len(t, statuses[http.StatusOK], 1, "one of 16 concurrent PUTs succeeds: %v", statuses)
		require.Len(t, statuses[http.StatusPreconditionFailed], 15, "%v", statuses)
		s.RequireObject(t, name, bodies[statuses[http.StatusOK][0]])
		s.deleteConcurrently(t, 16, name)
	}
	require.Len(t, s.versionsOf(t, name), 6)
}

// deleteConcurrently deletes an object n times at once. Only one request may succeed.
func (s *Store) deleteConcurrently(t *testing.T, n int, name string) {
	t.Helper()
	statuses := make([]int, n)
	var deleting sync.WaitGroup
	for i := range n {
		deleting.Go(func() {
			if got, err := s.Do(t.Context(), http.MethodDelete, ObjectURL(s.API[i%len(s.API)], name), nil); err == nil {
				statuses[i] = got.Status
			}
		})
	}
	deleting.Wait()
	count := map[int]int{}
	for _, status := range statuses {
		count[status]++
	}
	require.Equal(t, map[int]int{http.StatusNoContent: 1, http.StatusNotFound: n - 1}, count)
}

// conditionalWrites checks the conditions of RFC 9110, section 13.1, on an object that exists, on one that was deleted,
// and on one that never existed.
func conditionalWrites(t *testing.T, s *Store) {
	body := NewBody(1000)
	etag := `"` + hash.Of(body).String() + `"`
	for _, c := range []struct {
		header  http.Header
		exists  bool // the request succeeds if the object exists
		missing bool // it succeeds if there is no object
	}{
		{http.Header{"If-Match": {"*"}}, true, false},
		{http.Header{"If-Match": {etag}}, true, false},
		{http.Header{"If-Match": {`"another", ` + etag}}, true, false},
		{http.Header{"If-Match": {`"another"`, etag}}, true, false},
		{http.Header{"If-Match": {`"another"`}}, false, false},
		{http.Header{"If-Match": {"W/" + etag}}, false, false},
		{http.Header{"If-None-Match": {"*"}}, false, true},
		{http.Header{"If-None-Match": {etag}}, false, true},
		{http.Header{"If-None-Match": {`"another", W/` + etag}}, false, true},
		{http.Header{"If-None-Match": {`"another"`}}, true, true},
		{http.Header{"If-Match": {etag}, "If-None-Match": {`"another"`}}, true, false},
		{http.Header{"If-Match": {etag}, "If-None-Match": {"*"}}, false, false},
	} {
		for _, method := range []string{http.MethodPut, http.MethodDelete} {
			existing, deleted := NewName(), NewName()
			s.Put(t, existing, body)
			s.Put(t, deleted, body)
			s.delete(t, deleted)
			s.requireWrite(t, method, existing, c.header, c.exists)
			s.requireWrite(t, method, deleted, c.header, c.missing)
			s.requireWrite(t, method, NewName(), c.header, c.missing)
		}
	}
}

// requireWrite sends a PUT or DELETE with a condition. If the condition fails, the object must stay unchanged.
func (s *Store) requireWrite(t *testing.T, method, name string, condition http.Header, satisfied bool) {
	t.Helper()
	before, next := s.Get(t, name), NewBody(100)
	header := condition.Clone()
	header.Set("Digest", digest(next))
	got := s.SendWith(t, method, ObjectURL(s.API[1], name), header, next)
	switch {
	case !satisfied:
		RequireError(t, http.StatusPreconditionFailed, got, "a", method, "whose condition does not hold")
		require.Equal(t, before.Body, s.Get(t, name).Body, "%s with %v", method, condition)
	case method == http.MethodPut:
		require.Equal(t, http.StatusOK, got.Status, "%v: %s", condition, got.Body)
		s.RequireObject(t, name, next)
	case before.Status == http.StatusOK:
		require.Equal(t, http.StatusNoContent, got.Status, "%v: %s", condition, got.Body)
	default:
		RequireError(t, http.StatusNotFound, got, "the DELETE of an object that does not exist")
	}
}

// conditionBeforeBody sends the header of a PUT whose condition fails. The response must not wait for the body.
func conditionBeforeBody(t *testing.T, s *Store) {
	name := NewName()
	s.Put(t, name, NewBody(10))
	for _, size := range []int{1000, 2 << 20} {
		p := s.putIfNew(t, name, NewBody(size))
		got, err := p.Answer(time.Minute)
		require.NoError(t, err)
		RequireError(t, http.StatusPreconditionFailed, got, "a PUT whose condition does not hold")
	}
}

// conditionAfterBody creates an object while the body of a PUT with If-None-Match: * arrives. That PUT must be refused.
func conditionAfterBody(t *testing.T, s *Store) {
	for _, size := range []int{1000, 2 << 20} {
		name, body, other := NewName(), NewBody(size), NewBody(10)
		p := s.putIfNew(t, name, body)
		p.awaitContinue(t)
		s.Put(t, name, other)
		p.Write(t, body)
		got, err := p.Answer(time.Minute)
		require.NoError(t, err)
		RequireError(t, http.StatusPreconditionFailed, got, "a PUT whose condition stops holding while its body arrives")
		s.RequireObject(t, name, other)
	}
}

// putIfNew sends the header of a PUT with If-None-Match: *.
func (s *Store) putIfNew(t *testing.T, name string, body []byte) *SlowPut {
	t.Helper()
	p := &SlowPut{s.dial(t, s.API[0])}
	p.Write(t, fmt.Appendf(nil, "PUT /objects/%s HTTP/1.1\r\nHost: store\r\nContent-Length: %d\r\nDigest: %s\r\n"+
		"If-None-Match: *\r\nExpect: 100-continue\r\n\r\n", name, len(body), digest(body)))
	return p
}

// awaitContinue waits until the server asks for the body.
func (p *SlowPut) awaitContinue(t *testing.T) {
	t.Helper()
	const want = "HTTP/1.1 100 Continue\r\n\r\n"
	got := make([]byte, len(want))
	_, err := io.ReadFull(p.conn, got)
	require.NoError(t, err)
	require.Equal(t, want, string(got))
}

// putConcurrently sends n PUTs of one name at the same time, through the API services in turn. PUT i sends bodies[i].
// The result maps each status to the PUTs that got it.
func (s *Store) putConcurrently(t *testing.T, n int, name string, header http.Header,
	bodies [][]byte) (statuses map[int][]int) {
	t.Helper()
	answers := make([]Answer, n)
	var sending errgroup.Group
	for i := range n {
		sending.Go(func() (err error) {
			own := header.Clone()
			own.Set("Digest", digest(bodies[i]))
			answers[i], err = s.DoWith(t.Context(), http.MethodPut, ObjectURL(s.API[i%len(s.API)], name), own, bodies[i])
			return err
		})
	}
	require.NoError(t, sending.Wait())
	statuses = map[int][]int{}
	for i := range n {
		statuses[answers[i].Status] = append(statuses[answers[i].Status], i)
	}
	return statuses
}

func newBodies(n int) (bodies [][]byte) {
	for range n {
		bodies = append(bodies, NewBody(1000))
	}
	return bodies
}
