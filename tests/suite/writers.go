package suite

import (
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"gostore/tools/gate"
)

// createsVersion reports whether a request to Elasticsearch creates a version of a name from NewName.
func createsVersion(r *http.Request, body string) bool {
	if strings.HasSuffix(r.URL.Path, "/_bulk") {
		return strings.HasPrefix(body, `{"create":{"_id":"suite-`)
	}
	return r.Method == http.MethodPut && strings.Contains(r.URL.Path, "/_doc/suite-")
}

// writerGivesUp makes a PUT and a DELETE lose every number that they try. Both must end with 503.
func writerGivesUp(t *testing.T, s *Store) {
	if testing.Short() {
		t.Skip("slow: it waits for a deadline")
	}
	s, set := s.Interfere(t)
	name := NewName()
	s.Put(t, name, NewBody(10))
	set(func(r *http.Request, body string) (int, string) {
		if !createsVersion(r, body) {
			return 0, ""
		}
		time.Sleep(300 * time.Millisecond) // without the pause, other tests would starve
		return http.StatusConflict, `{"error":{"type":"version_conflict_engine_exception"},"status":409}`
	})
	var answers [2]Answer
	var errs [2]error
	var sending sync.WaitGroup
	for i, method := range []string{http.MethodPut, http.MethodDelete} {
		sending.Go(func() { answers[i], errs[i] = s.Do(t.Context(), method, ObjectURL(s.API[i], name), nil) })
	}
	sending.Wait()
	for i, got := range answers {
		require.NoError(t, errs[i])
		RequireError(t, http.StatusServiceUnavailable, got)
		require.Contains(t, string(got.Body), "could not be added in time")
	}
	set(nil)
	s.Put(t, name, NewBody(10))
}

// writersQueue puts one name 40 times at once through one API service. No PUT may lose its number to another.
func writersQueue(t *testing.T, s *Store) {
	s, set := s.Interfere(t)
	var attempts atomic.Int64
	set(func(r *http.Request, body string) (int, string) {
		if createsVersion(r, body) && attempts.Add(1) == 1 {
			return gate.Slow, "" // the others catch up
		}
		return 0, ""
	})
	name, writers := NewName(), 40
	var writing errgroup.Group
	for range writers {
		writing.Go(func() error { return s.TryPut(t.Context(), s.API[0], name, NewBody(10)) })
	}
	require.NoError(t, writing.Wait())
	require.Len(t, s.versionsOf(t, name), writers)
	require.EqualValues(t, writers, attempts.Load())
}
