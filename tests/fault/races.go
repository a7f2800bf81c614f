package fault

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/tests/suite"
)

// The collector finds candidates with a first search, reads the clocks of the data services, and
// confirms the candidates with a second search. The tests in this file put a write between these
// steps. A proxy does that in every pass, so they do not depend on timing.

// isSecondSearch reports whether a request is a search that uses markers to prove it is fresh.
func isSecondSearch(r *http.Request, query string) bool {
	return strings.HasSuffix(r.URL.Path, "/_search") && strings.Contains(query, "marker:")
}

// newVersionOfOrphan stores two orphans again, as a version and as the piece of an upload. The
// collector's first search misses both writes, and their leases have ended. So only its second
// search keeps it from removing acknowledged bytes.
func newVersionOfOrphan(t *testing.T, s *suite.Store) {
	s, setFault := s.Interfere(t)
	orphan := suite.NewBody(suite.Wide)
	body := suite.NewBody(suite.Wide)
	upload := s.BeginUpload(t, suite.NewBody(2*suite.Wide))
	piece := upload.Body[:suite.Wide]
	for _, blob := range [][]byte{orphan, body, piece} {
		s.PutAndRemove(t, blob)
	}

	server := elasticsearch{t: t, store: s}
	versions := server.newStaleCopy(s.Cluster.Index(), 0, 1)
	records := server.newStaleCopy(s.Cluster.Index()+"-uploads", 0, 1)
	require.NoError(t, versions.copyShard(0))
	require.NoError(t, records.copyShard(0))

	s.Put(t, suite.NewName(), body)
	s.RequirePatch(t, s.API[0], upload, 0, len(piece))
	s.AwaitJournal(t) // the lease of a segment would be too short

	requireBothStay := func() {
		require.Error(t, s.CheckGone(t, body), "the collector has removed the shards of a new version")
		require.Error(t, s.CheckGone(t, piece), "the collector has removed the shards of an upload's new piece")
	}
	missWrites := func(r *http.Request, query string) (int, string) {
		if strings.HasPrefix(r.URL.Path, "/"+records.original+"/") {
			return records.answer(r, query)
		}
		return versions.answer(r, query)
	}

	// At first the second search misses the writes too. The collector must notice that it is stale.
	setFault(missWrites)
	s.Hurry(t)
	s.AwaitMaintenance(t, func(report suite.Maintenance) error {
		requireBothStay()
		return stoppedBy("stale")(report)
	})

	setFault(func(r *http.Request, query string) (int, string) {
		if isSecondSearch(r, query) {
			return 0, ""
		}
		return missWrites(r, query)
	})
	s.RequireGone(t, orphan)
	s.AwaitPasses(t, 1)
	requireBothStay()
}

// leaseDuringSecondSearch leases an orphan during each second search, and holds the search until
// that lease has ended. The search may miss the version of that write. So the shards stay only if
// the collector has read the clocks before it.
func leaseDuringSecondSearch(t *testing.T, s *suite.Store) {
	s, setFault := s.Interfere(t)
	orphan := suite.NewBody(suite.Wide)
	leased := suite.NewBody(suite.Wide)
	s.PutAndRemove(t, orphan)
	s.PutAndRemove(t, leased)
	s.AwaitJournal(t) // the lease of a segment would be too short

	setFault(func(r *http.Request, query string) (int, string) {
		if !isSecondSearch(r, query) {
			return 0, ""
		}
		if err := leaseEverywhere(r.Context(), s, leased); err != nil {
			return http.StatusBadGateway, err.Error()
		}

		pause(r.Context(), suite.HurriedOrphanAge) // a longer pause does no harm
		return 0, ""
	})
	s.Hurry(t)

	s.RequireGone(t, orphan)
	s.AwaitPasses(t, 1)
	require.Error(t, s.CheckGone(t, leased), "the collector has removed a blob that was leased during its search")

	setFault(nil)
	s.RequireGone(t, leased)
}

// leaseEverywhere leases the shards of a blob on all data services, as a write does.
func leaseEverywhere(ctx context.Context, s *suite.Store, blob []byte) error {
	hexHash := hash.Of(blob).Hex()
	for _, data := range s.Cluster.Data {
		got, err := s.Do(ctx, http.MethodPost, data.URL()+"/maintenance/", []byte(hexHash))
		if err != nil {
			return err
		}
		if got.Status != http.StatusOK {
			return fmt.Errorf("a lease gets %d instead of 200: %s", got.Status, got.Excerpt())
		}
	}
	return nil
}
