package docs

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
	"gostore/tools/cluster"
	"gostore/tools/console"
)

const (
	installing = "docs/deploy.md"
	operating  = "docs/operations.md"
)

// TestManual types the manual's commands on a machine with the real systemd, and reads all objects after each task.
// TestSplit, TestRestore and TestFullDisk have the tasks that need the real Elasticsearch.
func TestManual(t *testing.T) {
	ci.Only(t)
	skipOnDocker(t)
	watch(t, "deploy", "v12", "common")
	clients := ci.AWS(t)

	m := boot(t)
	m.build(t, repository)
	m.install(t)
	m.storeObjects(t)
	m.task(t, "Is it healthy", 0)
	m.requireClosed(t)
	m.task(t, "Follow one request", 0)
	m.findDeletion(t)
	m.connectAWS(t, clients)
	m.undoDeletions(t)
	m.sh(t, "gostore-admin account remove clerk")
	m.task(t, "Reboot a machine", 0, 1)
	m.task(t, "Upgrade", 0)
	m.raiseFormat(t)
	m.extendLocks(t)
	m.reinstall(t)

	m.task(t, "Replace a disk", 0)
	m.sh(t, "umount /srv/gostore/7002 && mount -t tmpfs none /srv/gostore/7002")
	m.task(t, "Replace a disk", 1)
	m.task(t, "Add a disk or a machine", 0)
	m.task(t, "Retire a disk or a machine", 0, 1)

	m.task(t, "Accounts and keys", 0)
	m.rotate(t)
	m.changeKey(t)
	m.replaceStolenKey(t)
	m.loseKey(t)
	m.task(t, "Renew a certificate", 0)
	m.damageQuotas(t)
	m.task(t, "Quotas", 0)

	m.recover(t)
	m.undelete(t)
	m.rehearseAndMove(t)
	m.task(t, "Alerts", 0)

	m.sh(t, "systemctl stop gostore-data@{8001,8002,8003}")
	m.requireObjects(t)
}

// install follows the manual on host1.
func (m *machine) install(t *testing.T) {
	m.do(t, installing, "Install the package", 0)
	m.installServers(t)
	m.sh(t, `cp /usr/share/gostore/rabbitmq* /etc/rabbitmq
		cat /usr/share/gostore/elasticsearch.yml >>/etc/elasticsearch/elasticsearch.yml`)
	m.do(t, installing, "Settings", 0)
	m.do(t, installing, "Certificates", 0)
	m.start(t, installing)
}

// start follows a page's section "Start". Six more data services stand for host2 and host3.
func (m *machine) start(t *testing.T, page string) {
	m.sh(t, `for port in {8,9}00{1,2,3}; do echo FAILURE_DOMAIN=host$((port / 1000 - 6)) >/etc/gostore/$port.env
		install -d -o gostore /srv/gostore/$port/store; systemctl start gostore-data@$port; done`)
	m.sh(t, "for disk in /srv/gostore/700{1,2,3,4}; do mkdir $disk && mount -t tmpfs none $disk; done")
	m.do(t, page, "Start", 0, 1)
	m.do(t, operating, "Is it healthy", 0)
}

// raiseFormat gives the stopped store an earlier format, and follows the manual. So the later tasks have an upgraded
// index, which refuses a write by hand unless it skips the pipeline.
func (m *machine) raiseFormat(t *testing.T) {
	m.do(t, operating, "Upgrade", 1)
	m.sh(t, `. /usr/share/gostore/curl.sh
		curl -fsS "$ES_SERVER/metadata" | jq '{_meta: {store: .[].mappings._meta.store, format: 2}}' |
		curl -fsS -o /dev/null -X PUT "$ES_SERVER/metadata/_mapping" --json @-`)
	m.do(t, operating, "Upgrade", 2)

	m.sh(t, "systemctl start gostore-data@{8,9}00{1,2,3}")
	m.task(t, "Upgrade", 3)
}

// extendLocks starts the timer of docs/backups.md. Its service must lock a version, and fail once a thief has ended
// the default retention. TestDrill has the rest of that page.
func (m *machine) extendLocks(t *testing.T) {
	const (
		config = "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>%s</ObjectLockConfiguration>"
		rule   = "<Rule><DefaultRetention><Mode>COMPLIANCE</Mode><Days>30</Days></DefaultRetention></Rule>"
	)
	configure := func(rule string) {
		m.sh(t, "backup '?object-lock=' -X PUT -d '"+fmt.Sprintf(config, rule)+"' >/dev/null")
	}

	m.do(t, backups, settingUp, 0)
	m.sh(t, `echo secret-of-keeper | gostore-admin account set --secret-stdin keeper backup:admin
		backup() {
			s3 --retry 10 --retry-connrefused -u keeper:secret-of-keeper "https://host1:9000/backup$@" ||
				echo failed >&2
		}
		backup '' -X PUT -H x-amz-bucket-object-lock-enabled:true >/dev/null`)
	configure(rule)
	m.sh(t, "backup /pack -X PUT -d content >/dev/null")

	for _, step := range sessionOf(t, backups, extending)[0][1:] { // after the command itself
		m.run(t, step)
	}
	m.sh(t, `until=$(backup '/pack?retention=' | grep -Eo '[0-9-]{10}T[0-9:.]+Z')
		[ $((($(date -d $until +%s) - $(date +%s) + 3600) / 86400)) = 31 ] || echo locked until $until
		systemctl is-active --quiet gostore-extend@backup.timer || echo the timer is not active`)

	m.reportSuccess(t)
	configure("")
	m.sh(t, "systemctl start gostore-extend@backup 2>/dev/null && echo the service has succeeded")
	m.sh(t, "test -e /run/extended && echo a failure was reported as a success")
	m.sh(t, "systemctl revert --quiet gostore-extend@backup; gostore-admin account remove keeper")
}

// reportSuccess makes the timer's service create /run/extended, in place of a report to a monitor. "systemctl edit"
// needs a terminal, which script gives it.
func (m *machine) reportSuccess(t *testing.T) {
	m.sh(t, `printf '%s\n' '[Service]' 'ExecStartPost=+/usr/bin/touch /run/extended' >report.conf
		SYSTEMD_EDITOR="cp $PWD/report.conf" script -qec 'systemctl edit gostore-extend@backup' </dev/null >/dev/null
		systemctl start gostore-extend@backup
		rm /run/extended`)
}

// reinstall removes the package and installs it again. The settings and the objects must survive.
func (m *machine) reinstall(t *testing.T) {
	m.sh(t, "cp -r /etc/gostore settings")
	m.do(t, operating, "Remove the package", 0)
	m.sh(t, `find /usr/bin /etc/systemd -name 'gostore-*'
		systemctl list-units --no-legend --state=active 'gostore-*'`)
	m.sh(t, "diff -r settings /etc/gostore")

	m.do(t, installing, "Install the package", 0)
	m.sh(t, "diff -r settings /etc/gostore")
	m.sh(t, "systemctl start gostore-data@{8,9}00{1,2,3}")
	m.do(t, installing, "Start", 0)
	m.task(t, "Is it healthy", 0)
}

// storeObjects stores 20 objects, from 5 KB to 2 MB.
func (m *machine) storeObjects(t *testing.T) {
	m.sh(t, "until curl -fs -o /dev/null --cacert /etc/gostore/ca.pem https://host1:12351/healthz; do sleep 0.1; done")
	m.do(t, installing, "Store an object", 0)
	m.sh(t, `mkdir objects; for i in {1..20}; do head -c $((i * i * 5000)) /dev/urandom >objects/$i
		s3 -u 'alice:<secret>' -T objects/$i https://host1:9000/photos/$i >/dev/null || echo cannot store $i; done`)
}

func (m *machine) requireObjects(t *testing.T) {
	t.Helper()
	m.sh(t, `for i in {1..20}; do
		s3 -u 'alice:<secret>' -o got https://host1:9000/photos/$i >/dev/null; cmp got objects/$i; done`)
}

// findDeletion deletes an object, and follows the manual to find out who has done that.
func (m *machine) findDeletion(t *testing.T) {
	m.sh(t, `s3 -u 'alice:<secret>' -X PUT -d text https://host1:9000/photos/draft >/dev/null
		s3 -u 'alice:<secret>' -X DELETE https://host1:9000/photos/draft >/dev/null
		until journalctl -o cat -u gostore-api | grep operation=DeleteObject >/dev/null; do sleep 0.1; done`)
	m.task(t, "Who deleted this?", 0)
}

// connectAWS defines the command aws, with the new account clerk. clients is the directory of the AWS CLI.
func (m *machine) connectAWS(t *testing.T, clients string) {
	m.sh(t, `echo secret-of-clerk | gostore-admin account set --secret-stdin clerk papers notes
		aws() {
			HOME=$PWD AWS_EC2_METADATA_DISABLED=true AWS_DEFAULT_REGION=us-east-1 \
			AWS_ENDPOINT_URL=https://host1:9000 AWS_CA_BUNDLE=/etc/gostore/ca.pem \
			AWS_ACCESS_KEY_ID=clerk AWS_SECRET_ACCESS_KEY=secret-of-clerk `+cluster.Quote(clients)+`/aws "$@"
		}
		until aws s3 ls >/dev/null 2>&1; do sleep 0.1; done`)
}

// undoDeletions deletes an object in a bucket with versioning, and one in a bucket without. It follows the manual to
// bring them back.
func (m *machine) undoDeletions(t *testing.T) {
	const heading = "Undo a deletion"

	m.sh(t, `aws s3 mb s3://papers >/dev/null
		aws s3api put-bucket-versioning --bucket papers --versioning-configuration Status=Enabled
		echo the report | aws s3 cp - s3://papers/report
		aws s3 rm s3://papers/report >/dev/null`)
	m.do(t, operating, heading, 0)

	// Pause first, so that no pass of the collector comes between the deletion and the manual's own pause.
	m.sh(t, `gostore-admin pause >/dev/null
		aws s3 mb s3://notes >/dev/null
		echo the draft | aws s3 cp - s3://notes/draft`)
	m.names["good time"] = time.Now().UTC().Format(time.RFC3339Nano)
	m.sh(t, "aws s3 rm s3://notes/draft >/dev/null")
	m.do(t, operating, heading, 1, 2)
}

func (m *machine) rotate(t *testing.T) {
	m.task(t, "Rotate a key", 0)
	m.do(t, operating, "Rotate a key", 1)
	m.sh(t, `until [ $(s3 --retry 0 -u 'alice:<secret>' -o got https://host1:9000/photos/1) = 403 ]
		do sleep 0.1; done`)
	m.do(t, operating, "Rotate a key", 2)
	m.names["secret"] = m.names["new secret"]
	m.requireObjects(t)
}

// damageQuotas writes a list of quotas that cannot be read, and follows the manual.
func (m *machine) damageQuotas(t *testing.T) {
	m.sh(t, `. /usr/share/gostore/curl.sh
		curl -fsS -o /dev/null -X PUT "$ES_SERVER/metadata/_doc/quotas?pipeline=_none" --json '{"limits":7}'
		until gostore-admin status | grep -q 'document "quotas" is damaged'; do sleep 0.5; done`)
	m.task(t, "A bucket reaches its quota", 0)
}

// recover waits for the journal, deletes all indices, and follows the manual.
func (m *machine) recover(t *testing.T) {
	m.sh(t, `now=$(date -u +%FT%T.%N)
		until [[ $(gostore-admin status --json | jq -r '.details.journal.complete // 0') > $now ]]
		do sleep 0.5; done
		. /usr/share/gostore/curl.sh
		curl -fsS -o /dev/null -X DELETE "$ES_SERVER/{metadata*,_index_template/metadata*}" >/dev/null
		until gostore-admin status | grep -q 'the metadata is missing'; do sleep 0.5; done`)
	m.task(t, "The metadata is lost", 0, 1)
}

// undelete deletes the document of an object, and follows the manual. It stops maintenance first, so
// that no checkpoint comes in between.
func (m *machine) undelete(t *testing.T) {
	const heading = "Documents were deleted by hand"

	m.sh(t, `now=$(date -u +%FT%T.%N)
		until [[ $(gostore-admin status --json | jq -r '.details.journal.complete // 0') > $now ]]
		do sleep 0.5; done`)
	m.do(t, operating, heading, 0)
	m.sh(t, `. /usr/share/gostore/curl.sh
		curl -fsS -o /dev/null "$ES_SERVER/metadata/_bulk" -H Content-Type:application/json \
		--data-binary $'{"delete":{"_id":"photos/1_1"}}\n'`)
	m.task(t, heading, 1, 2)
}

// rehearseAndMove rehearses a recovery in a second Elasticsearch, and moves the store to a third.
func (m *machine) rehearseAndMove(t *testing.T) {
	m.sh(t, "SPARE=$("+m.runServers(t)+"; echo $ES_SERVER)")
	m.task(t, "Rehearse a recovery", 0, 1)

	m.do(t, operating, "Move to another Elasticsearch", 0, 1, 2)
	m.sh(t, "echo "+cluster.Quote(m.runServers(t))+" | grep ES_SERVER >>/etc/gostore/store.env")
	m.task(t, "Move to another Elasticsearch", 3, 4)
}

// machine is the shell of root on host1, in a temporary directory.
type machine struct {
	dir      string
	pid      string // of its systemd
	terminal *console.Terminal
	names    console.Names
	typed    map[place]bool // the commands of the pages that have run
}

// place is a line of a page.
type place struct {
	file string
	line int
}

func boot(t *testing.T) *machine {
	for _, tool := range []string{"systemd-analyze", "dpkg", "nsenter", "ip", "jq", "curl", "openssl", "socat"} {
		if _, err := exec.LookPath(tool); err != nil || os.Geteuid() != 0 {
			ci.Missing(t, "it needs root and %s: apt-get install systemd iproute2 jq curl openssl socat", tool)
		}
	}
	m := &machine{dir: t.TempDir(), names: console.Names{}, typed: map[place]bool{}}
	m.pid = keepRunning(t, 1, "testdata/machine.sh", "host1")[0]

	var err error
	m.terminal, err = console.Open(m.dir, login(), "nsenter", "--all", "--wdns="+m.dir, "--target", m.pid)
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, m.terminal.Close()) })
	m.sh(t, "umask 022; until systemctl is-system-running >/dev/null 2>&1; do sleep 0.1; done")
	return m
}

// login returns the environment of root. A proxy or a PATH from the test's would change what the commands do.
func login() []string {
	return []string{"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "TZ=UTC"}
}

// runServers starts a pair of servers, and returns their settings. They share only the machine's network and name,
// because they need the repository and the go command, which the machine may hide.
func (m *machine) runServers(t *testing.T) string {
	exports := keepRunning(t, 2, "nsenter", "--net", "--uts", "--target", m.pid, "sh", "-c",
		`STACK=embedded "$0" -d "$1" & exec >&-; cat >/dev/null; kill $!; wait $!`,
		filepath.Join(m.dir, "servers"), t.TempDir())
	return strings.ReplaceAll(strings.Join(exports, "\n"), "export ", "")
}

// keepRunning starts a program, and returns the first n lines that it prints. The program must stop when its input
// ends. That happens at the end of the test, even if the test is killed.
func keepRunning(t *testing.T, n int, program string, args ...string) (lines []string) {
	cmd := exec.Command(program, args...)
	cmd.Env, cmd.Stderr, cmd.WaitDelay = ownEnvironment(os.Environ()), t.Output(), commandTimeout
	input, err := cmd.StdinPipe()
	require.NoError(t, err)
	output, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		defer time.AfterFunc(commandTimeout, func() { _ = cmd.Process.Kill() }).Stop()
		assert.NoError(t, errors.Join(input.Close(), cmd.Wait()), "%s", cmd)
	})
	defer time.AfterFunc(commandTimeout, func() { _ = output.Close() }).Stop()
	for scanner := bufio.NewScanner(output); len(lines) < n && scanner.Scan(); {
		lines = append(lines, scanner.Text())
	}
	require.Len(t, lines, n, "%s does not start", cmd)
	return lines
}

// explain returns what an operator would look at after a command has failed.
func (m *machine) explain() string {
	cmd := exec.Command("timeout", "30", "nsenter", "--all", "--target", m.pid, "sh", "-c",
		"gostore-admin status; journalctl -o short | grep -v -e msg=request -e kernel: | tail -n 40")
	cmd.Env = login()
	out, _ := cmd.CombinedOutput() // out has the error too
	return string(out)
}

// build puts gostore.deb of a source tree, and the embedded servers, into the machine's directory.
func (m *machine) build(t *testing.T, source string) {
	release := exec.CommandContext(t.Context(), filepath.Join(source, "deploy/package/release.sh"), m.dir)
	release.Env = append(os.Environ(), "TARGETS=linux/"+runtime.GOARCH)
	out, err := release.CombinedOutput()
	require.NoError(t, err, "%s", out)
	m.sh(t, "mv gostore_*.deb gostore.deb")

	require.Empty(t, shell(t, "go build -o "+cluster.Quote(m.dir)+" ./tools/servers", "", ""))
}

// task types some blocks of a section of docs/operations.md. No object may be lost.
func (m *machine) task(t *testing.T, heading string, blocks ...int) {
	t.Helper()
	m.do(t, operating, heading, blocks...)
	m.requireObjects(t)
}

func (m *machine) do(t *testing.T, file, heading string, blocks ...int) {
	t.Helper()
	t.Log(heading, blocks)
	for _, block := range blocks {
		for _, step := range sessionOf(t, file, heading)[block] {
			m.typed[place{file, step.Line}] = true
			m.run(t, step)
		}
	}
}

// sh runs commands that are not in the manual. They must print nothing.
func (m *machine) sh(t *testing.T, commands string) {
	t.Helper()
	m.run(t, console.Step{Command: commands})
}

func (m *machine) run(t *testing.T, step console.Step) {
	t.Helper()
	ctx, cancel := context.WithTimeoutCause(t.Context(), commandTimeout, errSlow)
	defer cancel()
	command, err := m.names.Fill(step.Command)
	require.NoError(t, err)
	// The page shows only a part of what these print.
	admin := strings.Replace(command, "gostore admin $DIR ", "gostore-admin ", 1)
	isCut := strings.HasPrefix(admin, "gostore-admin recover") || strings.HasPrefix(admin, "gostore-admin rewind") ||
		admin == "gostore-admin upgrade"
	isQuestion := admin == "gostore-admin status" || strings.HasPrefix(admin, "gostore-admin ok-to-stop ")
	if isQuestion || strings.HasPrefix(command, "journalctl -o cat -u gostore-server ") {
		// The answer is no while maintenance counts or journald reads, so ask again, as an operator would.
		command = fmt.Sprintf("until %s >answer 2>/dev/null; do sleep 0.5; done; cat answer", command)
		isCut = true
	}
	printed, err := m.terminal.Run(ctx, command, func(string) {})
	if err != nil || !m.names.Learn(step.Want, printed, isCut) {
		t.Fatalf("$ %s\nerror: %v\nthe page says: %s\nit prints: %s\n%s", command, err, step.Want, printed, m.explain())
	}
}
