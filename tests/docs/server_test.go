package docs

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
	"gostore/tools/cluster"
	"gostore/tools/console"
)

const oneProcess = "docs/server.md"

// TestManualOfServer types the commands of docs/server.md on a machine with systemd. If it fails, a reader
// cannot start the store, or does not get it back after a loss.
func TestManualOfServer(t *testing.T) {
	ci.Only(t)
	skipOnDocker(t)
	watch(t, "deploy", "v12", "common")
	clients := ci.AWS(t)

	m := boot(t)
	m.build(t, repository)
	m.sh(t, "PATH=$PATH:"+cluster.Quote(clients)+"; export HOME=$PWD AWS_EC2_METADATA_DISABLED=true")
	m.do(t, oneProcess, "Install", 1)
	m.serveByHand(t)

	m.do(t, oneProcess, "Run it under systemd", 0)
	m.sh(t, "echo 127.0.0.1 s3.example.com >>/etc/hosts")
	m.do(t, oneProcess, "Clients on other machines", 0)
	m.awaitServer(t)
	m.do(t, oneProcess, "Clients on other machines", 1)
	m.do(t, oneProcess, "Metrics", 0)
	m.sh(t, "for part in api maintenance disk{1..6}; do curl -fsS -o /dev/null localhost:6060/$part/metrics; done")

	m.awaitServer(t)
	m.do(t, oneProcess, "Operate it", 0)
	m.fillServer(t)

	m.restoreBackup(t)
	m.loseServerKey(t)
	m.loseServerIndex(t)
	m.requireTyped(t, oneProcess)
}

// serveByHand runs the server in a second terminal, stores an object, and stops it with Ctrl-C.
func (m *machine) serveByHand(t *testing.T) {
	const heading = "Store an object"

	ctx, cancel := context.WithTimeoutCause(t.Context(), commandTimeout, errSlow)
	defer cancel()

	terminal, err := console.Open(m.dir, login(), "nsenter", "--all", "--wdns="+m.dir, "--target", m.pid)
	require.NoError(t, err)
	defer func() { assert.NoError(t, terminal.Close()) }()

	start := sessionOf(t, oneProcess, heading)[0][0]
	m.typed[place{oneProcess, start.Line}] = true
	require.NoError(t, terminal.Begin(start.Command))
	err = terminal.Await(ctx, func(printed string) bool { return m.names.Learn(start.Want, printed, true) })
	require.NoError(t, err, "the page says: %s\nit prints: %s", start.Want, terminal.Output())

	m.do(t, oneProcess, heading, 1)
	require.NoError(t, terminal.Interrupt(ctx), "%s", terminal.Output())
}

// awaitServer waits until the unit serves a healthy store. It also lets systemd forget the earlier starts,
// because a test restarts the unit more often than a person would.
func (m *machine) awaitServer(t *testing.T) {
	t.Helper()
	m.sh(t, `run=$(systemctl show --value -p InvocationID gostore-server)
		until journalctl -o cat _SYSTEMD_INVOCATION_ID=$run | grep -q 'go-store is ready'; do sleep 0.2; done
		until gostore admin $DIR status >/dev/null 2>&1; do sleep 0.2; done
		systemctl reset-failed gostore-server`)
}

// fillServer stores one of everything, and writes its description to the file "before".
func (m *machine) fillServer(t *testing.T) {
	m.copyScript(t, "sample.sh")
	m.sh(t, `. ./sample.sh
		fill gostore admin $DIR
		until request_as bob:secret-of-bob site >/dev/null 2>&1; do sleep 0.2; done
		describe >before
		tail -n 4 before | xargs | grep -vx '200 403 200 403'
		grep -c '^x-amz-version-id' before | grep -vx 5
		grep -q 'lock-mode: compliance' before || echo there is no lock`)
}

func (m *machine) requireSample(t *testing.T) {
	t.Helper()
	m.sh(t, "describe | diff before -")
}

// requireRefusal starts the unit, and requires that the server exits with a message.
func (m *machine) requireRefusal(t *testing.T, message string) {
	t.Helper()
	m.sh(t, `journalctl --sync; journalctl -q -n 1 --cursor-file cursor >/dev/null; cursor=$(cat cursor); rm cursor
		systemctl start gostore-server 2>/dev/null
		until journalctl -o cat -u gostore-server --after-cursor "$cursor" | grep ^error: >refusal; do sleep 0.2; done
		grep -qF `+cluster.Quote(message)+` refusal || cat refusal`)
}

// restoreBackup follows the page, and loses the whole directory between the backup and the restore.
func (m *machine) restoreBackup(t *testing.T) {
	const heading = "Back it up"

	m.sh(t, "mount -t tmpfs none /mnt && mkdir /mnt/backup")
	m.do(t, oneProcess, heading, 0)
	m.awaitServer(t)
	m.sh(t, "put site/later text; systemctl stop gostore-server; find $DIR -mindepth 1 -delete")

	m.do(t, oneProcess, heading, 1)
	m.awaitServer(t)
	m.requireSample(t)
}

// loseServerKey follows the page. The account of the sample is not on it.
func (m *machine) loseServerKey(t *testing.T) {
	const heading = "The key is lost"

	m.sh(t, "systemctl stop gostore-server; rm $DIR/key")
	m.requireRefusal(t, `see "`+heading+`" in `)

	m.do(t, oneProcess, heading, 0)
	m.sh(t, "echo secret-of-bob | gostore admin $DIR account set --secret-stdin bob vault:read site")
	m.do(t, oneProcess, heading, 1)
	m.awaitServer(t)

	m.requireSample(t)
	m.sh(t, "request_as 'alice:<secret>' photos >/dev/null")
}

// loseServerIndex follows the page. Only the policy must be missing afterwards, as it says.
func (m *machine) loseServerIndex(t *testing.T) {
	m.sh(t, "request 'site?policy=' >policy; systemctl stop gostore-server; truncate -s 10000 $DIR/index/index.db")
	m.requireRefusal(t, "is damaged")

	m.do(t, oneProcess, "The index is lost", 0)
	m.awaitServer(t)
	m.sh(t, `ls -d $DIR/index.damaged-* >/dev/null
		! request 'site?policy=' >/dev/null 2>&1 || echo the bucket is public
		put 'site?policy=' @policy`)
	m.requireSample(t)
}

// copyScript copies a file of testdata into the machine's directory.
func (m *machine) copyScript(t *testing.T, name string) {
	script, err := os.ReadFile(filepath.Join("testdata", name))
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(m.dir, name), script, 0o644))
}

// requireTyped requires that every block of a page has run.
func (m *machine) requireTyped(t *testing.T, file string) {
	for _, block := range page(t, file).Blocks("shellsession") {
		assert.True(t, m.typed[place{file, block.Line}], "%s:%d has not run: %s",
			file, block.Line, strings.Join(block.Lines, "\n"))
	}
}
