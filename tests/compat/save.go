package compat

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7/pkg/s3utils"
	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
)

// pending is what a release has left for a later one to go on with.
type pending struct {
	Tus       tusUpload       `json:"tus"`
	Multipart multipartUpload `json:"multipart"`
	GivenUp   []string        `json:"givenUp,omitempty"` // hashes, in hexadecimal
	Rewind    rewind          `json:"rewind,omitzero"`
}

// sampleStore writes a store with every kind of object, and shows that a copy of it opens. If
// SAVE_STORE names a release, the store goes into testdata.
func sampleStore(t *testing.T, parent *suite.Store) {
	disks := t.TempDir()
	saved := t.TempDir()

	elasticsearch, setFault := parent.Gates.HTTP(t, parent.Servers.URLs().Elasticsearch)
	s := start(t, parent, disks, longCompliance, "ES_SERVER="+elasticsearch)
	s.awaitHealthy()
	s.fill()
	s.requireDocumentFields()
	s.runPass()

	left := pending{Tus: s.beginTus(), Multipart: s.beginMultipart()}
	left.Rewind = s.addRewound()
	left.GivenUp = s.addGivenUp(setFault)

	writeJSON(t, filepath.Join(saved, "pending.json"), left)
	writeJSON(t, filepath.Join(saved, "responses.json"), s.record(left))
	writeJSON(t, filepath.Join(saved, "settings.json"), s.settings())

	s.AwaitJournal(t)
	s.awaitHealthy()
	s.stop()
	s.zipDisks(filepath.Join(saved, "disks.zip"))
	writeJSON(t, filepath.Join(saved, "indices.json"), s.readIndices())

	s.deleteMetadata()
	upgrade(t, parent, saved)

	if release := os.Getenv("SAVE_STORE"); release != "" {
		require.False(t, s.IsSimulated(), "add -processes: a simulated store has times in the future")

		dir := filepath.Join(testdata, release)
		require.NoError(t, os.Mkdir(dir, 0o755), "the store of a release is never replaced")
		require.NoError(t, os.CopyFS(dir, os.DirFS(saved)))
	}
}

// runPass restarts maintenance, and waits for its first pass. That leaves the documents of a store
// that has been in use, such as the released records of uploads.
func (s store) runPass() {
	require.NoError(s.t, s.Cluster.Maintenance.Stop())
	require.NoError(s.t, s.Cluster.Maintenance.Start())

	s.AwaitMaintenance(s.t, func(m suite.Maintenance) error {
		if m.Passes == 0 {
			return errors.New("the first pass has not ended")
		}
		return nil
	})
}

// record reads everything in the store.
func (s store) record(left pending) []exchange {
	requests := s.specialReads()
	for _, bucket := range buckets() {
		requests = append(requests, s.readsOf(bucket)...)
	}
	requests = append(requests, s.readsOf("locked")...)
	requests = append(requests, s.lockRequests()...)
	requests = append(requests, s.readsOf("rewound")...)
	requests = append(requests, rewoundReads()...)
	requests = append(requests, get(owner, "/unfinished?uploads"), get(owner, left.Multipart.Path))

	var exchanges []exchange
	for _, r := range requests {
		got := s.send(r, nil)
		require.Less(s.t, got.Status, 500, "%s: %.500s", r.Line, got.Body)
		exchanges = append(exchanges, exchange{request: r, Response: responseFacts(s.t, got)})
	}
	return exchanges
}

// readsOf returns requests for the settings and lists of a bucket, and for each version in it.
func (s store) readsOf(bucket string) []request {
	var requests []request
	for query := range strings.FieldsSeq("acl policy versioning lifecycle tagging list-type=2 versions uploads") {
		requests = append(requests, get(owner, "/"+bucket+"?"+query))
	}
	requests = append(requests, get(guest, "/"+bucket+"?max-keys=1"), get(anonymous, "/"+bucket+"?max-keys=1"))

	list := xmlFacts(s.t, s.must("GET /"+bucket+"?versions", nil).Body)
	ids := strings.Split(list[".Version.VersionId"], separator)
	for i, key := range strings.Split(list[".Version.Key"], separator) {
		path := s3utils.EncodePath("/"+bucket+"/"+key) + "?versionId=" + ids[i]
		requests = append(requests, get(owner, path, "X-Amz-Checksum-Mode", "ENABLED"))
	}
	return requests
}

func get(account, path string, header ...string) request {
	return request{Line: "GET " + path, Account: account, Header: header}
}

// zipDisks writes the disks to an archive, as the directories 1 to 6.
func (s store) zipDisks(path string) {
	dir := s.t.TempDir()
	for _, p := range s.Cluster.Data {
		require.NoError(s.t, os.CopyFS(filepath.Join(dir, filepath.Base(p.Root)), os.DirFS(p.Root)))
	}

	var content bytes.Buffer
	archive := zip.NewWriter(&content)
	require.NoError(s.t, archive.AddFS(os.DirFS(dir)))
	require.NoError(s.t, archive.Close())
	require.NoError(s.t, os.WriteFile(path, content.Bytes(), 0o644))
}

func writeJSON(t *testing.T, path string, value any) {
	var content bytes.Buffer
	encoder := json.NewEncoder(&content)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", "\t")
	require.NoError(t, encoder.Encode(value))
	require.NoError(t, os.WriteFile(path, content.Bytes(), 0o644))
}
