package suite

import (
	"errors"
	"fmt"
	"net/http"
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
// version is added, so it repeats the PUT. That may add more than one version.
func (s *Store) PutInTime(t *testing.T, name string, body []byte) {
	t.Helper()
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
