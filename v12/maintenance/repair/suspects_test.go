package repair

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/cluster/vitals"
	"gostore/chapter12/internal/fresh"
	"gostore/common/hash"
)

// fakeAPI stands for the heartbeats of the API services.
type fakeAPI struct {
	apiServices // nil: the tests call verifyBlobs themselves

	summary       vitals.Summary
	degradedUntil time.Time // all writes are degraded until then
	alerted       fresh.Signal
}

func (a *fakeAPI) Summary() vitals.Summary  { return a.summary }
func (a *fakeAPI) Alerted() <-chan struct{} { return a.alerted.Next() }

func (a *fakeAPI) LastDegraded() time.Time {
	if time.Now().Before(a.degradedUntil) {
		return time.Now()
	}
	return a.degradedUntil
}

// TestDegradedWrites checks that they void a count, but cannot keep a large store counting.
func TestDegradedWrites(t *testing.T) {
	withStore(t, func(t *testing.T, s *fakeStore) {
		require.NoError(t, s.repairer.RunOnce(t.Context()))
		require.True(t, s.repairer.Report(t.Context()).Redundant)

		s.api.degradedUntil = time.Now().Add(time.Hour)
		s.repairer.countTook = time.Minute
		began := time.Now()
		s.repairer.awaitNextPass(t.Context(), s.repairer.idleWait(time.Hour), 0, nil)

		require.WithinDuration(t, began.Add(countSpacing*time.Minute), time.Now(), 2*time.Second)
		require.True(t, s.repairer.Report(t.Context()).Stale)
	})
}

// TestSuspectIsVerified checks that only real damage voids a count, and that a suspect with an
// unread file stays a suspect.
func TestSuspectIsVerified(t *testing.T) {
	for name, test := range map[string]struct {
		fault   func(s *fakeStore)
		isDone  bool
		isStale bool
	}{
		"intact":  {func(*fakeStore) {}, true, false},
		"corrupt": {func(s *fakeStore) { s.setContent(at(2, 2), corrupt) }, true, true},
		"missing": {func(s *fakeStore) { s.deleteFile(at(2, 2)) }, true, true},
		"unread":  {func(s *fakeStore) { s.faults["scrub 2"] = context.DeadlineExceeded }, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			withStore(t, func(t *testing.T, s *fakeStore) {
				require.NoError(t, s.repairer.RunOnce(t.Context()))
				time.Sleep(time.Second) // fake time
				test.fault(s)

				done, err := s.repairer.verifyBlobs(t.Context(), []hash.Hash{s.hash})
				require.Equal(t, test.isDone, len(done) == 1, err)
				require.Equal(t, test.isStale, s.repairer.Report(t.Context()).Stale)
			})
		})
	}
}
