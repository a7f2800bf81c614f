package compat

import (
	"archive/zip"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/cluster"
)

// storesOfReleases fails if this code cannot recover a store of a release from its disks alone.
func storesOfReleases(t *testing.T, s *suite.Store) {
	for _, saved := range savedWith(t, "disks.zip") {
		t.Log("the store", filepath.Base(saved))
		takeOver(t, s, saved)
	}
}

// savedWith returns the directories of the saved stores that have a file.
func savedWith(t *testing.T, file string) []string {
	paths, err := filepath.Glob(filepath.Join(testdata, "*", file))
	require.NoError(t, err)
	require.NotEmpty(t, paths)

	var dirs []string
	for _, path := range paths {
		dirs = append(dirs, filepath.Dir(path))
	}
	return dirs
}

// release is what was noted about a saved store.
type release struct {
	exchanges []exchange
	settings  facts
	pending   // empty if the store was saved without its indices
}

func readRelease(t *testing.T, saved string) release {
	var r release
	readJSON(t, filepath.Join(saved, "responses.json"), &r.exchanges)
	readJSON(t, filepath.Join(saved, "settings.json"), &r.settings)

	path := filepath.Join(saved, "pending.json")
	if _, err := os.Stat(path); err == nil {
		readJSON(t, path, &r.pending)
	}
	return r
}

// takeOver runs a copy of the store in the directory saved, without its indices.
func takeOver(t *testing.T, parent *suite.Store, saved string) {
	r := readRelease(t, saved)
	s := start(t, parent, unzip(t, filepath.Join(saved, "disks.zip")))
	require.True(t, s.Cluster.StartedLost())

	s.confirmDate()
	s.staggerHeartbeats()
	s.recover()
	s.requireAsSaved(r)

	// In the end, reads need the repaired shards and the old ones, even if the encoder has changed.
	s.replaceDisk(s.Cluster.Data[0])
	s.storeAgain(r.exchanges)

	// The collector understands which blobs the old documents need. The journal has no records of
	// uploads, so nothing explains their blobs.
	s.RestartMaintenance(t, "ORPHAN_AGE=1s")
	s.requireUnexpected(slices.Concat(r.Tus.Pieces, r.GivenUp))

	require.NoError(t, s.Cluster.Maintenance.Stop())
	s.Cluster.Data[4].Kill()
	s.Cluster.Data[5].Kill()
	s.replay(r.exchanges)

	require.NoError(t, s.Cluster.Resume(t.Context()))
	s.continueWork(r)
	s.remove()
}

// requireAsSaved fails unless a store that has just been opened looks as it did in its release.
func (s store) requireAsSaved(r release) {
	s.requireSettings(r.settings)
	s.requireSameHomes()
	s.requireCurrentFormat()
	s.replay(r.exchanges)
	s.requireAdminFields()
}

// continueWork changes the store, so that the saved responses no longer apply.
func (s store) continueWork(r release) {
	if r.Multipart != (multipartUpload{}) {
		s.finishMultipart(r.Multipart)
	}
	if r.Rewind != (rewind{}) {
		s.undoRewind(r.Rewind)
	}

	s.continueWriting()
	s.requireLocksAndQuota(r.exchanges)
}

// removedSettings returns the saved settings that a release has removed. The changelog names each.
func removedSettings() []string {
	return []string{
		"maintenance ACCEPT_ROLLBACK", // 2.0
	}
}

// defaultsWithUnits returns how -help writes the defaults that were saved without units.
func defaultsWithUnits() map[string]string {
	return map[string]string{
		"default 8388608":    "default 8MiB",
		"default 33554432":   "default 32MiB",
		"default 4294967296": "default 4GiB",
		"default 15m0s":      "default 15m",
		"default 1h0m0s":     "default 1h",
		"default 24h0m0s":    "default 24h",
		"default 720h0m0s":   "default 30d",
	}
}

// requireSettings fails if a saved setting or flag is gone, or has another default.
func (s store) requireSettings(saved facts) {
	kept := maps.Clone(saved)
	for _, name := range removedSettings() {
		delete(kept, name)
	}

	for name, text := range kept {
		if withUnits, ok := defaultsWithUnits()[text]; ok {
			kept[name] = withUnits
		}
	}
	assert.Equal(s.t, kept, s.settings().limitedTo(kept))
}

// staggerHeartbeats lets one simulated data service send its heartbeats at other times than the rest,
// as processes do. After the recovery, maintenance must not act before it has heard them all.
func (s store) staggerHeartbeats() {
	if !s.IsSimulated() {
		return
	}

	p := s.Cluster.Data[4]
	require.NoError(s.t, p.Stop())
	time.Sleep(500 * time.Millisecond)
	require.NoError(s.t, p.Start())
	time.Sleep(2 * time.Second)
}

// confirmDate tells the store that it was really off since its release. After a day off, it is not
// healthy without that. The command may need a second try at midnight.
func (s store) confirmDate() {
	suite.Eventually(s.t, suite.MaintenanceTimeout, func() error {
		_, err := s.tryAdmin("confirm-date", time.Now().Format(time.DateOnly))
		return err
	})
}

// recover rebuilds the metadata from the journal, and waits until the store uses it.
func (s store) recover() {
	s.admin("recover", "--keep-public")
	s.awaitAccount(owner)
	s.awaitHealthy()
}

// requireSameHomes fails if this code computes other homes from the map, so that an upgrade would
// move shards.
func (s store) requireSameHomes() {
	status := jsonFacts(s.t, s.awaitHealthy())
	require.Equal(s.t, "true", status[".details.atHome"], "shards are not at their homes")
}

// replaceDisk empties a disk, and waits for its repair. The suite's ReplaceDisk would expect the
// shards of orphans too.
func (s store) replaceDisk(p *cluster.Process) {
	require.NoError(s.t, p.Stop())
	require.NoError(s.t, os.RemoveAll(p.Root))
	require.NoError(s.t, p.Start())

	s.AwaitMaintenance(s.t, func(m suite.Maintenance) error {
		if m.Repaired == 0 || !m.Redundant {
			return fmt.Errorf("the disk is not repaired: %+v", m)
		}
		return nil
	})
}

// replay sends the saved requests. A response may have new headers and fields, but no other change.
func (s store) replay(exchanges []exchange) {
	for _, saved := range exchanges {
		got := responseFacts(s.t, s.send(saved.request, nil))
		want := saved.Response.withoutLastMarkers()
		assert.Equal(s.t, want, got.limitedTo(want), "%+v", saved.request)
	}
}

// requireAdminFields checks the outer fields of "admin --json". TestJSONFields has the others.
func (s store) requireAdminFields() {
	for command, fields := range map[string]string{
		"status":                ".ok .reasons .checks.name .details.redundant",
		"at-risk":               ".ok .reasons .checks.name .details",
		"ok-to-stop a":          ".ok .reasons .notes",
		"usage":                 ".plain.objects",
		"resume":                ".seen",
		"account":               ".key .read .write .admin .secrets",
		"account set new plain": ".key .secret",
		"account rotate none":   ".error",
		"recover":               ".needed",
	} {
		output, _ := s.tryAdmin(strings.Fields(command)...) // a no has these fields too
		got := jsonFacts(s.t, output)
		for field := range strings.FieldsSeq(fields) {
			assert.Contains(s.t, got, field, "admin --json %s", command)
		}
	}
}

// storeAgain stores the old content under new names, so that new shards meet the old ones.
func (s store) storeAgain(exchanges []exchange) {
	for _, saved := range exchanges {
		if strings.HasPrefix(saved.Line, "GET /objects/") && saved.Response["status"] == "200" {
			s.putNative(suite.NewName(), s.send(saved.request, nil).Body)
		}
	}
}

// continueWriting adds a version to an old object, and completes the open upload. Both must survive
// another recovery.
func (s store) continueWriting() {
	added := s.putNative("native", []byte("after the upgrade"))
	require.Equal(s.t, "5", added.Header.Get("X-Object-Version"), "the removed version 4 keeps its number")

	upload := s.openUpload()
	etag := xmlFacts(s.t, s.must("GET "+upload, nil).Body)[".Part.ETag"]
	s.complete(upload, "<Part><PartNumber>1</PartNumber><ETag>"+etag+"</ETag></Part>")

	s.AwaitJournal(s.t)
	s.deleteMetadata()
	s.recover()

	require.Equal(s.t, "after the upgrade", string(s.must("GET /objects/native", nil).Body))
	require.Equal(s.t, "first", string(s.must("GET /objects/native?version=1", nil).Body))
	require.Equal(s.t, "the only part", string(s.must("GET /plain/open", nil).Body))

	refused := s.send(request{Account: guest, Line: "PUT /plain/new"}, nil)
	require.Equal(s.t, http.StatusForbidden, refused.Status)
	allowed := s.send(request{Account: guest, Line: "PUT /suspended/new"}, nil)
	require.Equal(s.t, http.StatusOK, allowed.Status)
}

// unzip extracts an archive to a temporary directory, and returns that.
func unzip(t *testing.T, path string) string {
	archive, err := zip.OpenReader(path)
	require.NoError(t, err)
	defer archive.Close() // only read

	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, archive))
	return dir
}

func readJSON(t *testing.T, path string, into any) {
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(content, into))
}
