package docs

import (
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tests/s3"
	"gostore/tests/suite"
	"gostore/tools/cluster"
)

func isAboutChecks(heading string) bool {
	return heading == checking || heading == noting || heading == failing
}

// TestPatientThief runs the weekly check of docs/backups.md. If it fails, the backup program's key can destroy a
// backup unnoticed, or the manual lets the lifecycle rule finish the job.
func TestPatientThief(t *testing.T) {
	d, servers := newDrill(t)
	s := d.newSite(t, servers)

	t.Log("a backup whose locks have run out, a copy, and a check")
	s.only(t, beginning, "gostore-admin", "https://", "AWS_ACCESS_KEY_ID", "restic init")
	s.prepareShell(t)
	s.do(t, settingUp, 0)
	// Without the default retention, because no test can wait for COMPLIANCE to end.
	s.only(t, settingUp, "put-bucket-versioning")
	s.sh(t, "api put-object-lock-configuration --object-lock-configuration ObjectLockEnabled=Enabled")
	s.do(t, settingUp, 2, 3)
	job := s.startWeeklyJob(t)
	copier := s.startCopying(t)
	thief := patientThief{s.account("restic", s.names["secret of restic"])}

	t.Log("the check notices each file")
	for _, key := range job.oneFileOfEachKind(t) {
		job.requireNoticed(t, key, thief.remove(t, key))
		job.requireNoticed(t, key, thief.overwrite(t, key))
	}
	// A listing that fails is not an empty one.
	job.sh(t, "! (bucket=missing intact) 2>/dev/null")
	job.do(t, checking, 1)

	t.Log("the thief hides two packs, and the next backup and the copy succeed")
	awaitQuietSecond(t)
	packs := job.largestPacks(t)
	thief.remove(t, packs[0])
	thief.overwrite(t, packs[1])

	snapshot := job.backUp(t, "tuesday")
	s.names["later time"] = awaitQuietSecond(t).Format(time.RFC3339)
	copier.do(t, copying, 1)
	s.sh(t, "restic -q -r /mnt/copy/backup check --read-data")
	thief.remove(t, snapshot)
	thief.overwrite(t, job.anyKeyFile(t))
	job.requireCheckFails(t)

	t.Log("the first steps, and then the deadline passes")
	job.do(t, failing, 0)
	job.requireDeadline(t)
	s.do(t, goingBack, 0, 2, 3, 4)
	s.passDeadline(t)

	t.Log("the way back")
	s.names["good time"] = job.names["good time"]
	s.do(t, goingBack, 6, 7)
	s.do(t, failing, 1)
	s.do(t, goingBack, 9)
	s.requireBackups(t, "monday", "tuesday")

	t.Log("the check accepts what the rewind has hidden, and notices the next attack")
	s.renewAccount(t)
	job.connectRestic(t)
	job.requireCheckFails(t)
	job.do(t, noting, 1)
	job.do(t, checking, 1)

	thief = patientThief{s.account("restic", s.names["secret of restic"])}
	thief.remove(t, snapshot)
	job.requireCheckFails(t)

	t.Log("a rewind does not excuse what was hidden before its time")
	job.names["good time"] = awaitQuietSecond(t).Format(time.RFC3339)
	job.do(t, noting, 1)
	job.requireCheckFails(t)

	d.requireTyped(t, isAboutChecks)
}

// weeklyJob is the shell of the machine that has restic's password.
type weeklyJob struct {
	*operator
	shared []byte // a file of every backup
}

// startWeeklyJob leaves one backup, and a second password. The check must accept a snapshot that the owner forgets,
// and one that restic has sent twice, as it does if a response is lost.
func (s *site) startWeeklyJob(t *testing.T) *weeklyJob {
	job := &weeklyJob{operator: s.openBackupShell(t), shared: suite.NewBody(1 << 20)}
	job.sh(t, "echo spare >spare.txt; restic -q key add --new-password-file spare.txt >/dev/null")

	snapshot := "/" + job.backUp(t, "monday")
	stored := s.keeper().Want(t, "200", "GET "+snapshot, "")
	s.keeper().Want(t, "200", "PUT "+snapshot, string(stored.Body))

	job.sh(t, "restic -q backup --time '2020-01-01 00:00:00' "+cluster.Quote(filepath.Join(s.files, "monday")))
	job.do(t, checking, 0)
	job.do(t, noting, 0)
	job.do(t, checking, 1)
	job.sh(t, "test $(wc -l <forgotten.txt) = 1")
	return job
}

// backUp stores a new directory, and returns the key of its snapshot.
func (j *weeklyJob) backUp(t *testing.T, name string) string {
	j.operator.backUp(t, name, j.shared)
	id := j.try(t, "restic snapshots --json --tag "+name+" | jq -r '.[0].id'")
	return "snapshots/" + strings.TrimSpace(id)
}

// largestPacks returns the keys of the packs. The first has the content of the files, and the second the directories.
func (j *weeklyJob) largestPacks(t *testing.T) []string {
	keys := j.try(t, "api list-objects-v2 --prefix data/ | jq -r '.Contents | sort_by(-.Size)[].Key'")
	return strings.Fields(keys)
}

func (j *weeklyJob) anyKeyFile(t *testing.T) string {
	return strings.TrimSpace(j.try(t, "api list-objects-v2 --prefix keys/ | jq -r '.Contents[0].Key'"))
}

// oneFileOfEachKind returns the largest pack, and all other files: the index, the snapshot, both keys, and config.
func (j *weeklyJob) oneFileOfEachKind(t *testing.T) []string {
	others := strings.Fields(j.try(t, "rclone lsf -R --files-only --exclude '/data/**' store:$bucket"))
	require.GreaterOrEqual(t, len(others), 5, others)
	return slices.Concat(j.largestPacks(t)[:1], others)
}

// requireNoticed checks that a version of the thief fails the check. Then it removes that version.
func (j *weeklyJob) requireNoticed(t *testing.T, key, versionID string) {
	t.Log(key)
	j.requireCheckFails(t)
	j.site.keeper().Want(t, "204", "DELETE /"+key+"?versionId="+versionID, "")
}

// requireCheckFails runs the check, which must fail and note no success.
func (j *weeklyJob) requireCheckFails(t *testing.T) {
	before := j.try(t, "cat checked.txt")

	steps := sessionOf(t, backups, checking)[1]
	printed := j.try(t, steps[len(steps)-1].Command)
	require.False(t, j.terminal.Succeeded(), "the check has passed: %s", printed)
	require.Equal(t, before, j.try(t, "cat checked.txt"))
}

// requireDeadline checks that the page promises no more days than its lifecycle rule gives.
func (j *weeklyJob) requireDeadline(t *testing.T) {
	checked, err := time.Parse(time.RFC3339, j.names["good time"])
	require.NoError(t, err)
	deadline, err := time.Parse(time.RFC3339, j.names["deadline"])
	require.NoError(t, err)

	rule := j.site.keeper().Want(t, "200", "GET ?lifecycle", "")
	require.Equal(t, s3.Field(rule, "NoncurrentDays"), fmt.Sprint(deadline.Sub(checked).Hours()/24))
}

// passDeadline ends the pause, and lets the page's rule remove what it can. It waits until that has happened in another
// bucket, for which nobody has taken the first steps.
func (s *site) passDeadline(t *testing.T) {
	ignored := s3.RootAt(t, s.Store, 0, "backup-ignored")
	ignored.Want(t, "200", "PUT ", "", "X-Amz-Bucket-Object-Lock-Enabled", "true")

	root := s.openShell(t)
	root.names["secret"] = ignored.Secret
	root.connectAs(t, ignored.Key)
	root.sh(t, "bucket=backup-ignored")
	root.only(t, settingUp, "put-bucket-lifecycle")

	ignored.Want(t, "200", "PUT /pack", "content")
	ignored.Want(t, "204", "DELETE /pack", "")

	s.do(t, goingBack, 8)
	s.restart(t, s.Cluster.Maintenance, "LIFECYCLE_DAY=10ms")
	suite.Eventually(t, suite.MaintenanceTimeout, func() error {
		if listed := ignored.Want(t, "200", "GET ?versions", "").Body; strings.Contains(string(listed), "<Version>") {
			return fmt.Errorf("the rule has left a version: %s", listed)
		}
		return nil
	})
	require.Empty(t, s.AwaitPasses(t, 2).Stopped)
}

// patientThief has only the key of the backup program. Its methods return the ID of the version that they add.
type patientThief struct{ s3.User }

func (th patientThief) remove(t *testing.T, key string) string {
	return th.Want(t, "204", "DELETE /"+key, "").Header.Get("X-Amz-Version-Id")
}

// overwrite stores rubbish with the same size, and with the same time for rclone.
func (th patientThief) overwrite(t *testing.T, key string) string {
	got := th.Want(t, "200", "GET /"+key, "")
	modified, err := http.ParseTime(got.Header.Get("Last-Modified"))
	require.NoError(t, err)

	rubbish := string(suite.NewBody(len(got.Body)))
	got = th.Want(t, "200", "PUT /"+key, rubbish, "X-Amz-Meta-Mtime", fmt.Sprint(modified.Unix()))
	return got.Header.Get("X-Amz-Version-Id")
}
