package suite

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tools/cluster"
	"gostore/tools/stack"
)

// LostSection returns the heading of the manual that every error about a lost index names.
func (s *Store) LostSection() string {
	if journaling().has(s.chapter) {
		return "The metadata is lost"
	}
	return "A lost index"
}

// lostIndex deletes the index of the versions. Services must say what to do, also after a restart. If they created an
// empty index, clients would get 404 for their objects, and maintenance would take all content for orphans.
func lostIndex(t *testing.T, s *Store) {
	maintained := maintaining().has(s.chapter)
	s = s.Maintained(t, "MAINTENANCE_FORCE=1000000")
	name, body := NewName(), NewBody(1000)
	s.Put(t, name, body)
	files := s.contentFiles(t, body)
	require.NotEmpty(t, files)
	require.Error(t, hasLine(s.Cluster.API[0], "cannot prepare the index", "Bad Request"))
	if maintained {
		s.restartWith(t, s.Cluster.All(), "ORPHAN_AGE=100ms") // so that data services no longer protect the shards
	}
	s.DeleteIndex(t)
	s.requireLost(t, name)
	if maintained {
		require.Contains(t, s.AwaitPasses(t, 3).Stopped, s.LostSection())
	}

	for _, p := range s.Cluster.All() {
		p.Kill()
	}
	for _, p := range s.Cluster.All() {
		require.NoError(t, p.Start())
	}
	for _, p := range s.Cluster.Data {
		require.NoError(t, p.AwaitHealthy(t.Context()))
	}
	s.requireLost(t, name)
	if maintained {
		Eventually(t, MaintenanceTimeout, func() error {
			return hasLine(s.Cluster.Maintenance, "msg=waiting", s.LostSection())
		})
	}
	require.Equal(t, http.StatusNotFound, s.Send(t, http.MethodGet, s.IndexURL(), nil).Status, "it was created again")

	// There may be more files now: maintenance repairs the blob if its data services take long to restart.
	require.Subset(t, s.contentFiles(t, body), files, "files of the blob were removed")
	if s.IsSimulated() {
		require.Equal(t, files, s.contentFiles(t, body), "files were added, although the restart was quick")
	}
}

// requireLost waits until the API services listen, and checks that they refuse requests because the index is lost.
func (s *Store) requireLost(t *testing.T, name string) {
	t.Helper()
	for _, api := range s.API {
		Eventually(t, 3*recoveryTimeout, func() error {
			_, err := s.Do(t.Context(), http.MethodGet, api+"/", nil)
			return err
		})
		for _, r := range []struct{ method, url string }{
			{http.MethodPut, ObjectURL(api, NewName())}, {http.MethodPut, ObjectURL(api, name)},
			{http.MethodGet, ObjectURL(api, name)}, {http.MethodGet, ObjectURL(api, name) + "?version=1"},
			{http.MethodDelete, ObjectURL(api, name)},
			{http.MethodGet, api + "/versions/"}, {http.MethodGet, api + "/healthz"},
		} {
			got := s.Send(t, r.method, r.url, nil)
			require.Contains(t, string(got.Body), s.LostSection(), "%v", r)
			RequireError(t, http.StatusServiceUnavailable, got)
		}
	}
}

// nameMustBeKeyword starts an API service on an index that Elasticsearch has created by itself. It must
// refuse to start, because a search there would confuse names.
func nameMustBeKeyword(t *testing.T, s *Store) {
	s.NeedProcesses(t)
	index := "guessed-" + strings.ToLower(rand.Text())
	t.Cleanup(func() { s.DeleteIndices(t, index) })

	url := s.Servers.URLs().Elasticsearch + "/" + index + "/_doc/x_1"
	require.Equal(t, http.StatusCreated, s.putJSON(t, url, []byte(`{"name":"x","version":1}`)))

	out := requireExit(t, 1, s.secondCommand(t, s.Cluster.API[0], "ES_INDEX="+index))
	require.Contains(t, out, "not as keywords", "an API service does not say why it refuses the index")
}

// indicesAreDurable starts a store beside another program's index template, which turns off the sync of each write. If
// an index of ours took that setting, a crash of Elasticsearch would lose acknowledged objects.
func indicesAreDurable(t *testing.T, s *Store) {
	const templateFormat = `{"index_patterns":["%s*"],"template":{"settings":{"translog.durability":"async"}}}`

	server := s.Servers.URLs().Elasticsearch
	index := "durable-" + strings.ToLower(rand.Text())
	client := stack.Client{Network: s.Network}
	t.Cleanup(func() { require.NoError(t, client.DeleteIndices(server, index)) })

	template := fmt.Appendf(nil, templateFormat, index)
	require.Equal(t, http.StatusOK, s.putJSON(t, server+"/_index_template/"+index+"-of-others", template))

	s = s.Another(t, func(cfg *cluster.Config) { cfg.Index = index })
	s.Put(t, NewName(), NewBody(10))
	s.AwaitJournal(t)
	s.requireDurableIndices(t)

	if journaling().has(s.chapter) { // a recovery creates the index under another name
		s.DeleteIndex(t)
		s.runRecover(t)
		s.requireDurableIndices(t)
	}
}

// requireDurableIndices checks that Elasticsearch syncs each write to any index of the store.
func (s *Store) requireDurableIndices(t *testing.T) {
	t.Helper()

	var indices map[string]struct {
		Settings struct {
			Index struct {
				Translog struct{ Durability string }
			}
		}
	}
	require.NoError(t, json.Unmarshal(s.Send(t, http.MethodGet, s.IndexURL()+"*", nil).Body, &indices))
	require.NotEmpty(t, indices)

	for name, index := range indices {
		require.Equal(t, "request", index.Settings.Index.Translog.Durability, "the durability of %s", name)
	}
}

// indexForUploads checks that a new store has this index before its first upload, and that its loss stops only uploads.
// Then a service cannot create the index when it starts. The next upload must create it, even if that takes longer than
// the store waits for a response.
func indexForUploads(t *testing.T, s *Store) {
	s, set := s.Interfere(t)
	index := "/" + s.Cluster.Index() + "-uploads"
	s.deleteFromElasticsearch(t, index)
	refused := s.SendWith(t, http.MethodPost, ObjectURL(s.API[0], NewName()), tus("Upload-Length", "10"), nil)
	RequireError(t, http.StatusServiceUnavailable, refused)
	require.Contains(t, string(refused.Body), s.LostSection())
	s.Put(t, NewName(), NewBody(10))

	api := s.Cluster.API[0]
	require.NoError(t, api.Stop())
	s.deleteFromElasticsearch(t, "/_index_template"+index) // as if the index had never existed
	creates := func(r *http.Request) bool { return r.Method == http.MethodPut && r.URL.Path == index }
	set(func(r *http.Request, _ string) (int, string) {
		if creates(r) {
			return http.StatusServiceUnavailable, "{}"
		}
		return 0, ""
	})
	require.NoError(t, s.Cluster.Resume(t.Context()))
	require.NoError(t, hasLine(api, "cannot create the index for uploads"))
	var hasHung atomic.Bool
	set(func(r *http.Request, _ string) (int, string) {
		if creates(r) && !hasHung.Swap(true) {
			<-r.Context().Done()
		}
		return 0, ""
	})
	s.BeginUpload(t, NewBody(10))
}

// uploadAfterRestore asks for a finished upload again after the versions have gone back to an older state. The number
// in its record would now leave a gap, and a service that stops at the gap would never see the version.
func uploadAfterRestore(t *testing.T, s *Store) {
	s = s.Another(t, func(*cluster.Config) {})
	u := s.BeginUpload(t, NewBody(1000))
	s.putVersions(t, u.Name, 3)
	s.RequirePatch(t, s.API[0], u, 0, 1000)
	s.AwaitJournal(t)
	createEmpty := s.DeleteIndex(t)
	createEmpty()
	if journaling().has(s.chapter) {
		s.awaitOutdated(t)
		s.runRecover(t, "--accept-rollback")
	}
	require.Equal(t, 1000, s.Offset(t, s.API[0], u))
	s.RequireUploaded(t, u)
	require.EqualValues(t, 1, s.versionsOf(t, u.Name)[0].Version)
}

// storeOfChapter7 starts chapter 8 on the files and the index of chapter 7. Versions and uploads must continue. From
// then on chapter 7 must refuse to start: it leases nothing, so maintenance could delete the content of its PUTs.
func storeOfChapter7(t *testing.T, s *Store) {
	old, dir := s.PreviousChapter(t)
	name := NewName()
	bodies := old.putVersions(t, name, 3)
	u := old.BeginUpload(t, NewBody(1000))
	old.RequirePatch(t, old.API[0], u, 0, 600)
	large := old.uploadAndEnd(t, newLargeBody())
	for _, p := range old.Cluster.All() {
		require.NoError(t, p.Stop())
	}

	s = s.Another(t, func(cfg *cluster.Config) { cfg.Dir, cfg.Index = dir, old.Cluster.Index() })
	ctx, cancel := context.WithTimeout(t.Context(), stopTimeout)
	defer cancel()
	out, err := exec.CommandContext(ctx, "sh", "-c", "exec env "+old.Cluster.API[0].Command()).CombinedOutput()
	require.EqualError(t, err, "exit status 1", "chapter 7 keeps running on an index that chapter 8 has opened")
	require.Contains(t, string(out), "belongs to chapter 8 or later", "chapter 7 does not say why it refuses to start")

	require.NoError(t, s.TryGet(t.Context(), s.API[0], name, bodies[2]), "an object of chapter 7 cannot be read")
	err = s.TryGet(t.Context(), s.API[0], large.Name, large.Body)
	require.NoError(t, err, "an object of chapter 7 that has pieces cannot be read")
	for _, body := range bodies {
		require.NotEmpty(t, s.contentFiles(t, body), "the shards have not moved into partitions")
	}

	s.Put(t, name, NewBody(10))
	s.requireVersions(t, name, 1, 4)
	s.RequirePatch(t, s.API[1], u, 600, 1000)
	s.RequireUploaded(t, u)
	s.restartOnlyMaintenance(t, "KEEP_VERSIONS=3", "ORPHAN_AGE=300ms") // the pause between two passes
	s.requireVersions(t, name, 2, 4)
	s.awaitRemovedBlobs(t, bodies[0])
	s.RequireNoUnexpected(t)
}

// storeOfChapter5 starts chapter 6 on the files and the index of chapter 5, whose versions list no blobs.
func storeOfChapter5(t *testing.T, s *Store) {
	old, dir := s.PreviousChapter(t)
	name, body := NewName(), NewBody(Wide)
	old.Put(t, name, body)
	for _, p := range old.Cluster.All() {
		require.NoError(t, p.Stop())
	}
	s = s.Another(t, func(cfg *cluster.Config) { cfg.Dir, cfg.Index = dir, old.Cluster.Index() })
	require.Contains(t, string(s.Send(t, http.MethodGet, s.IndexURL(), nil).Body), `"blobs":{"type":"keyword"}`)
	s.RequireObject(t, name, body)
	u := s.BeginUpload(t, newLargeBody())
	s.RequirePatch(t, s.API[0], u, 0, len(u.Body))
	s.RequireUploaded(t, u)
}

// PreviousChapter starts a store of the chapter before this one, and returns its directory too.
func (s *Store) PreviousChapter(t *testing.T) (old *Store, dir string) {
	if testing.Short() {
		s.Skip(t, "slow: it builds another chapter")
	}
	chapter, dir := filepath.Join(workingDir(t), "..", fmt.Sprint("v", s.chapter-1)), t.TempDir()
	if _, err := os.Stat(chapter); err != nil {
		s.Skip(t, "needs the previous chapter next to this copy")
	}
	return s.Another(t, func(cfg *cluster.Config) {
		cfg.Chapter, cfg.Dir, cfg.Programs, cfg.DebugAddresses = chapter, dir, "", nil
		if !cluster.HasMaintenance(chapter) {
			cfg.Maintenance = ""
		}
	}), dir
}

// indexOfUploadsIsLost deletes that index and its template, and restarts the store. Maintenance must go on removing
// orphans, and no finished object may suffer.
func (ways Ways) indexOfUploadsIsLost(t *testing.T, s *Store) {
	s = s.Collected(t, "KEEP_VERSIONS=1")
	bodies := map[string][]byte{}
	for _, store := range ways(t, s) {
		body := newLargeBody()
		name, err := store(t.Context(), body)
		require.NoError(t, err)
		bodies[name] = body
	}
	unfinished := s.BeginUpload(t, NewBody(1000))
	s.RequirePatch(t, s.API[0], unfinished, 0, 600)
	s.AwaitPasses(t, 1)
	require.NoError(t, s.Cluster.Maintenance.Stop())
	s.deleteFromElasticsearch(t, "/"+s.Cluster.Index()+"-uploads")
	s.deleteFromElasticsearch(t, "/_index_template/"+s.Cluster.Index()+"-uploads")
	s.restartAll(t)
	s.RestartMaintenance(t, "UPLOAD_AGE=1ms") // no deletion explains the orphans of the unfinished upload
	s.RequireGone(t, unfinished.Body[:600])
	require.Empty(t, s.AwaitPasses(t, 2).Stopped)
	for name, body := range bodies {
		s.RequireObject(t, name, body)
	}
}

// IndexURL returns the URL of the index of the versions.
func (s *Store) IndexURL() string { return s.Servers.URLs().Elasticsearch + "/" + s.Cluster.Index() }

// DeleteIndex deletes the index of the versions. createEmpty brings it back without documents, like an old snapshot.
func (s *Store) DeleteIndex(t *testing.T) (createEmpty func()) {
	t.Helper()
	var indices map[string]struct{ Mappings json.RawMessage }
	require.NoError(t, json.Unmarshal(s.Send(t, http.MethodGet, s.IndexURL(), nil).Body, &indices))
	s.deleteFromElasticsearch(t, "/"+s.Cluster.Index())
	return func() {
		// Like a snapshot, the index takes no setting from the template.
		const format = `{"settings":{"default_pipeline":"_none"},"mappings":%s}`
		definition := fmt.Appendf(nil, format, indices[s.Cluster.Index()].Mappings)
		require.Equal(t, http.StatusOK, s.putJSON(t, s.IndexURL(), definition), "%s", definition)
	}
}

func (s *Store) deleteFromElasticsearch(t *testing.T, path string) {
	t.Helper()
	got := s.Send(t, http.MethodDelete, s.Servers.URLs().Elasticsearch+path, nil)
	require.Equal(t, http.StatusOK, got.Status, "%s", got.Body)
}

// Bulk writes directly to the index of the versions. Each document takes two lines: the action and the source.
func (s *Store) Bulk(ctx context.Context, lines string) error {
	header := http.Header{"Content-Type": {"application/x-ndjson"}}
	got, err := s.DoWith(ctx, http.MethodPost, s.IndexURL()+"/_bulk", header, []byte(lines))
	if err == nil && !bytes.Contains(got.Body, []byte(`"errors":false`)) {
		err = fmt.Errorf("bulk: %d %.500s", got.Status, got.Body)
	}
	return err
}

// AwaitDocuments waits until exactly n documents have a field, and returns them. index is the URL of a small index.
// The tombstones of the journal's segments and the collector's markers do not count.
func (s *Store) AwaitDocuments(t *testing.T, index, field string, n int) (documents []map[string]any) {
	t.Helper()
	header, search := http.Header{"Content-Type": {"application/json"}}, []byte(`{"size":1000}`)
	Eventually(t, MaintenanceTimeout, func() error {
		require.Equal(t, http.StatusOK, s.Send(t, http.MethodPost, index+"/_refresh", nil).Status)
		got := s.SendWith(t, http.MethodPost, index+"/_search", header, search)
		require.Equal(t, http.StatusOK, got.Status, "%s", got.Body)
		var found struct {
			Hits struct {
				Hits []struct {
					ID     string         `json:"_id"`
					Source map[string]any `json:"_source"`
				}
			}
		}
		require.NoError(t, json.Unmarshal(got.Body, &found))
		documents = nil
		for _, hit := range found.Hits.Hits {
			isMarker := strings.HasPrefix(hit.ID, "marker:")
			if hit.Source[field] != nil && !explainsSegments(hit.ID) && !isMarker {
				documents = append(documents, hit.Source)
			}
		}
		if len(documents) != n {
			return fmt.Errorf("%d documents in Elasticsearch have the field %s, instead of %d", len(documents), field, n)
		}
		return nil
	})
	return documents
}
