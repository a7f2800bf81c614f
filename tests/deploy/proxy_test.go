package deploy

import (
	"context"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tools/certs"
	"gostore/tools/chapterdiff/step"
	"gostore/tools/ci"
	"gostore/tools/cluster"
	"gostore/tools/stack"
)

const (
	bucket = "photos"

	// mainFormat is nginx's main file. It takes more settings for the http block, and our file.
	mainFormat = `daemon off; master_process off; pid nginx.pid; error_log error.log warn; events {}
		http {
			access_log off; client_body_temp_path temp; proxy_temp_path temp;
			fastcgi_temp_path temp; uwsgi_temp_path temp; scgi_temp_path temp;
			%s
			%s
		}`
)

// backend is a store with TLS and one bucket, for which tests start proxies.
type backend struct {
	store   *cluster.Cluster
	files   certs.Files
	ports   *cluster.Ports
	program string // nginx
}

func newBackend(t *testing.T) *backend {
	program, err := exec.LookPath("nginx")
	if err != nil {
		ci.Missing(t, "needs nginx: %v", err)
	}

	ports, err := cluster.ReservePorts()
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, ports.Release()) })

	b := &backend{files: issueCertificate(t), ports: ports, program: program}
	b.startStore(t)
	return b
}

// issueCertificate returns a certificate from a new CA, with the name that docs/deploy.md adds.
func issueCertificate(t *testing.T) certs.Files {
	ca, err := certs.NewCA(t.TempDir(), "ca")
	require.NoError(t, err)

	files, err := ca.Issue("host", func(c *x509.Certificate) { c.DNSNames = append(c.DNSNames, "s3.example.com") })
	require.NoError(t, err)
	return files
}

func (b *backend) startStore(t *testing.T) {
	servers, err := stack.Acquire(t.Context(), stack.Request{Log: func(line string) { t.Log(line) }})
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, servers.Close(context.Background())) })

	name, err := step.Newest("../..")
	require.NoError(t, err)
	chapter, err := filepath.Abs("../../" + name)
	require.NoError(t, err)
	addresses, err := b.ports.Take(8)
	require.NoError(t, err)

	b.store, err = cluster.Start(t.Context(), cluster.Config{
		Chapter:      chapter,
		Dir:          t.TempDir(),
		DataServices: addresses[:6],
		APIServices:  addresses[6:7],
		S3:           addresses[7:],
		Servers:      servers,
		Env:          []string{"S3_BUCKETS=" + bucket},
		TLS:          &b.files,
	})
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, b.store.Stop()) })
}

// nginx is a running proxy, and its clients.
type nginx struct {
	dir       string
	transport *http.Transport
	s3        *minio.Client
}

// startNginx runs nginx until the end of the test. httpBlock has the settings around our file, and
// ca is the file of the CA that nginx trusts.
func (b *backend) startNginx(t *testing.T, httpBlock, ca string) *nginx {
	addresses, err := b.ports.Take(1)
	require.NoError(t, err)
	address := addresses[0]

	dir := t.TempDir()
	settings := fmt.Appendf(nil, mainFormat, httpBlock, b.ourFile(t, address, ca))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "nginx.conf"), settings, 0o600))

	group, err := cluster.NewGroup()
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, group.Stop()) })

	process := group.Add(cluster.Program{
		Name:    "nginx",
		Path:    b.program,
		Args:    []string{"-e", "stderr", "-p", dir, "-c", "nginx.conf"},
		LogFile: filepath.Join(dir, "stderr.log"),
	})
	require.NoError(t, process.Start())

	require.EventuallyWithT(t, func(c *assert.CollectT) {
		connection, err := net.Dial("tcp", address)
		require.NoError(c, err, process.LogTail())
		require.NoError(c, connection.Close())
	}, time.Minute, 10*time.Millisecond)
	return b.connect(t, address, dir)
}

// ourFile returns deploy/nginx.conf with the addresses and certificates of the test.
func (b *backend) ourFile(t *testing.T, address, ca string) string {
	text, err := os.ReadFile("../../deploy/nginx.conf")
	require.NoError(t, err)

	api := b.store.API[0].S3
	return strings.NewReplacer(
		"host1:9000", api,
		"host2:9000", api,
		"host3:9000", api,
		"listen 443", "listen "+address,
		"s3.pem", b.files.Cert,
		"s3.key", b.files.Key,
		"ca.pem", ca,
	).Replace(string(text))
}

func (b *backend) connect(t *testing.T, address, dir string) *nginx {
	config, err := b.files.Config()
	require.NoError(t, err)
	transport := &http.Transport{TLSClientConfig: config, DisableCompression: true}
	t.Cleanup(transport.CloseIdleConnections)

	root, err := b.store.Account()
	require.NoError(t, err)
	client, err := minio.New(address, &minio.Options{
		Creds:      credentials.NewStaticV4(root.Key, root.Secret, ""),
		Secure:     true,
		Transport:  transport,
		Region:     "us-east-1",
		MaxRetries: 1,
	})
	require.NoError(t, err)

	return &nginx{dir: dir, transport: transport, s3: client}
}

// log returns the warnings and errors of nginx.
func (n *nginx) log(t *testing.T) string {
	text, err := os.ReadFile(filepath.Join(n.dir, "error.log"))
	require.NoError(t, err)
	return string(text)
}
