package deploy

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/dns/dnsmessage"

	"gostore/tests/suite"
	"gostore/tools/ci"
	"gostore/tools/cluster"
	"gostore/tools/nameserver"
	"gostore/tools/stack/embedded"
)

// programsVariable has the directory of the programs, in a test that runs in namespaces of its own.
const programsVariable = "TEST_ISOLATED_PROGRAMS"

// TestSilentNameServer runs a store whose programs know each other and their servers only by name.
// When the first of two name servers goes silent, all must still start, join and serve.
func TestSilentNameServer(t *testing.T) {
	ci.Only(t)
	if os.Getenv(programsVariable) == "" {
		runIsolated(t)
		return
	}

	var isSilent atomic.Bool
	useNameServers(t, &isSilent)
	c := startWithNames(t)
	object := suite.ObjectURL(c.API[0].URL(), "a")

	isSilent.Store(true)
	for _, p := range c.All() {
		require.NoError(t, p.Stop()) // so that no connection is left
	}
	require.NoError(t, c.Resume(t.Context()))

	_, err := send(t, http.DefaultClient, http.MethodPut, object, []byte("content"))
	require.NoError(t, err)

	require.NoError(t, c.API[0].Stop()) // a GET has shorter deadlines, and must dial too
	require.NoError(t, c.Resume(t.Context()))
	got, err := send(t, http.DefaultClient, http.MethodGet, object, nil)
	require.NoError(t, err)
	require.Equal(t, "content", string(got))

	for _, p := range c.All() {
		out, err := p.Cmd(t.Context(), "-health").CombinedOutput()
		require.NoError(t, err, "%s: %s", p.Name, out)
	}
	suite.Eventually(t, timeout, func() error {
		if out, err := c.Admin(t.Context(), "status").CombinedOutput(); err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	})
}

// runIsolated builds the programs, and runs the test again with its own mounts and no network but
// loopback. So no query can reach a real name server.
func runIsolated(t *testing.T) {
	unshare := []string{"--map-root-user", "--net", "--mount"}
	if out, err := exec.Command("unshare", append(unshare, "ip", "link")...).CombinedOutput(); err != nil {
		ci.Missing(t, "it needs unshare and iproute2, and the right to create namespaces: %v: %s", err, out)
	}

	chapter, err := filepath.Abs("../../" + newest(t))
	require.NoError(t, err)
	programs := t.TempDir()
	require.NoError(t, cluster.Build(t.Context(), chapter, programs))

	test := exec.CommandContext(t.Context(), "unshare", append(unshare, os.Args[0], "-test.run=^"+t.Name()+"$")...)
	test.Env = append(os.Environ(), programsVariable+"="+programs)
	out, err := test.CombinedOutput()
	require.NoError(t, err, "%s", out)
}

// useNameServers makes two mocks the name servers of this namespace. Every name in store.test has
// two addresses, and nothing listens on the first.
func useNameServers(t *testing.T, firstIsSilent *atomic.Bool) {
	require.NoError(t, exec.Command("ip", "link", "set", "lo", "up").Run())

	lookUp := func(name string) nameserver.Reply {
		if !strings.HasSuffix(name, ".store.test.") {
			return nameserver.Reply{Code: dnsmessage.RCodeNameError}
		}
		return nameserver.Reply{Addresses: []string{"127.0.0.9", "127.0.0.1"}}
	}
	nameserver.Start(t, "127.0.0.2:53", func(name string) nameserver.Reply {
		reply := lookUp(name)
		reply.IsSilent = firstIsSilent.Load()
		return reply
	})
	nameserver.Start(t, "127.0.0.3:53", lookUp)

	mountFile(t, "/etc/hosts", "")
	mountFile(t, "/etc/nsswitch.conf", "hosts: files dns\n")
	mountFile(t, "/etc/resolv.conf", "search other.test store.test\nnameserver 127.0.0.2\nnameserver 127.0.0.3\n")
}

func mountFile(t *testing.T, path, content string) {
	file := filepath.Join(t.TempDir(), filepath.Base(path))
	require.NoError(t, os.WriteFile(file, []byte(content), 0o644))
	require.NoError(t, syscall.Mount(file, path, "", syscall.MS_BIND, ""))
}

// startWithNames starts a store whose programs dial localhost, because the embedded Elasticsearch
// accepts no other name. That needs a lookup too, since /etc/hosts is empty.
func startWithNames(t *testing.T) *cluster.Cluster {
	servers, err := embedded.Start(t.Context(), embedded.Options{Dir: t.TempDir()})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, servers.Close(context.Background())) })

	cfg := cluster.Config{
		Chapter:     "../../" + newest(t),
		Programs:    os.Getenv(programsVariable),
		Dir:         t.TempDir(),
		Servers:     servers,
		APIServices: []string{"127.0.0.1:12351"},
		Maintenance: "127.0.0.1:12360",
		Env: []string{
			"RABBITMQ_SERVER=" + strings.Replace(servers.URLs().RabbitMQ, "127.0.0.1", "localhost", 1),
			"ES_SERVER=" + strings.Replace(servers.URLs().Elasticsearch, "127.0.0.1", "localhost", 1),
		},
	}
	for n := 1; n <= 6; n++ {
		cfg.DataServices = append(cfg.DataServices, fmt.Sprintf("127.0.0.1:1234%d", n))
		cfg.Advertise = append(cfg.Advertise, fmt.Sprintf("localhost:1234%d", n))
	}

	c, err := cluster.Start(t.Context(), cfg)
	require.NoError(t, err)
	t.Cleanup(func() {
		if t.Failed() {
			c.WriteLogs(t.Output())
		}
		require.NoError(t, c.Stop())
	})
	return c
}
