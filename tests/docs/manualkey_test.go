package docs

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
	"gostore/tools/console"
)

const (
	changingKey  = "Change the store's key"
	replacingKey = "The store's key is lost or stolen"
)

// TestManualOfOldRelease installs the commit in UPGRADE_FROM by its own manual, and upgrades it by the changelog.
// It must keep its objects, the homes of its shards and its CA, and end up as closed as a new store.
func TestManualOfOldRelease(t *testing.T) {
	ci.Only(t)
	skipOnDocker(t)
	commit := os.Getenv("UPGRADE_FROM")
	if commit == "" {
		t.Skip("it needs the repository's history: .ci/full manual")
	}

	old := t.TempDir()
	extract := exec.Command("bash", "-o", "pipefail", "-c", `git -C "$0" archive "$1" | tar -xC "$2"`,
		repository, commit, old)
	out, err := extract.CombinedOutput()
	require.NoError(t, err, "%s", out)
	oldManual := filepath.Join(old, installing)

	m := boot(t)
	m.build(t, old)
	m.do(t, oldManual, "Install the package", 0)
	m.installServers(t)
	m.sh(t, "systemctl start rabbitmq-server elasticsearch")
	m.do(t, oldManual, "Settings", 0)
	m.do(t, oldManual, "Certificates", 0, 1)
	m.start(t, oldManual)
	m.storeObjects(t)
	m.sh(t, "curl -fsS http://host1:9200/metadata/_doc/map | jq -e ._source.changes >map.json")

	m.build(t, repository)
	m.do(t, operating, "Upgrade", 1)
	m.do(t, operating, "Upgrade", 2)
	m.do(t, "CHANGELOG.md", "Close the servers", 0, 1, 2)
	m.sh(t, "systemctl start gostore-data@{8,9}00{1,2,3}")
	m.task(t, "Upgrade", 3)

	m.sh(t, "cmp ca.pem /etc/gostore/ca.pem")
	m.sh(t, `. /usr/share/gostore/curl.sh
		curl -fsS $ES_SERVER/metadata/_doc/map | jq ._source.changes | diff map.json -`)
	m.requireClosed(t)

	m.task(t, "A CA of your own", 0, 1)
	m.task(t, changingKey, 0, 1, 2, 3)

	// Give up the CA.
	steps := sessionOf(t, operating, replacingKey)[0]
	m.run(t, steps[0])
	m.sh(t, "sed -i /^TLS_CA=/d /etc/gostore/store.env; rm /etc/{gostore,rabbitmq,elasticsearch}/*.pem")
	m.finishReplacingKey(t)
	m.task(t, replacingKey, 2)
}

// installServers installs units that stand for both servers, and enters them in store.env.
func (m *machine) installServers(t *testing.T) {
	m.installUnits(t, m.runServers(t))
}

// installUnits is like installServers, for the running servers that some settings name.
func (m *machine) installUnits(t *testing.T, settings string) {
	m.copyScript(t, "servers.sh")
	m.sh(t, "("+settings+`; bash servers.sh "$RABBITMQ_SERVER" "$ES_SERVER")`)
}

// requireClosed tries what a stranger without a key could do, as a local user. The same commands must work for root.
func (m *machine) requireClosed(t *testing.T) {
	m.sh(t, `stranger() { setpriv --reuid 4711 --regid 4711 --clear-groups "$@"; }
		. /usr/share/gostore/curl.sh
		for target in host1:9200/metadata/_doc/accounts host1:12360/report host1:7001/maintenance/; do
			curl -fsS -o /dev/null https://$target || echo root cannot read $target
			for url in {http,https}://{$target,${target/host1/localhost}}; do
				! stranger curl -fsk -o /dev/null $url || echo a stranger can read $url
			done
		done`)

	m.sh(t, `amqp() { printf 'AMQP\0\0\11\1' | "$@" 2>/dev/null | grep -ac PLAIN; }
		ssl=OPENSSL:host1:5671,verify=0,shut-none
		[ $(amqp socat -t 2 - $ssl,cert=/etc/gostore/cert.pem,key=/etc/gostore/key.pem) = 1 ] || echo root cannot log in
		for address in $ssl TCP:localhost:5672,shut-none; do
			[ $(amqp stranger socat -t 2 - $address) = 0 ] || echo a stranger can log in at $address
		done`)

	m.sh(t, `for path in /srv/gostore/7001/store{,/objects} /var/lib/gostore-spool; do
			ls $path >/dev/null; ! stranger ls $path >/dev/null 2>&1 || echo a stranger can list $path
		done
		for path in /etc/gostore/store.env /etc/{gostore,rabbitmq,elasticsearch}/key.pem; do
			test -s $path || echo $path is missing; ! stranger test -r $path || echo a stranger can read $path
		done`)

	m.sh(t, `stranger env LISTEN_ADDRESS=:8888 RABBITMQ_SERVER=amqps://host1/ ES_SERVER=https://host1:9200 \
		timeout 30 gostore-apiservice 2>&1 | grep -q 'set ACCOUNTS_KEY' || echo an API service needs no key`)

	m.sh(t, `api=$(systemctl show --value -p MainPID gostore-api)
		(ulimit -n 4096; for i in {1..2000}; do exec {fd}<>/dev/tcp/localhost/9000; printf '\26\3\1' >&$fd; done
		s3 --retry 0 -u 'alice:<secret>' -o got https://host1:9000/photos/1 >/dev/null || echo the flood keeps clients out)
		[ $api = $(systemctl show --value -p MainPID gostore-api) ] || echo the API service has ended`)
	m.requireObjects(t)
}

// saveKey keeps the current key as <old key>, and its certificate in the directory old.
func (m *machine) saveKey(t *testing.T) {
	m.names["old key"] = m.currentKey(t)
	m.sh(t, "rm -rf old; cp -r /etc/gostore old")
	delete(m.names, "new key")
}

func (m *machine) currentKey(t *testing.T) string {
	delete(m.names, "key")
	m.run(t, console.Step{Command: "sed -n s/^ACCOUNTS_KEY=//p /etc/gostore/store.env", Want: []string{"<key>"}})
	return m.names["key"]
}

// requireOldKeyRefused requires that the certificate of saveKey opens no port.
func (m *machine) requireOldKeyRefused(t *testing.T) {
	m.sh(t, `for target in host1:9200 host1:12360/report host1:7001/healthz; do
		! command curl -fsk -o /dev/null --cert old/cert.pem --key old/key.pem https://$target || echo it opens $target
		done`)
}

// changeKey follows the manual. Then it puts back accounts that the old key has sealed, as a snapshot would.
func (m *machine) changeKey(t *testing.T) {
	m.saveKey(t)
	m.sh(t, `. /usr/share/gostore/curl.sh; curl -fsS $ES_SERVER/metadata/_doc/accounts | jq ._source >accounts.json`)

	m.task(t, changingKey, 0, 1)
	m.sh(t, "command curl -fsS -o /dev/null --cacert old/ca.pem https://host1:9000/_health")
	m.task(t, changingKey, 2, 3)
	m.requireOldKeyRefused(t)

	m.sh(t, `curl -fsS -o /dev/null -X PUT "$ES_SERVER/metadata/_doc/accounts?pipeline=_none" --json @accounts.json
		gostore-admin account 2>&1 | grep -q 'reseal --old-key-stdin' || echo the accounts need no old key`)
	m.task(t, changingKey, 4)
	m.requireOldKeyRefused(t)
}

// replaceKey stops the store, and starts it with a new key.
func (m *machine) replaceKey(t *testing.T) {
	m.saveKey(t)
	m.do(t, operating, changingKey, 0)
	for _, step := range sessionOf(t, operating, replacingKey)[0][:2] {
		m.run(t, step)
	}
	m.finishReplacingKey(t)
}

// finishReplacingKey writes the certificates, and starts all but the API service.
func (m *machine) finishReplacingKey(t *testing.T) {
	m.sh(t, "systemctl start gostore-data@{8,9}00{1,2,3}")
	for _, step := range sessionOf(t, operating, replacingKey)[0][2:] {
		m.run(t, step)
	}
}

func (m *machine) replaceStolenKey(t *testing.T) {
	m.replaceKey(t)
	m.do(t, operating, changingKey, 4)
	m.task(t, replacingKey, 2)
	m.requireOldKeyRefused(t)
}

// loseKey follows the manual. Then the key turns up, and an account from before the reset must be back.
func (m *machine) loseKey(t *testing.T) {
	m.sh(t, "gostore-admin account set carol photos >/dev/null")
	m.replaceKey(t)
	m.task(t, replacingKey, 1, 2)
	m.sh(t, "! gostore-admin account | grep carol")

	m.do(t, operating, replacingKey, 3)
	m.task(t, changingKey, 4)
	m.sh(t, "gostore-admin account remove carol")
}
