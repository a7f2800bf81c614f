package journal

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tests/s3"
	"gostore/tests/suite"
)

// often returns a store whose collector makes a pass every second.
func often(t *testing.T, s *suite.Store) journaled {
	s.RestartMaintenance(t, "ORPHAN_AGE=1s")
	return journaled{s, t}
}

// metadataAndTwoDisksLost is the promise of the chapter.
func metadataAndTwoDisksLost(t *testing.T, s *suite.Store) {
	l := often(t, s.Maintained(t, "ORPHAN_AGE=6s", "UPLOAD_AGE=1m")).startLoad()
	l.survive(l.sync().Complete)
}

// recoveryAfterSplit splits the index under load. That begins new histories, but must not count as a rollback.
func recoveryAfterSplit(t *testing.T, s *suite.Store) {
	l := often(t, s.Maintained(t)).startLoad()
	l.elastic("PUT /@/_block/write", "")
	l.sync()
	l.elastic("POST /@/_split/@-split-4", `{"settings":{"index.number_of_shards":4,"index.blocks.write":null}}`)
	l.elastic("POST /_aliases", `{"actions":[{"remove_index":{"index":"@"}},{"add":{"index":"@-split-4","alias":"@"}}]}`)
	l.awaitMore()
	l.survive(l.sync().Complete)
	require.Contains(t, l.elastic("GET /@", ""), `"number_of_shards":"4"`)
}

// addBallast writes the delete markers ballast-0 and so on, with about 200 bytes each.
func (j journaled) addBallast(n int) {
	var lines strings.Builder
	for i := range n {
		fmt.Fprintf(&lines, `{"index":{"_id":"ballast-%d_1"}}`+"\n"+`{"name":"ballast-%[1]d","version":1,"meta":{"a":"%150s"}}`+"\n", i, "")
	}
	require.NoError(j.t, j.Bulk(j.t.Context(), lines.String()))
}

// checkpointIsKilled kills maintenance between two segments of a checkpoint. The old checkpoint must still be there.
func checkpointIsKilled(t *testing.T, s *suite.Store) {
	// A segment stops copying after half a second. So with slow searches, a checkpoint of two
	// pages needs two segments.
	const markers = 1100
	const slowSearch = 600 * time.Millisecond

	s, set := s.Interfere(t)
	l := often(t, s).startLoad()
	l.sync()

	beginsCopy := regexp.MustCompile(`"_seq_no":\{"gt":-1,`)
	continuesCopy := regexp.MustCompile(`"_seq_no":\{"gt":\d+,"lte":\d{1,9}\}`)
	set(func(_ *http.Request, body string) (int, string) {
		if beginsCopy.MatchString(body) {
			time.Sleep(slowSearch)
		}
		if continuesCopy.MatchString(body) && l.pointer().Copy != nil {
			return http.StatusForbidden, `{"error":{"reason":"in mid copy"}}`
		}
		return 0, ""
	})
	var last journalReport
	for round := 0; !strings.Contains(last.Stopped, "in mid copy"); round++ {
		require.Less(t, round, 50, "no search has continued a checkpoint")
		l.addBallast(markers)
		last = l.await(func(r journalReport) bool {
			return r.Segment > last.Segment+1 || strings.Contains(r.Stopped, "in mid copy")
		})
	}
	require.True(t, last.Checkpointing)
	s.Cluster.Maintenance.Kill()
	set(nil)
	l.survive(last.Complete)
	require.Equal(t, markers, bytes.Count(s.Send(t, http.MethodGet, s.API[0]+"/versions/", nil).Body, []byte("ballast-")))
}

// twoJournalWriters runs two maintenance programs. They must continue each other's segments.
func twoJournalWriters(t *testing.T, s *suite.Store) {
	j := often(t, s.Maintained(t))
	j.SecondMaintenance(t)
	l := j.startLoad()
	l.addBallast(400) // enough for a checkpoint
	l.awaitMore()
	l.survive(l.sync().Complete)
}

// journalBeatsSnapshot restores a snapshot, and writes before any service notices. Nothing that was acknowledged may be
// lost, nothing deleted may come back, and the bucket must be private again.
func journalBeatsSnapshot(t *testing.T, s *suite.Store) {
	s, set := s.Interfere(t)
	j := journaled{s, t}
	b, deleted := s3.NewVersionedBucket(t, j.Store), s3.NewBucket(t, j.Store).Owner(t, 0)
	u := b.Owner(t, 0)
	u.Want(t, "200", "PUT ?acl", "", "X-Amz-Acl", "public-read")
	first := s3.IDOf(u.Want(t, "200", "PUT /key", "removed after the snapshot"))
	restore := j.snapshot()
	u.Want(t, "200", "PUT ?acl", "", "X-Amz-Acl", "private")
	second := s3.IDOf(u.Want(t, "200", "PUT /key", "removed too"))
	u.Want(t, "200", "PUT /key", "journaled")
	u.Want(t, "204", "DELETE /key?versionId="+first, "")
	u.Want(t, "204", "DELETE /key?versionId="+second, "")
	deleted.Want(t, "204", "DELETE ", "")
	j.sync()

	require.NoError(t, j.Cluster.Maintenance.Stop())
	set(suite.ShowCounter(absurd)) // prolongs the second until the API services notice
	restore()
	suite.AwaitHealthy(t, j.Cluster.API...)
	u.Want(t, "200", "PUT /key", "meanwhile")
	upload, parts := s3.BeginUpload(t, u, "/key", "in parts")
	u.Want(t, "200", "POST "+upload, parts)
	u.Want(t, "200", "PUT /key?tagging", s3.OneTag)
	_, created := s3.NewClient(t, j.Store, 0)
	before := j.pointer()
	set(nil)
	j.awaitRefusal(b)
	require.NoError(t, j.Cluster.Maintenance.Start())
	j.await(func(r journalReport) bool { return strings.Contains(r.Stopped, goneBack) })
	require.Equal(t, before, j.pointer(), "the old index was journaled")

	for _, p := range j.Cluster.Data[4:] {
		p.Kill()
	}
	r := j.recover()
	require.Subset(t, r.Versions, []readded{{b.Name + "/key", 2, 4}, {b.Name + "/key", 3, 5}})
	require.Equal(t, []string{created}, r.Buckets)
	require.Contains(t, j.elastic("GET /"+r.OldIndex+"/_doc/buckets", ""), `"Public":true`)
	ids := s3.ListVersions(t, b.Clients[0], b.Name)
	require.Equal(t, []string{"3", "4", "5"}, s3.NumbersOf(ids))
	for i, body := range []string{"journaled", "meanwhile", "in parts"} {
		require.Equal(t, body, string(u.Want(t, "200", "GET /key?versionId="+ids[i], "").Body))
	}
	require.Equal(t, "new", s3.Field(u.Want(t, "200", "GET /key?tagging", ""), "Value"))
	s3.User{Store: j.Store, URL: u.URL}.Want(t, "403 AccessDenied", "GET /key", "")
	deleted.Want(t, "404 NoSuchBucket", "GET ", "")
	j.sync()
}

// snapshotFromBeforeRecovery restores versions that the first recovery has lost. They must not cover newer ones. The
// bucket has become public since, and the command must point that out.
func snapshotFromBeforeRecovery(t *testing.T, s *suite.Store) {
	j := journaled{s.Maintained(t), t}
	b := s3.NewBucket(t, j.Store)
	u := b.Owner(t, 0)
	j.sync()
	require.NoError(t, j.Cluster.Maintenance.Stop())
	u.Want(t, "200", "PUT /key", "lost")
	u.Want(t, "200", "PUT /gone", "lost")
	j.snapshot()
	j.elastic("DELETE /@", "")
	first := j.recover()
	require.NoError(t, j.Cluster.Maintenance.Start())
	u.Want(t, "200", "PUT /key", "newest")
	u.Want(t, "200", "PUT ?acl", "", "X-Amz-Acl", "public-read")
	j.sync()

	j.elastic("DELETE /"+first.Index, "")
	j.elastic("POST /@-snapshot/_clone/@", `{"settings":{"index.blocks.write":null}}`)
	second := j.recover()
	require.Equal(t, []access{{b.Name}}, second.Private)
	require.Equal(t, []loss{{b.Name + "/gone", 1}, {b.Name + "/key", 1}}, second.Losses)
	b.RequireBody(t, "key", "newest")
	u.Want(t, "404 NoSuchKey", "GET /gone", "")
}

// rollbackOnPurpose accepts a snapshot. A later recovery must not bring back what the operator has given up.
func rollbackOnPurpose(t *testing.T, s *suite.Store) {
	j := journaled{s.Maintained(t), t}
	b := s3.NewBucket(t, j.Store)
	b.Owner(t, 0).Want(t, "200", "PUT /key", "wanted")
	restore := j.snapshot()
	b.Owner(t, 0).Want(t, "200", "PUT /key", "unwanted")
	j.sync()
	require.NoError(t, j.Cluster.Maintenance.Whole().Stop())
	restore()
	require.NoError(t, j.Cluster.Maintenance.Whole().Resume())
	j.awaitRefusal(b)
	j.recover("--accept-rollback")
	j.sync()
	j.loseMetadata()
	j.recover()
	b.RequireBody(t, "key", "wanted")
}

// emptyElasticsearch restarts everything without the metadata, and with two empty disks. No client may hear that its
// object does not exist, and the disks must not join the store that the services create by mistake.
func emptyElasticsearch(t *testing.T, s *suite.Store) {
	j := journaled{s.Maintained(t), t}
	b := s3.NewBucket(t, j.Store)
	b.Owner(t, 0).Want(t, "200", "PUT /key", "body")
	j.sync()
	require.False(t, j.recover().Needed)
	for _, p := range j.Cluster.All() {
		p.Kill()
	}
	j.loseMetadata()
	for _, p := range j.Cluster.Data[4:] {
		require.NoError(t, os.RemoveAll(p.Root))
	}
	for _, p := range j.Cluster.All()[4:] {
		require.NoError(t, p.Start())
	}
	var got suite.Answer
	suite.Eventually(t, suite.MaintenanceTimeout, func() (err error) {
		got, err = j.Do(t.Context(), http.MethodGet, suite.ObjectURL(j.API[0], b.Name+"/key"), nil)
		return err
	})
	suite.RequireError(t, http.StatusServiceUnavailable, got)
	for _, p := range j.Cluster.Data[:4] {
		require.NoError(t, p.Start())
	}
	suite.AwaitHealthy(t, j.Cluster.Data...)
	j.awaitRefusal(b)
	require.Empty(t, j.recover().OldIndex)

	// The only copy may be on the disk whose next heartbeat comes last.
	for _, api := range j.API {
		suite.Eventually(t, suite.MaintenanceTimeout, func() error {
			got := j.Send(t, http.MethodGet, suite.ObjectURL(api, b.Name+"/key"), nil)
			if got.Status == http.StatusServiceUnavailable {
				return fmt.Errorf("%d %s", got.Status, got.Body)
			}
			require.Equal(t, http.StatusOK, got.Status)
			return nil
		})
	}
	b.RequireBody(t, "key", "body")
	j.AwaitSix(t)
	j.sync()
}

// storeIsReplaced lets a running API service find another store in Elasticsearch, while no data service can object.
func storeIsReplaced(t *testing.T, s *suite.Store) {
	j := journaled{s.Quiet(t), t}
	j.Put(t, "name", suite.NewBody(10))
	for _, p := range j.Cluster.Data {
		p.Kill()
	}
	await := func(path string) {
		suite.Eventually(t, suite.MaintenanceTimeout, func() error {
			got := j.Send(t, http.MethodGet, j.API[0]+path, nil)
			if !bytes.Contains(got.Body, []byte("no data service is alive")) {
				return fmt.Errorf("%d %s", got.Status, got.Body)
			}
			return nil
		})
	}
	await("/healthz")
	j.elastic("PUT /@/_mapping", `{"_meta":{"store":"NEW","format":3}}`)
	await("/objects/missing")
}

// recoveryIsKilled kills the command at two points. Clients must not see its index, and a third run must clean up. It
// also recovers the longest list of pieces, and the map.
func recoveryIsKilled(t *testing.T, s *suite.Store) {
	s, set := s.Interfere(t)
	j, b := journaled{s, t}, s3.NewBucket(t, s)
	s.AddLongestList(t, "long", suite.NewBody(10))
	documents := func() (sources [2]any) {
		for i, id := range []string{"long_1", "map"} {
			var found map[string]any
			require.NoError(t, json.Unmarshal([]byte(j.elastic("GET /@/_doc/"+id, "")), &found))
			sources[i] = found["_source"]
		}
		return sources
	}
	s.AwaitSix(t)
	before := documents()
	j.sync()
	for _, p := range s.Cluster.All()[len(s.Cluster.Data):] { // they remember the map
		p.Kill()
	}
	s.DeleteIndex(t)
	for _, p := range s.Cluster.API {
		require.NoError(t, p.Start())
	}
	for _, path := range []string{"/_bulk", "/_doc/counter"} {
		await, _ := s3.Hold(t, set, func(r *http.Request, _ string) bool { return strings.HasSuffix(r.URL.Path, path) })
		cmd := s.Cluster.Admin(t.Context(), "recover")
		require.NoError(t, cmd.Start())
		await()
		cmd.Kill()
		require.Error(t, cmd.Wait())
		j.awaitRefusal(b)
	}
	set(nil)
	j.recover()
	require.Equal(t, before, documents())
	require.Equal(t, 1, strings.Count(j.elastic("GET /@-recovered-*", ""), `"aliases"`))
}

// twoRecoveries runs a whole recovery just before another one publishes its index. Only one may get the store's name.
func twoRecoveries(t *testing.T, s *suite.Store) {
	s, set := s.Interfere(t)
	j, b := journaled{s, t}, s3.NewBucket(t, s)
	b.Owner(t, 0).Want(t, "200", "PUT /key", "body")
	j.sync()
	j.loseMetadata()
	publishes := func(r *http.Request, _ string) bool { return strings.HasSuffix(r.URL.Path, "/_aliases") }
	await, release := s3.Hold(t, set, publishes)
	first := s.Cluster.Admin(t.Context(), "recover")
	require.NoError(t, first.Start())
	await()
	set(nil)
	j.recover()
	release()
	require.Error(t, first.Wait())
	require.False(t, j.recover().Needed)
	b.RequireBody(t, "key", "body")
}

type pointer struct {
	Format int
	Number int
	Blob   string
	Copy   any
}

// pointer returns the highest pointer on the disks.
func (j journaled) pointer() (highest pointer) {
	for _, d := range j.Cluster.Data {
		var p pointer
		file, _ := os.ReadFile(filepath.Join(d.Root, "pointer")) // a disk may have none yet
		if _, body, _ := bytes.Cut(file, []byte("\n")); json.Unmarshal(body, &p) == nil && p.Number > highest.Number {
			highest = p
		}
	}
	return highest
}

func (j journaled) filesOf(p pointer) []string {
	files, err := filepath.Glob(filepath.Join(j.Cluster.Data[0].Root, "..", "*", "objects", "*", p.Blob[:64]+".*"))
	require.NoError(j.t, err)
	return files
}

func (j journaled) destroy(p pointer) {
	for _, file := range j.filesOf(p) {
		require.NoError(j.t, os.Remove(file))
	}
}

// putInOwnSegments stores the bodies as the versions of a new key, and returns the only segment of each. A write that
// overlaps a round of the journal is in two segments, so then it begins again with another key.
func (j journaled) putInOwnSegments(b *s3.Bucket, bodies ...string) (key string, segments []pointer) {
	suite.Eventually(j.t, suite.MaintenanceTimeout, func() error {
		key = suite.NewName()
		segments = nil
		j.sync()
		last := j.pointer()

		for _, body := range bodies {
			b.Owner(j.t, 0).Want(j.t, "200", "PUT /"+key, body)
			j.sync()

			newest := j.pointer()
			if added := newest.Number - last.Number; added != 1 {
				return fmt.Errorf("one write has added %d segments", added)
			}
			segments = append(segments, newest)
			last = newest
		}
		return nil
	})
	return key, segments
}

// segmentsAreLost destroys the newest segment and one in the middle. They must not hide the others.
func segmentsAreLost(t *testing.T, s *suite.Store) {
	j := journaled{s.Maintained(t), t}
	b := s3.NewVersionedBucket(t, j.Store)
	j.AwaitSix(t)
	key, segments := j.putInOwnSegments(b, "first", "lost", "third", "lost too")
	require.NoError(t, j.Cluster.Maintenance.Whole().Stop())
	j.destroy(segments[1])
	j.destroy(segments[3])
	j.loseMetadata()
	r, err := j.tryRecover()
	require.ErrorContains(t, err, "--accept-loss")
	require.Len(t, r.Unreadable, 2)
	j.awaitRefusal(b)
	require.Equal(t, 1, j.recover("--accept-loss").Gaps)
	b.RequireBody(t, key, "third")
	require.Equal(t, "4", s3.NumberOf(s3.IDOf(b.Owner(t, 1).Want(t, "200", "PUT /"+key, "new"))))
	require.NoError(t, j.Cluster.Maintenance.Whole().Resume())
	j.sync()
}

// clientsCannotTouchSegments gives a client the hash and the size of a segment, and the name of the journal. It must
// neither get the segment nor harm it.
func clientsCannotTouchSegments(t *testing.T, s *suite.Store) {
	j, body := journaled{s.Collected(t), t}, suite.NewBody(suite.Wide)
	j.Put(t, "name", body)
	j.sync()
	var sum []byte
	var size int
	_, err := fmt.Sscanf(j.pointer().Blob, "%x:%d", &sum, &size)
	require.NoError(t, err)
	claim := http.Header{"Digest": {"SHA-256=" + base64.StdEncoding.EncodeToString(sum)}}
	for _, wrong := range [][]byte{nil, make([]byte, size)} {
		suite.RequireError(t, http.StatusBadRequest, j.SendWith(t, "PUT", suite.ObjectURL(j.API[0], "stolen"), claim, wrong))
	}

	suite.RequireError(t, http.StatusNotFound, j.Get(t, "(journal)"))
	forged := []byte(`{"format":1,"number":9999}` + "\n" + `{"id":"name_1","source":{"removed":true}}`)
	j.Put(t, "(journal)", forged)
	require.Equal(t, 204, j.Send(t, "DELETE", suite.ObjectURL(j.API[0], "(journal)")+"?version=1", nil).Status)
	j.RequireGone(t, forged)
	j.sync()
	j.loseMetadata()
	j.recover()
	j.RequireObject(t, "name", body)
}

// journalLooksAfterItself checks that an idle store writes no segment, that the journal survives the loss of its own
// index and of a segment, and that the collector removes the segments that a checkpoint has replaced.
func journalLooksAfterItself(t *testing.T, s *suite.Store) {
	j, body := journaled{s.Collected(t), t}, suite.NewBody(suite.Wide)
	j.AwaitSix(t)
	j.sync()
	first := j.pointer()
	j.Put(t, "name", body)
	idle := j.sync()
	j.elastic("DELETE /@-journal", "")
	j.AwaitPasses(t, 3) // each raises the counter
	now := j.sync()
	require.Equal(t, []int{idle.Segment, idle.Segments}, []int{now.Segment, now.Segments})

	j.destroy(j.pointer())
	j.await(func(journalReport) bool { return len(j.filesOf(first)) == 0 })
	j.RequireNoUnexpected(t)
	j.loseMetadata()
	j.recover()
	j.RequireObject(t, "name", body)
}

// journalUsesReserve deletes an object on disks that are too full for a PUT. The journal must record that.
func journalUsesReserve(t *testing.T, s *suite.Store) {
	j := journaled{s.OnSmallDisks(t), t}
	u := s3.NewBucket(t, j.Store).Owner(t, 0)
	u.Want(t, "200", "PUT /key", "body")
	before := j.sync()
	for _, p := range j.Cluster.Data {
		reserve := filepath.Join(p.Root, "reserve")
		require.NoError(t, os.WriteFile(reserve, make([]byte, 900<<10), 0o600))
		suite.Fill(t, p)
		require.NoError(t, os.Remove(reserve))
	}
	require.Error(t, j.TryPut(t.Context(), j.API[0], "more", suite.NewBody(10)))
	u.Want(t, "204", "DELETE /key", "")
	require.Greater(t, j.sync().Segment, before.Segment)
}
