package journal

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/tests/s3"
	"gostore/tests/suite"
)

// recoveryAdmitsLoss loses 30 objects, and the change that made a bucket private. The command must
// say that changes are lost, publish nothing, and print commands that publish the buckets again.
func recoveryAdmitsLoss(t *testing.T, s *suite.Store) {
	j := journaled{s.Maintained(t), t}
	byACL := s3.NewBucket(t, j.Store)
	byPolicy := s3.NewBucket(t, j.Store)
	owners := map[string]s3.User{byACL.Name: byACL.Owner(t, 0), byPolicy.Name: byPolicy.Owner(t, 0)}
	requireAnonymous := func(want int) {
		for _, owner := range owners {
			j.awaitAnonymous(owner, want)
		}
	}

	for _, owner := range owners {
		owner.Want(t, "200", "PUT /key", "body")
	}
	u := owners[byACL.Name]
	u.Want(t, "200", "PUT ?acl", "", "X-Amz-Acl", "public-read")
	u.Want(t, "200", "PUT ?lifecycle", s3.Configuration(s3.Rule("logs/", s3.AfterADay)))
	owners[byPolicy.Name].Want(t, "204", "PUT ?policy", `{"Statement": {"Sid": "it's $(quoted)", "Effect": "Allow",
		"Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::`+byPolicy.Name+`/*"}}`)
	j.sync()

	require.NoError(t, j.Cluster.Maintenance.Stop())
	for i := range 30 {
		u.Want(t, "200", fmt.Sprint("PUT /", i), "lost")
	}
	u.Want(t, "200", "PUT ?acl", "", "X-Amz-Acl", "private")
	j.loseMetadata()

	const admission = `the journal ends at \d{4}-.*any later changes are lost`
	for _, flags := range [][]string{{"--dry-run"}, {"--dry-run", "--json"}, nil} {
		out := j.printRecover(flags...)
		require.Regexp(t, admission, out)
		require.Contains(t, out, "private")
		require.NotContains(t, out, "idle")
	}
	requireAnonymous(http.StatusForbidden)

	// The first output may be lost, so a second run must print the commands too.
	again := j.printRecover()
	require.Regexp(t, `the recovery at 2\S+ made bucket`, again)
	for line := range strings.Lines(again) {
		if strings.HasPrefix(line, "  aws ") {
			publish(t, owners, line)
		}
	}
	requireAnonymous(http.StatusOK)
	require.Empty(t, j.recover().Private)

	j.loseMetadata()
	kept := j.recover("--keep-public")
	require.ElementsMatch(t, []access{{byACL.Name}, {byPolicy.Name}}, kept.Public)
	require.Equal(t, []string{byACL.Name}, kept.Expiring)
	requireAnonymous(http.StatusOK)
}

// publish lets a shell split a command of the AWS CLI, and sends its request.
func publish(t *testing.T, owners map[string]s3.User, command string) {
	out, err := exec.Command("sh", "-c", `aws() { printf '%s\n' "$2" "$4" "$6"; };`+command).Output()
	require.NoError(t, err)

	words := strings.Split(string(out), "\n")
	owner := owners[words[1]]
	if words[0] == "put-bucket-acl" {
		owner.Want(t, "200", "PUT ?acl", "", "X-Amz-Acl", words[2])
	} else {
		owner.Want(t, "204", "PUT ?policy", words[2])
	}
}

// rollbackIsPrivate accepts a snapshot from the time when a bucket was public. Neither its ACL nor,
// with --undelete, a version that was given up may come back.
func rollbackIsPrivate(t *testing.T, s *suite.Store) {
	j := journaled{s.Maintained(t), t}
	b := s3.NewBucket(t, j.Store)
	u := b.Owner(t, 0)
	u.Want(t, "200", "PUT ?acl", "", "X-Amz-Acl", "public-read")
	restore := j.snapshot()
	u.Want(t, "200", "PUT ?acl", "", "X-Amz-Acl", "private")
	u.Want(t, "200", "PUT /key", "given up")
	j.sync()

	require.NoError(t, j.Cluster.Maintenance.Whole().Stop())
	restore()
	require.Equal(t, []access{{b.Name}}, j.recover("--accept-rollback").Private)
	j.awaitAnonymous(u, http.StatusForbidden)

	_, err := j.tryRecover("--undelete")
	if !suite.IsServer() { // its maintenance may already have journaled the new index
		require.ErrorContains(t, err, "older than the last recovery")
	}
	u.Want(t, "404 NoSuchKey", "GET /key", "")
}

// returnToOldServer moves the store to a spare Elasticsearch and back. The second recovery must
// list exactly what only the first server has, and warn that three pointers are missing.
func returnToOldServer(t *testing.T, s *suite.Store) {
	j, _ := withObject(t, s.Maintained(t))
	require.NoError(t, j.Cluster.Maintenance.Stop())

	b := s3.NewBucket(t, j.Store)
	var want []loss
	for i := range 10 {
		name := fmt.Sprint("only-", i)
		j.Put(t, name, suite.NewBody(10))
		want = append(want, loss{name, 1})
	}
	require.Less(t, j.Send(t, http.MethodDelete, suite.ObjectURL(j.API[0], "name"), nil).Status, 300)
	want = append(want, loss{"name", 2})

	spare := startSpare(t, s)
	j.recoverInto(spare)
	j.restart(j.Cluster.Maintenance, spare)
	j.sync()
	require.NoError(t, j.Cluster.Maintenance.Stop())

	for _, disk := range j.Cluster.Data[:3] {
		require.NoError(t, os.Remove(filepath.Join(disk.Root, "pointer")))
		j.restart(disk)
	}
	suite.AwaitHealthy(t, j.Cluster.Data...)

	r := j.recover()
	require.Len(t, r.Silent, 3)
	require.ElementsMatch(t, want, r.Losses)
	require.Contains(t, r.LeftOutBuckets, b.Name)
	require.False(t, r.MovedOn)
	require.Contains(t, strings.Join(r.Warnings, "\n"), `delete marker 2 of "name" is left out`)
	j.elastic("GET /"+r.OldIndex+"/_doc/only-0_1", "")
}

// storeMovesOnDuringRecovery lets the store go on with a spare Elasticsearch while a recovery runs.
// The command must say that its index is outdated already.
func storeMovesOnDuringRecovery(t *testing.T, s *suite.Store) {
	s, set := s.Interfere(t)
	j, _ := withObject(t, s)
	require.NoError(t, j.Cluster.Maintenance.Stop())
	j.loseMetadata()
	spare := startSpare(t, s)
	j.recoverInto(spare)

	// The request that creates an index is repeated after a timeout, so it can wait longest.
	await, release := s3.Hold(t, set, func(r *http.Request, _ string) bool {
		return r.Method == http.MethodPut && strings.Contains(r.URL.Path, "-recovered-")
	})
	var out strings.Builder
	cmd := j.Cluster.Admin(t.Context(), "recover")
	cmd.Stdout = &out
	require.NoError(t, cmd.Start())
	await()

	j.restart(j.Cluster.Maintenance, spare)
	j.sync()
	set(nil)
	release()
	require.NoError(t, cmd.Wait())
	require.Contains(t, out.String(), "the store has moved on")
}

// undelete deletes 20 of 60 versions directly in Elasticsearch, and the shards of one. Then it
// deletes a version in pieces, its tags, and the buckets.
func undelete(t *testing.T, s *suite.Store) {
	j := journaled{s.Maintained(t), t}
	var bodies [60][]byte
	for i := range bodies {
		bodies[i] = suite.NewBody(100)
		j.Put(t, fmt.Sprint(i), bodies[i])
	}
	b := s3.NewBucket(t, j.Store)
	u := b.Owner(t, 0)
	upload, parts := s3.BeginUpload(t, u, "/key", "in parts")
	u.Want(t, "200", "POST "+upload, parts)
	u.Want(t, "200", "PUT /key?tagging", s3.OneTag)
	u.Want(t, "200", "PUT ?acl", "", "X-Amz-Acl", "public-read")
	j.sync()
	j.preventCheckpoints()

	for i := range 20 {
		j.deleteDocuments(fmt.Sprint(i, "_1"))
	}
	j.destroy(pointer{Blob: hash.Of(bodies[0]).Hex()})
	suite.RequireError(t, http.StatusNotFound, j.Get(t, "1"))
	if !suite.IsServer() { // it gives no such hint, because its index has no port
		require.Contains(t, j.printRecover(), "--undelete")
	}

	r := j.recover("--undelete")
	require.Equal(t, 20, r.Undeleted)
	require.Equal(t, []loss{{"0", 1}}, r.Losses)
	for i := 1; i < len(bodies); i++ {
		j.RequireObject(t, fmt.Sprint(i), bodies[i])
	}
	require.Contains(t, j.elastic("GET /@/_doc/1_1", ""), hash.Of(bodies[1]).Hex(),
		"the collector needs the list of blobs")
	j.awaitAnonymous(u, http.StatusOK)

	j.deleteDocuments("buckets", b.Name+"/key_1", firstTags(b.Name+"/key"))
	r = j.recover("--undelete")
	require.Equal(t, 3, r.Undeleted)
	require.Equal(t, []access{{b.Name}}, r.Private)
	b.RequireBody(t, "key", "in parts")
	require.Equal(t, "new", s3.Field(u.Want(t, "200", "GET /key?tagging", ""), "Value"))
	j.awaitAnonymous(u, http.StatusForbidden)
}

// undeleteKeepsNewer lets clients go on after documents were deleted. All that they do must stay,
// although the journal lacks it. A removed version must not return, even if its tombstone is deleted.
func undeleteKeepsNewer(t *testing.T, s *suite.Store) {
	j := journaled{s.Maintained(t), t}
	b := s3.NewVersionedBucket(t, j.Store)
	u := b.Owner(t, 0)
	replaced := s3.NewBucket(t, j.Store)
	replaced.Owner(t, 0).Want(t, "200", "PUT /key", "secret")
	u.Want(t, "200", "PUT /reused", "first")
	u.Want(t, "200", "PUT /reused?tagging", s3.OneTag)
	u.Want(t, "200", "PUT /reused", "second")
	early := u.Want(t, "200", "PUT /early", "removed").Header.Get("X-Amz-Version-Id")
	late := u.Want(t, "200", "PUT /late", "removed").Header.Get("X-Amz-Version-Id")
	j.sync()
	u.Want(t, "204", "DELETE /early?versionId="+early, "")
	j.sync()
	j.Cluster.Maintenance.Kill()

	reused := b.Name + "/reused"
	j.deleteDocuments(reused+"_1", reused+"_2", firstTags(reused), b.Name+"/early_1", replaced.Name+"/key_1")
	u.Want(t, "200", "PUT /reused", "newest")
	u.Want(t, "204", "DELETE /late?versionId="+late, "")
	replaced.Owner(t, 0).Want(t, "204", "DELETE ", "")
	replaced.Owner(t, 0).Want(t, "200", "PUT ", "", "X-Amz-Acl", "public-read")

	r := j.recover("--undelete")
	require.ElementsMatch(t, []loss{{reused, 1}, {reused, 2}, {replaced.Name + "/key", 1}}, r.Losses)
	require.Equal(t, 2, r.Undeleted, "only the tombstone and the old tags")
	require.NotContains(t, string(u.Want(t, "200", "GET /reused?tagging", "").Body), "<Value>")
	b.RequireBody(t, "reused", "newest")
	require.Len(t, s3.ListVersions(t, b.Clients[0], b.Name), 1)
	j.awaitAnonymous(replaced.Owner(t, 0), http.StatusNotFound)

	j.destroy(j.pointer())
	j.deleteDocuments(b.Name + "/early_1")
	_, err := j.tryRecover("--undelete")
	require.Error(t, err)
	u.Want(t, "404 NoSuchKey", "GET /early", "")
}

// undeleteAmongTombstones deletes objects of which some versions were removed, and lets clients use
// the names again. The tombstones come back first, and must neither mask those writes nor leave gaps.
func undeleteAmongTombstones(t *testing.T, s *suite.Store) {
	j := journaled{s.Maintained(t), t}
	b := s3.NewVersionedBucket(t, j.Store)
	u := b.Owner(t, 0)
	other := b.Owner(t, 1) // its API service remembers the old numbers
	deleted := s3.NewBucket(t, j.Store)
	deleted.Owner(t, 0).Want(t, "200", "PUT /key", "secret")
	replaced := s3.NewBucket(t, j.Store)
	j.Put(t, replaced.Name+"/key", []byte("a secret of the native API"))

	documents := []string{deleted.Name + "/key_1", replaced.Name + "/key_1"}
	for key, removed := range map[string]int{"/written": 2, "/removed": 2, "/gap": 3, "/damaged": 2} {
		ids := map[int]string{}
		for number := 1; number <= 3; number++ {
			ids[number] = s3.IDOf(other.Want(t, "200", "PUT "+key, "old"))
			documents = append(documents, fmt.Sprint(b.Name, key, "_", number))
		}
		other.Want(t, "204", "DELETE "+key+"?versionId="+ids[removed], "")
	}
	j.sync()
	j.Cluster.Maintenance.Kill()

	j.deleteDocuments(documents...)
	u.Want(t, "200", "PUT /written", "new")
	u.Want(t, "200", "PUT /gap", "new")
	id := s3.IDOf(u.Want(t, "200", "PUT /removed", "new"))
	u.Want(t, "204", "DELETE /removed?versionId="+id, "")
	deleted.Owner(t, 0).Want(t, "204", "DELETE ", "")
	replaced.Owner(t, 0).Want(t, "204", "DELETE ", "")
	replaced.Owner(t, 0).Want(t, "200", "PUT ", "", "X-Amz-Acl", "public-read")
	require.NoError(t, j.Bulk(t.Context(), `{"index":{"_id":"`+b.Name+`/damaged_1"}}`+"\n{}\n"))

	out := j.printRecover("--undelete")
	b.RequireBody(t, "written", "new")
	u.Want(t, "404 NoSuchKey", "GET /removed", "")
	other.Want(t, "200", "PUT /gap", "newest")
	require.Equal(t, "newest", string(u.Want(t, "200", "GET /gap", "").Body))
	require.Contains(t, out, "another version of it is damaged")
	require.Contains(t, out, "bucket "+deleted.Name+" does not exist")

	j.awaitAnonymous(replaced.Owner(t, 0), http.StatusNotFound)
	require.Equal(t, 1, j.recover("--undelete", "--keep-public").Undeleted)
	j.awaitAnonymous(replaced.Owner(t, 0), http.StatusOK)
}

// firstTags returns the ID of the document with the tags of an object's version 1.
func firstTags(name string) string {
	return "tags:" + hash.Of([]byte(name)).Hex() + ":1"
}

// deleteDocuments deletes documents directly in Elasticsearch.
func (j journaled) deleteDocuments(ids ...string) {
	for _, id := range ids {
		require.NoError(j.t, j.Bulk(j.t.Context(), `{"delete":{"_id":"`+id+`"}}`+"\n"))
	}
	j.elastic("POST /@/_refresh", "")
}

// printRecover runs the command, and returns all that it prints.
func (j journaled) printRecover(flags ...string) string {
	j.t.Helper()
	out, err := j.Cluster.Admin(j.t.Context(), append([]string{"recover"}, flags...)...).CombinedOutput()
	require.NoError(j.t, err, "%s", out)
	return string(out)
}

// awaitAnonymous waits until a client without an account gets a status for "key" in a bucket. API
// services cache the buckets for a second.
func (j journaled) awaitAnonymous(owner s3.User, want int) {
	j.t.Helper()
	suite.Eventually(j.t, suite.MaintenanceTimeout, func() error {
		got, err := j.Do(j.t.Context(), http.MethodGet, owner.URL+"/key", nil)
		if err != nil {
			return err
		}
		if got.Status != want {
			return fmt.Errorf("a client without an account gets %d instead of %d", got.Status, want)
		}
		return nil
	})
}
