package suite

import (
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// createsVersion reports whether a request to Elasticsearch creates a version of a name from NewName.
func createsVersion(r *http.Request) bool {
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
	set(func(r *http.Request, _ string) (int, string) {
		if !createsVersion(r) {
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
