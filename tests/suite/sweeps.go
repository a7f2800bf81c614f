package suite

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// From chapter 12 on, the sweep and KEEP_VERSIONS look only at the names that have changed. Each
// keeps its position in a document of the maintenance index: "sweep" and "keep".

// MaintenanceDocument returns the fields of a document in the maintenance index, or nil.
func (s *Store) MaintenanceDocument(t *testing.T, id string) map[string]any {
	t.Helper()
	got := s.Send(t, http.MethodGet, s.IndexURL()+"-maintenance/_doc/"+id, nil)

	var found struct {
		Source map[string]any `json:"_source"`
	}
	require.NoError(t, json.Unmarshal(got.Body, &found))
	return found.Source
}

// SetMaintenanceDocument overwrites a document in the maintenance index. A pass that has read the
// old one can no longer save its own.
func (s *Store) SetMaintenanceDocument(t *testing.T, id string, fields map[string]any) {
	t.Helper()
	source, err := json.Marshal(fields)
	require.NoError(t, err)

	document := s.IndexURL() + "-maintenance/_doc/" + id + "?pipeline=_none"
	require.Less(t, s.putJSON(t, document, source), http.StatusMultipleChoices)
}

// AwaitFullSweep waits until both jobs have read all names after a moment. It returns when the
// later one began to do so. The store must have KEEP_VERSIONS.
func (s *Store) AwaitFullSweep(t *testing.T, after time.Time) (began time.Time) {
	t.Helper()
	for _, id := range []string{"sweep", "keep"} {
		Eventually(t, MaintenanceTimeout, func() error {
			saved := s.MaintenanceDocument(t, id)
			full, err := time.Parse(time.RFC3339, fmt.Sprint(saved["full"]))
			if err != nil || !full.After(after) {
				return fmt.Errorf("%q has not read all names since %v: %v", id, after, saved)
			}

			if full.After(began) {
				began = full
			}
			return nil
		})
	}
	return began
}

// ForceFullSweep erases both positions, and then waits like AwaitFullSweep.
func (s *Store) ForceFullSweep(t *testing.T) (began time.Time) {
	t.Helper()
	erased := time.Now()
	for _, id := range []string{"sweep", "keep"} {
		s.SetMaintenanceDocument(t, id, map[string]any{})
	}
	return s.AwaitFullSweep(t, erased)
}

// RequireNothingMissed checks that the sweep and KEEP_VERSIONS have not read all names after
// lastFull, and yet have removed all that they should. For that it makes them read all names, and
// returns when they did. No client may write, and no multipart upload may stay open.
func (s *Store) RequireNothingMissed(t *testing.T, lastFull time.Time) (nextFull time.Time) {
	t.Helper()
	before := s.awaitSwept(t)
	require.LessOrEqual(t, s.AwaitFullSweep(t, time.Time{}), lastFull, "a full sweep has done the work")
	numRemovals := s.countSweepsWithRemovals(t)

	nextFull = s.ForceFullSweep(t)
	after := s.StoredVersions(t)
	var removed []string
	for _, version := range before {
		if _, found := slices.BinarySearch(after, version); !found {
			removed = append(removed, version)
		}
	}
	require.Empty(t, removed, "only a full sweep has removed these versions")
	require.Equal(t, numRemovals, s.countSweepsWithRemovals(t), "the full sweep has logged a removal")
	return nextFull
}

// awaitSwept waits until all multipart uploads are gone, and a whole pass has removed nothing. It
// returns the versions that are left. One pass may not be enough, because KEEP_VERSIONS comes after
// the sweep, and can give it more work.
func (s *Store) awaitSwept(t *testing.T) (versions []string) {
	t.Helper()
	Eventually(t, MaintenanceTimeout, func() error {
		versions = s.StoredVersions(t)
		if len(versions) > 0 && strings.HasPrefix(versions[0], "\x00") {
			return fmt.Errorf("a multipart upload has left %q", versions[0])
		}

		began := time.Now()
		s.AwaitPasses(t, 1)
		s.awaitReport(t, "a complete pass", func(m Maintenance) bool {
			return m.Stopped == "" && m.LastPass.After(began)
		})

		if now := s.StoredVersions(t); !slices.Equal(versions, now) {
			return fmt.Errorf("a pass has changed the number of versions from %d to %d", len(versions), len(now))
		}
		return nil
	})
	return versions
}

// StoredVersions returns all versions in the index as "NAME NUMBER", sorted. That includes those
// that no API lists.
func (s *Store) StoredVersions(t *testing.T) (versions []string) {
	t.Helper()
	RequireStatus(t, http.StatusOK, s.Send(t, http.MethodPost, s.IndexURL()+"/_refresh", nil))

	const query = `{"query":{"range":{"name":{"gte":""}}},` +
		`"sort":[{"name":{"order":"asc"}},{"version":{"order":"asc"}}],` +
		`"_source":false,"track_total_hits":false,"size":1000%s}`
	header := http.Header{"Content-Type": {"application/json"}}
	after := ""
	for {
		got := s.SendWith(t, http.MethodPost, s.IndexURL()+"/_search", header, fmt.Appendf(nil, query, after))
		RequireStatus(t, http.StatusOK, got, "a search for all versions")

		var found struct {
			Hits struct {
				Hits []struct{ Sort [2]json.RawMessage }
			}
		}
		require.NoError(t, json.Unmarshal(got.Body, &found))
		if len(found.Hits.Hits) == 0 {
			slices.Sort(versions)
			return versions
		}

		for _, hit := range found.Hits.Hits {
			var name string
			require.NoError(t, json.Unmarshal(hit.Sort[0], &name))
			versions = append(versions, fmt.Sprintf("%s %s", name, hit.Sort[1]))
			after = fmt.Sprintf(`,"search_after":[%s,%s]`, hit.Sort[0], hit.Sort[1])
		}
	}
}

// countSweepsWithRemovals counts the sweeps that have removed a version, according to the log.
func (s *Store) countSweepsWithRemovals(t *testing.T) int {
	t.Helper()
	log, err := os.ReadFile(s.Cluster.Maintenance.LogFile())
	require.NoError(t, err)
	return len(regexp.MustCompile(`msg=swept .*removed=[1-9]`).FindAll(log, -1))
}

// AddUnchangedNames writes n delete markers to the index. With enough of them, a full sweep is more
// expensive than following the changes of a test.
func (s *Store) AddUnchangedNames(t *testing.T, n int) {
	t.Helper()
	var lines strings.Builder
	for i := range n {
		fmt.Fprintf(&lines, `{"index":{"_id":"unchanged-%d_1"}}`+"\n"+`{"name":"unchanged-%[1]d","version":1}`+"\n", i)
	}
	require.NoError(t, s.Bulk(t.Context(), lines.String()))
}
