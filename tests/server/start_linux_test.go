package server

import (
	"crypto/x509"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tools/certs"
)

const (
	rootKey    = "root"
	rootSecret = "only-for-tests"
	otherKey   = "7e577e577e577e577e577e577e577e577e577e577e577e577e577e577e577e57"
)

func rootAccount() []string {
	return []string{"S3_ROOT_KEY=" + rootKey, "S3_ROOT_SECRET=" + rootSecret}
}

// TestFirstStartAndSecond follows a new user. His path has 200 bytes, twice as many as that of a socket may.
func TestFirstStartAndSecond(t *testing.T) {
	t.Parallel()
	s := newStore(t)
	s.dir += strings.Repeat(" it's long", 20)[:max(20, 200-len(s.dir))]

	c := s.startFilled()
	s.awaitLog("\n. '") // the line for a shell
	require.Contains(t, s.log(), "survives crashes, damaged files and a lost index, but not the loss of its disk")
	require.Equal(t, "http://"+s.address, s.credential("AWS_ENDPOINT_URL"))
	require.Equal(t, []string{portOf(s.address)}, s.tcpPorts())
	require.Contains(t, s.admin("account"), "admin")

	key := readFile(t, s.path("key"))
	s.stop()
	s.requireNoSecretIn(s.log())
	requireMode(t, s.dir, 0o700)
	requireMode(t, s.path("key"), 0o600)
	requireMode(t, s.path("credentials"), 0o600)

	s.start()
	c.requireFilled()
	require.Equal(t, key, readFile(t, s.path("key")))
	require.NotContains(t, s.log(), "first account")
	s.requireNoSecretIn(s.log())
}

// TestWrongDirectory fails if the server changes a directory that is not for it.
func TestWrongDirectory(t *testing.T) {
	t.Parallel()
	for _, names := range [][]string{{"letter.txt"}, {".hidden"}, {"key"}, {"unfinished", "letter.txt"}} {
		s := newStore(t)
		require.NoError(t, os.Mkdir(s.dir, 0o755))
		require.NoError(t, os.Chmod(s.dir, 0o755))
		for _, name := range names {
			writeFile(t, s.path(name), "")
		}

		require.Contains(t, s.refusal(), "has no store, but other files")
		output, code := s.tryAdmin("recover")
		require.Equal(t, 1, code)
		require.Contains(t, output, "there is no store in")

		entries, err := os.ReadDir(s.dir)
		require.NoError(t, err)
		require.Len(t, entries, len(names))
		requireMode(t, s.dir, 0o755)
	}

	s := newStore(t)
	parent := s.dir
	s.dir = filepath.Join(parent, "below")
	require.Contains(t, s.refusal(), parent+" does not exist")
	require.NoDirExists(t, parent)
}

// TestSecondProcess also requires that the first keeps its sockets.
func TestSecondProcess(t *testing.T) {
	slow(t)
	s := newStore(t)
	c := s.startFilled()

	require.Contains(t, s.refusal("S3_ADDRESS="+s.freeAddress()), "another process is using this store")
	c.requireFilled()
	s.awaitHealthy()
}

// TestKeysFromSettings fails if the store makes up a secret although the user has given his own.
func TestKeysFromSettings(t *testing.T) {
	slow(t)
	s := newStore(t, rootAccount()...)
	s.start("ACCOUNTS_KEY="+otherKey, "S3_BUCKETS=made-at-start")

	c := s.clientOf(rootKey, rootSecret, nil)
	c.fill()
	isMade, err := c.BucketExists(t.Context(), "made-at-start")
	require.NoError(t, err)
	require.True(t, isMade)

	output, code := s.run("secret-of-alice", []string{"ACCOUNTS_KEY=" + otherKey},
		"admin", s.dir, "account", "set", "--secret-stdin", "alice", bucket+":read")
	require.Zero(t, code, output)
	s.stop()
	require.NotContains(t, s.log(), rootSecret)
	require.NotContains(t, s.log(), otherKey)

	require.Contains(t, s.refusal(), "set ACCOUNTS_KEY")
	require.Contains(t, s.refusal("ACCOUNTS_KEY="+strings.Repeat("1", 64)), "key is wrong")
	require.NoFileExists(t, s.path("key"))
	require.NoFileExists(t, s.path("credentials"))

	s.start("ACCOUNTS_KEY=" + otherKey)
	s.clientOf("alice", "secret-of-alice", nil).requireFilled()
}

// TestPortsFromSettings asks for TLS, the native API and metrics.
func TestPortsFromSettings(t *testing.T) {
	slow(t)
	ca, err := certs.NewCA(t.TempDir(), "ca")
	require.NoError(t, err)
	files, err := ca.Issue("server", func(*x509.Certificate) {})
	require.NoError(t, err)
	secure, err := files.Config()
	require.NoError(t, err)

	s := newStore(t)
	native, debug := s.freeAddress(), s.freeAddress()
	s.start("TLS_CERT="+files.Cert, "TLS_KEY="+files.Key, "LISTEN_ADDRESS="+native, "DEBUG_ADDRESS="+debug)
	require.ElementsMatch(t, []string{portOf(s.address), portOf(native), portOf(debug)}, s.tcpPorts())
	require.Equal(t, "https://"+s.address, s.credential("AWS_ENDPOINT_URL"))

	c := s.clientOf("admin", s.secret(), secure)
	c.fill()
	c.requireFilled()
	require.Error(t, s.client().put("plain", nil))

	web := &http.Client{Transport: &http.Transport{TLSClientConfig: secure, DisableKeepAlives: true}}
	requireStatus(t, web, "https://"+native+"/healthz", http.StatusOK)
	requireStatus(t, web, "https://"+native+"/objects/"+bucket+"%2Fsize-100", http.StatusForbidden)
	for _, path := range []string{"/metrics", "/api/metrics", "/maintenance/metrics", "/disk6/metrics", "/debug/pprof/heap"} {
		requireStatus(t, web, "http://"+debug+path, http.StatusOK)
	}
	s.awaitHealthy()
}

// TestBadSettings requires an error that names the setting, whichever part reads it. A corrected start
// then creates the store.
func TestBadSettings(t *testing.T) {
	slow(t)
	s := newStore(t)
	taken, err := net.Listen("tcp", s.freeAddress())
	require.NoError(t, err)
	defer taken.Close() // no client has connected

	for _, setting := range []string{
		"S3_ADDRESS=" + taken.Addr().String(), "LISTEN_ADDRESS=" + taken.Addr().String(), "DEBUG_ADDRESS=" + taken.Addr().String(),
		"S3_ADDRESS=nowhere", "LISTEN_ADDRESS=127.0.0.1:0", "S3_ADDRESS=127.0.0.1:9", "DEBUG_ADDRESS=:6060",
		"S3_ROOT_KEY=alone", "ACCOUNTS_KEY=short", "TLS_CERT=/missing", "GOMEMLIMIT=100MiB",
		"DISK_RESERVE=much", "KEEP_VERSIONS=few", "RABBITMQ_PREFIX=other",
	} {
		name, _, _ := strings.Cut(setting, "=")
		require.Contains(t, s.refusal(setting), name)
	}

	s.startFilled().requireFilled()
}

// TestMemoryLimit sends several times the limit at once. Each part alone would take it all for itself.
func TestMemoryLimit(t *testing.T) {
	slow(t)
	const limit = 128 << 20
	s := newStore(t, fmt.Sprint("GOMEMLIMIT=", limit))
	c := s.startFilled()

	var clients sync.WaitGroup
	data := content("large", 8<<20)
	for i := range 64 {
		clients.Go(func() {
			key := fmt.Sprint("large-", i)
			err := c.put(key, data[i:])
			if err == nil {
				_, err = c.get(key)
			}
			if statusOf(err) != http.StatusServiceUnavailable { // SlowDown, on a busy machine
				assert.NoError(t, err)
			}
		})
	}
	clients.Wait()

	// The peak includes the mapped files: the program itself, and the index.
	peak := s.memory("VmHWM") - s.memory("RssFile") - s.memory("RssShmem")
	t.Logf("at most %d MiB", peak>>20)
	require.Less(t, peak, limit*9/8) // the garbage collector's limit is soft
}

// memory returns a number of bytes from the status of the process.
func (p *server) memory(name string) int {
	status := readFile(p.t, fmt.Sprintf("/proc/%d/status", p.cmd.Process.Pid))
	kib, err := strconv.Atoi(regexp.MustCompile(name + `:\s*(\d+) kB`).FindStringSubmatch(status)[1])
	require.NoError(p.t, err)
	return kib << 10
}

// tcpPorts returns the ports on which the process listens.
func (p *server) tcpPorts() (ports []string) {
	const listening = "0A"
	proc := fmt.Sprint("/proc/", p.cmd.Process.Pid)

	descriptors, err := filepath.Glob(proc + "/fd/*")
	require.NoError(p.t, err)
	var opened []string
	for _, path := range descriptors {
		target, _ := os.Readlink(path) // it may be closed by now
		opened = append(opened, target)
	}

	ipv6, _ := os.ReadFile(proc + "/net/tcp6") // a kernel may lack it
	for line := range strings.Lines(readFile(p.t, proc+"/net/tcp") + string(ipv6)) {
		fields := strings.Fields(line)
		local, state, inode := fields[1], fields[3], fields[9]
		if state != listening || !slices.Contains(opened, "socket:["+inode+"]") {
			continue
		}

		port, err := strconv.ParseUint(portOf(local), 16, 16)
		require.NoError(p.t, err)
		ports = append(ports, fmt.Sprint(port))
	}
	return ports
}

func portOf(address string) string { return address[strings.LastIndex(address, ":")+1:] }

func requireStatus(t *testing.T, web *http.Client, url string, want int) {
	t.Helper()
	response, err := web.Get(url)
	require.NoError(t, err)
	body, err := readAndClose(response.Body)
	require.NoError(t, err)
	require.Equal(t, want, response.StatusCode, "%s: %s", url, body)
}

func requireMode(t *testing.T, path string, want fs.FileMode) {
	t.Helper()
	info, err := os.Stat(path)
	require.NoError(t, err)
	require.Equal(t, want, info.Mode().Perm(), path)
}
