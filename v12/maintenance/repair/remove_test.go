package repair

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/health/status"
	"gostore/chapter12/rs"
	"gostore/common/httpd"
)

func TestRemoveSurplusCopy(t *testing.T) {
	withStore(t, func(t *testing.T, s *fakeStore) {
		s.files[at(2, 6)] = intact

		require.NoError(t, s.countJob(t).do(t.Context()))
		require.Equal(t, newFakeStore().files, s.files)
		require.Len(t, s.requestsTo("scrub"), rs.Shards, "not all files that stay are verified")
		require.Equal(t, []string{"clock 6", "lease 2", "remove 6"}, s.requestsTo("clock", "lease", "remove"),
			"in any other order, two programs could remove both copies")

		require.EqualValues(t, 1, s.state.Get().Surplus)
		require.EqualValues(t, fileSize, s.state.Get().BytesFreed)
	})
}

// TestFailureKeepsSurplusCopy lets each request of a removal fail.
func TestFailureKeepsSurplusCopy(t *testing.T) {
	inUse := httpd.Errorf(http.StatusConflict, "in use")

	for _, test := range []struct {
		request string
		fault   error
		want    error
	}{
		{request: "checkRollback", fault: errFault},
		{request: "mayRemove 6", fault: inUse},
		{request: "scrub 4", fault: errFault, want: errFault},
		{request: "ready", fault: errFault, want: errFault},
		{request: "clock 6", fault: errFault, want: errFault},
		{request: "lease 2", fault: errFault, want: errFault},
		{request: "remove 6", fault: errFault, want: errFault},
		{request: "remove 6", fault: inUse},
	} {
		withStore(t, func(t *testing.T, s *fakeStore) {
			s.files[at(2, 6)] = intact
			job := s.countJob(t)
			s.faults[test.request] = test.fault

			require.ErrorIs(t, job.do(t.Context()), test.want, test.request)
			require.Contains(t, s.files, at(2, 6), "the copy is removed although %q has failed", test.request)
			require.Len(t, s.requestsTo("checkRollback"), 1, "the removal is repeated after %q", test.request)
			require.Zero(t, s.state.Get().Surplus, test.request)
		})
	}
}

// TestLastGoodCopyStays damages or deletes the copy that should stay, after the count.
func TestLastGoodCopyStays(t *testing.T) {
	for _, content := range []string{corrupt, otherEncoding, ""} {
		withStore(t, func(t *testing.T, s *fakeStore) {
			s.files[at(2, 6)] = intact
			job := s.countJob(t)
			s.files[at(2, 2)] = content

			require.NoError(t, job.do(t.Context()), content)
			require.Empty(t, s.requestsTo("remove"), "a copy is removed although the other is %q", content)
		})
	}
}

// TestUnreadableBlobKeepsOtherEncoding has too few files to tell which of two encodings is right.
func TestUnreadableBlobKeepsOtherEncoding(t *testing.T) {
	withStore(t, func(t *testing.T, s *fakeStore) {
		s.files = map[status.File]string{at(2, 2): intact, at(2, 6): otherEncoding}

		require.NoError(t, s.countJob(t).do(t.Context()))
		require.Empty(t, s.requestsTo("remove"))
	})
}

func TestFailedRemovalStopsNoOther(t *testing.T) {
	withStore(t, func(t *testing.T, s *fakeStore) {
		s.files[at(2, 5)] = intact
		s.files[at(2, 6)] = intact
		s.faults["remove 5"] = errFault

		require.ErrorIs(t, s.countJob(t).do(t.Context()), errFault)
		require.NotContains(t, s.files, at(2, 6))
	})
}
