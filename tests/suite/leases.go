package suite

import (
	"errors"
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
		return errors.New("maintenance has removed none of the blobs")
	})
	require.Negative(t, time.Until(end), "a blob was removed while a lease should have protected it")
}
