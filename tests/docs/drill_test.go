package docs

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/tests/s3"
	"gostore/tests/suite"
	"gostore/tools/cluster"
	"gostore/tools/stack"
)

// The page, and its sections.
const (
	backups = "docs/backups.md"

	beginning = "The first backup"
	inShell   = "Prepare a shell"
	settingUp = "Set up a bucket for backups"
	extending = "Extend the locks every week"
	checking  = "Check the backups every week"
	noting    = "Keep the check up to date"
	failing   = "When the check fails"
	goingBack = "Objects were deleted or overwritten"
	fetching  = "Without access to the store's machines"
	copying   = "Keep a copy elsewhere"
	refilling = "Restore the copy into an empty store"
)

const day = 24 * time.Hour

// TestDrill runs the commands of docs/backups.md, on the day that the page is for. If it fails, a stolen key can
// destroy a locked backup, or the manual does not bring it back. TestPatientThief has those of the weekly check.
func TestDrill(t *testing.T) {
	d, servers := newDrill(t)
	first := d.newSite(t, servers)

	t.Log("the first backup, the lock, two more backups, and a copy")
	first.backUpFirst(t)
	first.prepareShell(t)
	first.do(t, settingUp, 0, 1, 2, 3)
	first.backUpTwice(t)
	copier := first.startCopying(t)
	locked := first.readVersions(t, "backup")
	goodTime := awaitQuietSecond(t)

	t.Log("the thief")
	thief := newThief(t, first, locked)
	thief.attackLocks(t)
	thief.overwrite(t)
	copier.requireAlarm(t)
	thief.attackSettings(t)
	thief.useMaintenance(t)
	first.requireLocked(t, locked)

	t.Log("the metadata and two disks are lost")
	first.loseAndRebuild(t)
	first.requireLocked(t, locked)
	thief.removeVersions(t)

	t.Log("the disks are full")
	thief.fillDisks(t)

	t.Log("the way back")
	first.stopAttack(t, thief)
	first.restore(t, goodTime)
	copier.fetchBucket(t, goodTime)
	first.goOn(t)

	t.Log("the whole store is lost")
	for _, p := range first.Cluster.All() {
		p.Kill()
	}
	second := d.newSite(t, servers)
	second.restoreCopy(t, goodTime)
	second.requireFirstBackup(t, first.names["snapshot"])

	// TestManualOfBackups has the blocks for one process.
	d.typed[sessionOf(t, backups, beginning)[0][0].Line] = true
	d.typed[sessionOf(t, backups, inShell)[0][0].Line] = true
	d.requireTyped(t, func(heading string) bool { return !isAboutChecks(heading) })
}

// newDrill returns a drill and its servers.
func newDrill(t *testing.T) (*drill, stack.Servers) {
	if way := stack.Forced(); way != stack.Docker && way != stack.Given {
		t.Skip("the drill is for the real servers: only with STACK=docker or given")
	}
	watch(t, "v12", "common")

	servers, err := stack.Acquire(t.Context(), stack.Request{Ways: stack.ForTests(), Log: func(l string) { t.Log(l) }})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, servers.Close(context.Background())) })

	return &drill{files: t.TempDir(), copyDisk: suite.NewDisk(t, 64), typed: map[int]bool{}}, servers
}

// requireTyped checks that all commands in some sections of the page have run.
func (d *drill) requireTyped(t *testing.T, isWanted func(heading string) bool) {
	for _, section := range page(t, backups).Sections {
		if !isWanted(section.Heading) {
			continue
		}
		for _, block := range section.Blocks {
			require.True(t, d.typed[block.Line], "no test runs the commands at %s:%d", backups, block.Line)
		}
	}
}

// backUpFirst makes the first backup, into a bucket without versioning.
func (s *site) backUpFirst(t *testing.T) {
	documents := filepath.Join(s.files, "Documents")
	require.NoError(t, os.Mkdir(documents, 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(documents, "letter"), suite.NewBody(100_000), 0o644))

	s.sh(t, "cp -r "+cluster.Quote(documents)+" .")
	s.do(t, beginning, 1, 2)
	s.sh(t, "diff -r "+cluster.Quote(documents)+" restored/Documents")
}

// requireFirstBackup restores the first backup, and compares it with the files.
func (s *site) requireFirstBackup(t *testing.T, snapshot string) {
	target := cluster.Quote(t.TempDir())
	s.sh(t, "restic -q --no-cache --no-lock restore "+snapshot+" --target "+target+" >/dev/null")
	s.sh(t, "diff -r "+cluster.Quote(s.files+"/Documents")+" "+target+"/Documents")
}

// backUpTwice adds two backups, with the account of the backup program, and extends their
// retention. It prunes an earlier one, whose files the thief brings back.
func (s *site) backUpTwice(t *testing.T) {
	client := s.openBackupShell(t)

	// The later backups need a pack of Sunday's, which is large enough to be stored in pieces.
	shared := suite.NewBody(9 << 20)
	for _, name := range []string{"sunday", "monday", "tuesday"} {
		client.backUp(t, name, shared)
	}
	client.sh(t, "restic -q forget --tag sunday --tag monday --group-by host --keep-last 1 --prune >/dev/null")

	s.only(t, extending, "gostore-admin") // TestManual has the timer
	s.requireCurrentExtended(t)
}

// openBackupShell returns a shell with the account of the backup program.
func (s *site) openBackupShell(t *testing.T) *operator {
	client := s.openShell(t)
	client.connectRestic(t)
	return client
}

// connectRestic enters the secret that the account of the backup program has now.
func (o *operator) connectRestic(t *testing.T) {
	o.names["secret"] = o.site.names["secret of restic"]
	o.connectAs(t, "restic")
}

// backUp stores a new directory, with a file of its own and one that other backups may have too.
func (o *operator) backUp(t *testing.T, name string, shared []byte) {
	dir := filepath.Join(o.site.files, name)
	require.NoError(t, os.Mkdir(dir, 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "shared"), shared, 0o644))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "own"), suite.NewBody(100_000), 0o644))

	o.sh(t, "restic -q backup --tag "+name+" "+cluster.Quote(dir))
}

// requireCurrentExtended checks that deleted objects have kept the default retention, or they would never expire. All
// others must have a longer one.
func (s *site) requireCurrentExtended(t *testing.T) {
	isDeleted := map[string]bool{}
	_, markers := s.listVersions(t, "backup")
	for _, marker := range markers {
		isDeleted[marker.key] = true
	}

	for _, v := range s.readVersions(t, "backup") {
		days := int(v.until.Sub(v.modified) / day)
		if isDeleted[v.key] {
			require.Equal(t, 30, days, v.key)
		} else {
			require.Equal(t, 31, days, v.key)
		}
	}
}

// startCopying returns the shell of the machine that keeps a copy, after its first run.
func (s *site) startCopying(t *testing.T) *operator {
	s.do(t, copying, 0)

	copier := s.openShell(t)
	copier.names["secret"] = s.names["secret of copier"]
	copier.connectAs(t, "copier")
	copier.do(t, copying, 1)
	return copier
}

// requireAlarm repeats the copy, which must fail because objects have changed. restoreCopy shows that it is intact.
func (o *operator) requireAlarm(t *testing.T) {
	printed := o.try(t, sessionOf(t, backups, copying)[1][0].Command)
	require.False(t, o.terminal.Succeeded(), printed)
	require.Contains(t, printed, "immutable file modified")
}

// awaitQuietSecond returns a time between all earlier writes and all later ones. Versions have whole seconds.
func awaitQuietSecond(t *testing.T) time.Time {
	next := time.Now().Truncate(time.Second).Add(time.Second)
	suite.Eventually(t, time.Minute, func() error {
		if time.Since(next) < time.Second {
			return fmt.Errorf("the second %v has not passed", next)
		}
		return nil
	})

	// This zone is neither that of the shell nor that of the store.
	return next.In(time.FixedZone("", 8*60*60))
}

// loseAndRebuild loses all indices and two disks, and follows docs/operations.md.
func (s *site) loseAndRebuild(t *testing.T) {
	s.RequireRedundant(t)
	s.AwaitJournal(t)

	lost := s.Cluster.Data[:2]
	for _, p := range lost {
		p.Kill()
		require.NoError(t, os.RemoveAll(p.Root))
	}
	require.NoError(t, stack.DeleteIndices(s.Servers.URLs().Elasticsearch, s.Cluster.Index()))
	s.sh(t, "until gostore-admin status 2>&1 | grep -q 'the metadata is missing'; do sleep 0.5; done")

	s.run(t, sessionOf(t, operating, "The metadata is lost")[0])

	// The first steps mount an empty disk, and start its service. TestManual has them.
	for _, p := range lost {
		mountDisk(t, p.Root)
		require.NoError(t, p.Start())
	}
	s.run(t, sessionOf(t, operating, "Replace a disk")[1][2:])
	suite.AwaitHealthy(t, s.Cluster.API...)
}

// stopAttack takes the first two steps of the way back.
func (s *site) stopAttack(t *testing.T, thief *thief) {
	s.do(t, goingBack, 0, 1)
	thief.s3.Want(t, "403 SignatureDoesNotMatch", "GET ", "")
	s.account("restic", s.names["secret of restic"]).AwaitOutcome(t, "403 InvalidAccessKeyId")

	// The recovery has made the bucket private, which the page must do too.
	keeper := s.keeper()
	publish(t, keeper)

	began := time.Now()
	s.do(t, goingBack, 2, 3, 4)
	s.sh(t, "grep -q NoncurrentDays settings.txt && grep -q s3:GetObject settings.txt && grep -q AllUsers settings.txt")
	s.sh(t, "! grep ^KEEP_VERSIONS /etc/gostore/store.env")
	keeper.Want(t, "404 NoSuchLifecycleConfiguration", "GET ?lifecycle", "")
	keeper.Want(t, "404 NoSuchBucketPolicy", "GET ?policy", "")
	require.NotContains(t, string(keeper.Want(t, "200", "GET ?acl", "").Body), "AllUsers")
	s.requireExtended(t, "backup", began)
}

// restore takes steps 3 and 4 of the way back, while the disks and the quota are full.
func (s *site) restore(t *testing.T, goodTime time.Time) {
	s.do(t, goingBack, 5)
	logged := strings.Fields(s.try(t, "grep -m 1 ' keys=' writes.log"))[0]
	attack, err := time.Parse("time="+time.RFC3339, logged)
	require.NoError(t, err)
	require.True(t, attack.After(goodTime), "the log shows an attack at %v, before the backup has ended", attack)

	s.keeper().Want(t, diskFull, "PUT /more", string(suite.NewBody(1<<20)))
	s.sh(t, "gostore-admin quota set backup 1MiB >/dev/null")
	before := s.readVersions(t, "backup")

	s.names["good time"] = goodTime.Format(time.RFC3339)
	s.do(t, goingBack, 6)
	require.Contains(t, s.printed, `doubt: "locks/`, "the thief has removed the markers of these")
	require.Contains(t, s.printed, "is over its quota")
	s.requireLocked(t, before)

	s.do(t, goingBack, 7)
	s.sh(t, "diff -r "+cluster.Quote(s.files+"/tuesday")+" "+cluster.Quote("rescued"+s.files+"/tuesday"))
	s.requireFirstBackup(t, s.names["snapshot"])
	s.requireBackups(t, "monday", "tuesday")
}

// fetchBucket restores the bucket into a directory, with a key that may only read.
func (o *operator) fetchBucket(t *testing.T, goodTime time.Time) {
	o.names["good time"] = goodTime.Format(time.RFC3339)
	o.do(t, fetching, 0)

	o.sh(t, "export RESTIC_REPOSITORY=repository")
	o.requireBackups(t, "monday", "tuesday")
}

// goOn takes the last step of the way back. The next backup must go into the same bucket.
func (s *site) goOn(t *testing.T) {
	s.sh(t, "gostore-admin quota set backup 500GiB >/dev/null")
	s.do(t, goingBack, 8)
	for _, p := range s.Cluster.Data {
		require.NoError(t, os.Remove(filepath.Join(p.Root, "ballast"))) // stands for another disk
	}

	require.Contains(t, s.try(t, "rclone lsf store:$bucket"), "locks/", "the stale locks should be back")
	s.do(t, goingBack, 9)
	require.NotContains(t, s.try(t, "rclone lsf store:$bucket"), "locks/")
	s.renewAccount(t)
	s.only(t, settingUp, "put-bucket-lifecycle")

	client := s.openBackupShell(t)
	client.backUp(t, "wednesday", suite.NewBody(1<<20))
	client.requireBackups(t, "monday", "tuesday", "wednesday")
}

// renewAccount creates the account of the backup program again.
func (s *site) renewAccount(t *testing.T) {
	delete(s.names, "secret of restic") // the page prints a new one
	s.only(t, beginning, "gostore-admin account set restic")
}

// restoreCopy fills an empty store from the copy. That has rubbish under the names of the pruned files.
func (s *site) restoreCopy(t *testing.T, goodTime time.Time) {
	s.names["good copy"] = goodTime.Format(time.RFC3339)
	s.prepareShell(t)
	s.do(t, refilling, 0)
	s.do(t, goingBack, 7, 9)
	s.requireBackups(t, "monday", "tuesday")
	s.protect(t)
}

// protect sets up a bucket that has been restored. Its objects must be locked afterwards.
func (s *site) protect(t *testing.T) {
	began := time.Now()
	s.renewAccount(t)
	s.do(t, settingUp, 0, 1, 2, 3)
	s.only(t, extending, "gostore-admin")

	got := s.keeper().Want(t, "200", "GET /config?retention", "")
	until, err := time.Parse(time.RFC3339, s3.Field(got, "RetainUntilDate"))
	require.NoError(t, err)
	require.True(t, until.After(began.Add(30*day)), "the restored bucket is locked until %v", until)
}

// requireBackups restores snapshots from RESTIC_REPOSITORY, and compares them with the files. It writes nothing.
func (o *operator) requireBackups(t *testing.T, names ...string) {
	for _, name := range names {
		original := filepath.Join(o.site.files, name)
		target := t.TempDir()

		o.sh(t, "restic -q --no-cache --no-lock restore latest --tag "+name+" --target "+cluster.Quote(target)+" >/dev/null")
		o.sh(t, "diff -r "+cluster.Quote(original)+" "+cluster.Quote(filepath.Join(target, original)))
	}
}

// version is what a client can know about a version of an object.
type version struct {
	key      string
	id       string
	modified time.Time
	mode     string
	until    time.Time
	hash     string // of its bytes
}

func (v version) path() string { return "/" + url.PathEscape(v.key) + "?versionId=" + v.id }

// listVersions returns the versions and the delete markers of a bucket. It leaves out the originals
// from before versioning that a copy has replaced: no lock protects them.
func (s *site) listVersions(t *testing.T, bucket string) (versions, markers []version) {
	options := minio.ListObjectsOptions{Recursive: true, WithVersions: true}
	for entry := range s.client(t, s.keeper()).ListObjectsIter(t.Context(), bucket, options) {
		require.NoError(t, entry.Err)

		if entry.VersionID == "null" && !entry.IsLatest {
			continue
		}

		v := version{key: entry.Key, id: entry.VersionID, modified: entry.LastModified}
		if entry.IsDeleteMarker {
			markers = append(markers, v)
		} else {
			versions = append(versions, v)
		}
	}
	return versions, markers
}

// readVersions returns the versions of a bucket with their locks and bytes. All must have a retention.
func (s *site) readVersions(t *testing.T, bucket string) []version {
	versions, _ := s.listVersions(t, bucket)
	require.NotEmpty(t, versions)

	for i, v := range versions {
		got := s.keeper().In(bucket).Want(t, "200", "GET "+v.path(), "")
		until, err := time.Parse(time.RFC3339, got.Header.Get("X-Amz-Object-Lock-Retain-Until-Date"))
		require.NoError(t, err, "%s has no retention", v.path())

		versions[i].mode = got.Header.Get("X-Amz-Object-Lock-Mode")
		versions[i].until = until
		versions[i].hash = hash.Of(got.Body).Hex()
	}
	return versions
}

// requireLocked checks that the bucket still has these versions, with the same IDs, times, locks and bytes.
func (s *site) requireLocked(t *testing.T, want []version) {
	require.Subset(t, s.readVersions(t, "backup"), want)
}

// requireExtended checks that all versions of a bucket have been extended since a time.
func (s *site) requireExtended(t *testing.T, bucket string, since time.Time) {
	for _, v := range s.readVersions(t, bucket) {
		require.Equal(t, "COMPLIANCE", v.mode, v.path())
		require.False(t, v.until.Before(since.Add(31*day).Truncate(time.Second)), "%s ends at %v", v.path(), v.until)
	}
}

func (s *site) keeper() s3.User { return s.account("keeper", s.names["secret"]) }

// account returns a user of the bucket "backup".
func (s *site) account(key, secret string) s3.User {
	return s3.User{Store: s.Store, URL: "https://" + s.Cluster.API[0].S3 + "/backup", Key: key, Secret: secret}
}

func (s *site) client(t *testing.T, u s3.User) *minio.Client {
	client, err := minio.New(s.Cluster.API[0].S3, &minio.Options{
		Creds:     credentials.NewStaticV4(u.Key, u.Secret, ""),
		Region:    "us-east-1",
		Secure:    true,
		Transport: s.HTTP.Transport,
	})
	require.NoError(t, err)
	return client
}
