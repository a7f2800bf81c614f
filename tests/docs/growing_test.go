package docs

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
	"gostore/tools/console"
)

// The page, and the sections that need more than one step of the test.
const (
	growing = "docs/growing.md"

	preparing  = "Prepare the machines"
	recovering = "Recover the index"
	returning  = "Go back"
)

// TestManualOfGrowing follows docs/growing.md twice, and goes back in between. If it fails, a reader who moves
// from "gostore server" to three machines loses something, or is left with two stores.
//
// One machine plays all four: the disks 8001 to 8003 stand for those of host2, and 9001 to 9003 for those of
// host3. For the real servers, name two releases as for .ci/servers.sh:
//
//	BROKER=rabbitmq-4.2.5 SEARCH_SERVER=elasticsearch-7.17.28 go test ./tests/docs -run TestManualOfGrowing
func TestManualOfGrowing(t *testing.T) {
	ci.Only(t)
	skipOnDocker(t)
	watch(t, "deploy", "v12", "common")
	if _, err := exec.LookPath("rsync"); err != nil {
		ci.Missing(t, "rsync is missing: on Debian, apt-get install rsync")
	}

	m := boot(t)
	m.build(t, repository)
	m.startOldServer(t)
	m.prepareHosts(t)

	t.Log("the first attempt, and the way back")
	m.move(t)
	m.onEachHost(t, growing, returning, 0)
	m.do(t, growing, returning, 1)
	m.onEachHost(t, growing, returning, 2)
	m.do(t, growing, returning, 3)
	m.awaitServer(t)
	m.sh(t, "AWS_ENDPOINT_URL=https://s3.example.com:9000")
	m.requireSample(t)

	t.Log("the second attempt, with a newer version")
	m.sh(t, "put vault/twice third; describe >before")
	m.move(t)
	m.requireRulesEnforced(t)
	m.sh(t, "until gostore-admin status | grep -qE '^scan +ok .* ended'; do sleep 0.5; done")

	t.Log("the loss of host3")
	m.sh(t, "systemctl stop gostore-data@{9001,9002,9003}")
	m.requireSample(t)
	m.sh(t, "finish_upload")
	m.requireTyped(t, growing)
}

// startOldServer follows docs/server.md, and fills that store. It also has a root key.
func (m *machine) startOldServer(t *testing.T) {
	m.do(t, oneProcess, "Install", 1)
	m.do(t, oneProcess, "Run it under systemd", 0)
	m.sh(t, `echo 127.0.0.1 s3.example.com >>/etc/hosts
		printf '%s\n' S3_ROOT_KEY=root S3_ROOT_SECRET=secret-of-root >>/etc/gostore/server.env`)
	m.do(t, oneProcess, "Clients on other machines", 0)
	m.awaitServer(t)

	// The client keeps this CA.
	m.sh(t, `cp $DIR/tls/ca.pem old-ca.pem
		export AWS_ENDPOINT_URL=https://s3.example.com:9000 AWS_CA_BUNDLE=old-ca.pem`)
	m.fillServer(t)
}

// prepareHosts follows docs/deploy.md as far as the page says. Its ssh runs a command on this machine, with the
// disks of the host.
func (m *machine) prepareHosts(t *testing.T) {
	m.sh(t, `cat >/usr/local/bin/ssh <<-'END'
		#!/bin/bash
		disks=/srv/gostore/$((${1#host} + 6))
		shift
		command=$*
		exec sh -c "${command//\/srv\/gostore\/7/$disks}"
		END
		chmod +x /usr/local/bin/ssh`)
	m.sh(t, `for port in {7,8,9}00{1,2,3}; do
			echo FAILURE_DOMAIN=host$((port / 1000 - 6)) >/etc/gostore/$port.env
			mount --mkdir -t tmpfs -o mode=755 none /srv/gostore/$port
		done`)

	if broker := os.Getenv("BROKER"); broker != "" {
		m.installUnits(t, m.runRealServers(t, broker, os.Getenv("SEARCH_SERVER")))
	} else {
		m.installServers(t)
	}
	m.sh(t, `cp /usr/share/gostore/rabbitmq* /etc/rabbitmq
		cat /usr/share/gostore/elasticsearch.yml >>/etc/elasticsearch/elasticsearch.yml`)

	m.do(t, growing, preparing, 0)
	m.sh(t, "grep ^S3_ROOT /etc/gostore/server.env >>/etc/gostore/store.env")
	m.do(t, installing, "Certificates", 0)
}

// runRealServers is like runServers, but with two releases of the real ones.
func (m *machine) runRealServers(t *testing.T, broker, search string) string {
	script := filepath.Join(repository, ".ci/servers.sh")
	for server, port := range map[string]string{broker: "25000", search: "25010"} {
		out, err := exec.CommandContext(t.Context(), script, "install", server).CombinedOutput()
		require.NoError(t, err, "%s", out)

		keepRunning(t, 0, "nsenter", "--net", "--target", m.pid, "sh", "-c",
			`"$0" run "$1" "$2" >/dev/null & cat >/dev/null; kill $!; wait`, script, server, port)
	}

	m.sh(t, `until (: </dev/tcp/127.0.0.1/25000) 2>/dev/null; do sleep 0.5; done
		until curl -fs -o /dev/null 127.0.0.1:25010/_cluster/health; do sleep 0.5; done`)
	return "RABBITMQ_SERVER=amqp://guest:guest@127.0.0.1:25000/; ES_SERVER=http://127.0.0.1:25010"
}

// move follows the page until clients can switch, and compares the new store with the old one.
func (m *machine) move(t *testing.T) {
	m.onEachHost(t, growing, preparing, 1)
	m.sh(t, `lists() { "$@" account; "$@" quota; "$@" usage | grep -E '^(vault|site) '; }
		lists gostore admin $DIR >old-lists 2>/dev/null`)

	m.do(t, growing, "Stop the old server", 0, 1)
	m.requireRefusal(t, "has no store")
	m.sh(t, "systemctl stop gostore-server; systemctl reset-failed")

	m.do(t, growing, "Copy the disks", 0)
	m.onEachHost(t, growing, recovering, 0)
	delete(m.names, "id")
	m.do(t, growing, recovering, 1, 2)

	m.onEachHost(t, installing, "Start", 0)
	m.do(t, installing, "Start", 1)
	m.do(t, growing, "Start the store", 0)

	m.sh(t, `AWS_ENDPOINT_URL=https://host1:9000
		lists gostore-admin 2>/dev/null | diff -b old-lists -
		gostore-admin status | grep ^warning
		until [ $(gostore-admin status | grep -cE '^host[123] +host1:[0-9]+ +up') = 9 ]; do sleep 0.5; done
		request_as root:secret-of-root vault >/dev/null`)
	m.requireSample(t)
}

// onEachHost types a block three times, with the disks of each host.
func (m *machine) onEachHost(t *testing.T, file, heading string, block int) {
	t.Helper()
	for _, first := range []int{7, 8, 9} {
		own := strings.NewReplacer("700", fmt.Sprintf("%d00", first))

		for _, step := range sessionOf(t, file, heading)[block] {
			m.typed[place{file, step.Line}] = true
			want := slices.Clone(step.Want)
			for i := range want {
				want[i] = own.Replace(want[i])
			}
			m.run(t, console.Step{Command: own.Replace(step.Command), Want: want})
		}
	}
}

// requireRulesEnforced checks that the new store does not only list the lock and the quota.
func (m *machine) requireRulesEnforced(t *testing.T) {
	m.sh(t, `id=$(request 'vault?prefix=locked&versions=' | fields VersionId)
		request "vault/locked?versionId=$id" -X DELETE -H x-amz-bypass-governance-retention:true 2>&1 |
			grep -q AccessDenied || echo the locked version can be removed
		cat large large large >too-large
		put site/too-large @too-large 2>&1 | grep -q QuotaExceeded || echo the quota does not hold`)
}
