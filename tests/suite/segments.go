package suite

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tools/cluster"
	"gostore/tools/gate"
)

// From chapter 12 on, maintenance may store a segment of the journal at any moment. The helpers in this file tell
// segments from the blobs of objects. Earlier chapters have no segments, so there they leave nothing out.

const (
	journalRequest = "journal"   // the ID of all its requests
	journalObject  = "(journal)" // its name in the report
)

// IsOfJournal reports whether the journal has sent a request to a data service or to Elasticsearch.
func IsOfJournal(r *http.Request) bool {
	return r.Header.Get("X-Request-Id") == journalRequest || r.Header.Get("X-Opaque-Id") == journalRequest
}

// segments returns the hashes, in hex, of all segments so far. No index has those that are just being stored, but a
// data service logs the start of an upload before the file appears. So look at the disks or the report first.
func (s *Store) segments(t *testing.T) map[string]bool {
	t.Helper()
	if !journaling().has(s.chapter) {
		return nil
	}
	if IsServer() {
		return s.namedSegments(t)
	}

	hashes := map[string]bool{}
	for _, p := range s.Cluster.Data {
		log, err := os.ReadFile(p.LogFile())
		require.NoError(t, err)
		for line := range bytes.Lines(log) {
			if !bytes.HasSuffix(line, []byte(" request_id="+journalRequest+"\n")) {
				continue
			}
			if _, name, found := strings.Cut(string(line), "method=POST path=/temp/"); found {
				hashes[name[:strings.Index(name, ".")]] = true
			}
		}
	}
	return hashes
}

// blobOf returns the hash in the path of a stored file.
func blobOf(file string) string {
	blob, _, _ := strings.Cut(filepath.Base(file), ".")
	return blob
}

// ObjectFiles returns the stored files of some data services, except those of segments.
func (s *Store) ObjectFiles(t *testing.T, on ...*cluster.Process) []string {
	t.Helper()
	return s.filesOfKind(t, on, false)
}

// SegmentFiles returns the files that ObjectFiles leaves out.
func (s *Store) SegmentFiles(t *testing.T, on ...*cluster.Process) []string {
	t.Helper()
	return s.filesOfKind(t, on, true)
}

func (s *Store) filesOfKind(t *testing.T, on []*cluster.Process, ofSegments bool) (all []string) {
	t.Helper()
	require.NotEmpty(t, on, "name the data services whose files you want")

	for _, p := range on {
		files, err := StoredFiles(p.Root)
		require.NoError(t, err)
		all = append(all, files...)
	}
	isSegment := s.segments(t)
	return slices.DeleteFunc(all, func(file string) bool { return isSegment[blobOf(file)] != ofSegments })
}

// IsCount reports whether a number in the report is want, except that each segment may add up to perSegment.
func (s *Store) IsCount(t *testing.T, got int64, want, perSegment int) bool {
	t.Helper()
	return int64(want) <= got && got <= int64(want+perSegment*len(s.segments(t)))
}

// explainsSegments reports whether a document in the index of the versions is a tombstone for segments.
func explainsSegments(id string) bool {
	return strings.HasPrefix(id, "dropped:") || strings.HasPrefix(id, "absorbed:") || strings.HasPrefix(id, "unnamed:")
}

// AwaitJournal waits until the journal has all changes so far. Then it writes nothing before the next change.
func (s *Store) AwaitJournal(t *testing.T) {
	t.Helper()
	if now := time.Now(); journaling().has(s.chapter) {
		s.awaitReport(t, "the journal", func(m Maintenance) bool { return m.Journal.Complete.After(now) })
	}
}

// runRecover runs "admin recover", and waits until the store works again.
func (s *Store) runRecover(t *testing.T, flags ...string) {
	t.Helper()
	out, err := s.Cluster.Admin(t.Context(), append([]string{"recover"}, flags...)...).CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Contains(t, string(out), "the store now uses index")
	require.NoError(t, s.Cluster.Resume(t.Context()))
}

// rebuildIndex deletes all indices of the store, and recovers from the journal.
func (s *Store) rebuildIndex(t *testing.T) {
	t.Helper()
	s.AwaitJournal(t)
	s.DeleteIndices(t, s.Cluster.Index())
	s.runRecover(t)
}

// storeOfChapter11 upgrades the disks and the indices of chapter 11. The first checkpoint must copy the old
// documents, or a recovery would lose everything from before the upgrade. All data services get new addresses, and the
// journal must not wait for the old ones.
func storeOfChapter11(t *testing.T, s *Store) {
	old, dir := s.PreviousChapter(t)
	old.awaitFirstPasses(t) // now it has a counter and a report
	name, deleted, u := NewName(), NewName(), old.BeginUpload(t, newLargeBody())
	old.RequirePatch(t, old.API[0], u, 0, len(u.Body))
	bodies := old.putVersions(t, name, 3)
	old.requireRemoval(t, http.StatusNoContent, name, 1, nil)
	old.Put(t, deleted, NewBody(10))
	old.delete(t, deleted)
	for _, p := range old.Cluster.All() {
		require.NoError(t, p.Stop())
	}

	s = s.Another(t, func(cfg *cluster.Config) {
		cfg.Dir = dir
		cfg.Index = old.Cluster.Index()
		cfg.Upgrades = true
	})
	s.RequireWorks(t, name, bodies[2])
	before := s.versionsOf(t, "")
	s.rebuildIndex(t)
	require.Equal(t, before, s.versionsOf(t, ""))
	s.RequireObject(t, name, bodies[2])
	s.RequireObject(t, u.Name, u.Body)
	RequireError(t, http.StatusNotFound, s.Get(t, deleted))
	s.Put(t, name, NewBody(10))
	s.requireVersions(t, name, 2, 4)
	s.AwaitJournal(t)
}

// ShowCounter answers all reads of the index's counter with value.
func ShowCounter(value int64) gate.Fault {
	return func(r *http.Request, _ string) (int, string) {
		if r.Method == http.MethodGet && strings.HasSuffix(r.URL.Path, "/_doc/counter") {
			return http.StatusOK, fmt.Sprintf(`{"found":true,"_source":{"counter":%d}}`, value)
		}
		return 0, ""
	}
}
