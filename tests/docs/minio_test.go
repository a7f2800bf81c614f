package docs

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tools/certs"
	"gostore/tools/ci"
	"gostore/tools/cluster"
	"gostore/tools/console"
	"gostore/tools/stack"
)

// The page, and its sections.
const (
	fromMinIO = "docs/minio.md"

	connectingStores = "Connect to both stores"
	copyingBuckets   = "Copy the buckets"
	copyingChanges   = "Copy the last changes"
	comparingStores  = "Compare"
	findingUnlisted  = "Objects that MinIO does not list"
	copyingSettings  = "Copy the settings"
	keepingKeys      = "Keep the access keys"
	switchingClients = "Switch the clients"
	comparingScript  = "The script"
)

// Packages of conda-forge. The page names this release of mc.
const (
	minioClient = "minio-client=2025.08.13.08.35.41"
	minioServer = "minio-server=2025.01.20.14.49.07"
)

// Every key that the test makes has this secret, which a shell must not interpret.
const movedSecret = `+fG/y$C9"5H'W\d=`

// TestComingFromMinIO types docs/minio.md, with the real MinIO and mc. If it fails, a reader who
// follows the page loses more than it says, publishes a private file, or is told that a damaged copy
// is equal. MINIO_PROGRAM may name another release of MinIO.
func TestComingFromMinIO(t *testing.T) {
	ci.Only(t)
	watch(t, "v12", "common")
	tools := installMinIO(t)

	t.Run("server", func(t *testing.T) {
		m := newMigration(t, tools, startOneProcess(t))
		m.copyAndCompare(t)
		m.requireDamageNoticed(t)
		m.finish(t)
	})
	t.Run("cluster", func(t *testing.T) {
		m := newMigration(t, tools, startWithTLS(t))
		m.copyAndCompare(t)
		m.finish(t)
	})
	t.Run("shortcut", func(t *testing.T) {
		m := newMigration(t, tools, startOneProcess(t))
		m.try(t, "mc mirror -a --skip-errors old new")
		assert.Equal(t, http.StatusOK, m.anonymousGet(t, "site/private"), "the page warns of a leak that is gone")
	})
}

// copyAndCompare follows the page until it says "equal".
func (m *migration) copyAndCompare(t *testing.T) {
	const ended = "the retention must end in the future"

	m.paste(t, copyingBuckets, 0)
	m.paste(t, copyingBuckets, 1, ended)
	m.keepWriting(t)
	m.paste(t, copyingChanges, 0, ended)

	script := strings.Join(m.block(t, comparingScript, 0).Lines, "\n")
	require.NoError(t, os.WriteFile(filepath.Join(m.home, "compare.py"), []byte(script), 0o600))
	m.requireNoticed(t, "other headers, tags or lock: photos/retagged", "missing: vault/ended")

	m.paste(t, copyingChanges, 1)
	m.copyByName(t, "photos/retagged")
	m.do(t, comparingStores, 0)
	m.requireCopied(t)
	m.requireLosses(t)
}

// finish follows the rest of the page.
func (m *migration) finish(t *testing.T) {
	m.do(t, findingUnlisted, 0)
	m.copyByName(t, unlistedPath)
	m.objects[unlistedPath] = []byte(unlistedPath)
	m.requireNoticed(t, "extra: "+unlistedPath)

	m.paste(t, copyingSettings, 0, "Unable to set-json anonymous", "the element Tag is not supported")
	m.requireSettings(t)

	m.do(t, keepingKeys, 0)
	m.do(t, switchingClients, 0)
	m.requireSwitched(t)
	m.requireCopied(t)

	blocks := page(t, fromMinIO).Blocks("shellsession", "sh", "python")
	assert.Len(t, m.typed, len(blocks), "a block of the page has not run")
}

// migration has both stores, and the shell of their operator.
type migration struct {
	store    newStore
	from, to *minio.Client     // with all rights
	objects  map[string][]byte // what the new store must get, by bucket/key

	home     string
	terminal *console.Terminal
	own      *strings.Replacer // puts this test's addresses and files into a command
	typed    map[int]bool      // the blocks of the page that have run, by their first line
}

// newMigration starts and fills MinIO, and connects mc to both stores.
func newMigration(t *testing.T, tools string, store newStore) *migration {
	program := cmp.Or(os.Getenv("MINIO_PROGRAM"), filepath.Join(tools, "minio"))
	drive := t.TempDir()
	oldURL := "http://" + startMinIO(t, program, drive)

	// mc may look for updates unless both switches are off.
	home := t.TempDir()
	env := []string{"HOME=" + home, "PATH=" + tools + ":" + os.Getenv("PATH"), "MC_UPDATE=off", "MINIO_UPDATE=off"}
	terminal, err := console.Open(home, append(env, store.env...))
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, terminal.Close()) })

	m := &migration{
		store:    store,
		from:     clientAt(t, oldURL, "minioadmin", nil),
		to:       clientAt(t, store.url, "checker", store.secure),
		objects:  map[string][]byte{},
		home:     home,
		terminal: terminal,
		typed:    map[int]bool{},
		own: strings.NewReplacer(
			"gostore admin $DIR", "gostore-admin",
			"http://localhost:9000", store.url,
			"http://minio:9000", oldURL,
			"/mnt/data", drive,
		),
	}

	m.sh(t, "gostore-admin() { "+store.admin+` "$@"; }`)
	m.sh(t, "gostore-admin account set --secret-stdin checker '*:admin' <<<"+cluster.Quote(movedSecret))
	m.do(t, connectingStores, 0)
	m.fill(t)
	return m
}

// installMinIO returns a directory with mc and minio. It stays in the user's cache.
func installMinIO(t *testing.T) string {
	for _, tool := range []string{"micromamba", "jq", "python3"} {
		if _, err := exec.LookPath(tool); err != nil {
			ci.Missing(t, "%s is missing", tool)
		}
	}

	cache, err := os.UserCacheDir()
	require.NoError(t, err)
	prefix := filepath.Join(cache, "gostore", strings.ReplaceAll(minioClient+"-"+minioServer, "=", "-"))
	tools := filepath.Join(prefix, "bin")

	_, noClient := exec.LookPath(filepath.Join(tools, "mc"))
	_, noServer := exec.LookPath(filepath.Join(tools, "minio"))
	if noClient != nil || noServer != nil {
		ci.Install(t, "micromamba", "create", "-q", "-y", "-p", prefix, "--override-channels", "-c", "conda-forge",
			minioClient, minioServer)
	}
	return tools
}

// startMinIO starts MinIO on one drive, and returns its address.
func startMinIO(t *testing.T, program, drive string) string {
	path, err := exec.LookPath(program)
	require.NoError(t, err)
	dir := t.TempDir()

	ports, err := cluster.ReservePorts()
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, ports.Release()) })
	addresses, err := ports.Take(1)
	require.NoError(t, err)

	group, err := cluster.NewGroup()
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, group.Stop()) })

	server := group.Add(cluster.Program{
		Name:    "minio",
		Address: addresses[0],
		Path:    path,
		Args:    []string{"server", "--address", addresses[0], drive},
		Env: []string{
			"HOME=" + dir,
			"MINIO_ROOT_USER=minioadmin", "MINIO_ROOT_PASSWORD=" + movedSecret,
			"MINIO_KMS_SECRET_KEY=test:" + base64.StdEncoding.EncodeToString(make([]byte, 32)),
			"MINIO_BROWSER=off", "MINIO_UPDATE=off",
		},
		Health:  "/minio/health/cluster",
		LogFile: filepath.Join(dir, "minio.log"),
	})
	require.NoError(t, server.Start())
	require.NoError(t, server.AwaitHealthy(t.Context()))
	return server.Address
}

// newStore is the go-store that gets the copy.
type newStore struct {
	url    string
	secure *tls.Config // nil for plain HTTP
	admin  string      // the operator's command
	env    []string    // what the page tells its operator to export
}

func startOneProcess(t *testing.T) newStore {
	ports, err := cluster.ReservePorts()
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, ports.Release()) })
	addresses, err := ports.Take(2)
	require.NoError(t, err)

	chapter, err := filepath.Abs(filepath.Join(repository, "v12"))
	require.NoError(t, err)
	c, err := cluster.Start(t.Context(), cluster.Config{
		Chapter:     chapter,
		Dir:         t.TempDir(),
		Server:      true,
		APIServices: addresses[:1],
		S3:          addresses[1:],
	})
	require.NoError(t, err)
	t.Cleanup(func() {
		assert.NoError(t, c.Stop())
		if t.Failed() {
			c.WriteLogs(t.Output())
		}
	})
	return newStore{url: "http://" + c.API[0].S3, admin: c.AdminCommand()}
}

// startWithTLS starts separate services, as on three machines.
func startWithTLS(t *testing.T) newStore {
	servers, err := stack.Acquire(t.Context(), stack.Request{Ways: stack.ForTests(), Log: func(l string) { t.Log(l) }})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, servers.Close(context.Background())) })

	etc := t.TempDir()
	ca, err := certs.NewCA(etc, "ca")
	require.NoError(t, err)
	files, err := ca.Issue("host1", func(*x509.Certificate) {})
	require.NoError(t, err)
	secure, err := files.Config()
	require.NoError(t, err)

	s := startStoreWith(t, "v12", servers, func(cfg *cluster.Config, ports *cluster.Ports) {
		addresses, err := ports.Take(len(cfg.APIServices))
		require.NoError(t, err)
		cfg.S3 = addresses
		cfg.TLS = &files

		// A short ORPHAN_AGE would fail PUTs on a busy machine.
		cfg.Env = append(cfg.Env, "ORPHAN_AGE=1h")
	})
	return newStore{
		url:    "https://" + s.Cluster.API[0].S3,
		secure: secure,
		admin:  s.Cluster.AdminCommand(),
		env:    []string{"SSL_CERT_FILE=" + filepath.Join(etc, "ca.pem")},
	}
}

// clientAt returns a client that signs with key and movedSecret.
func clientAt(t *testing.T, url, key string, secure *tls.Config) *minio.Client {
	// Otherwise net/http would decompress the gzipped objects.
	transport := &http.Transport{TLSClientConfig: secure, DisableCompression: true}
	t.Cleanup(transport.CloseIdleConnections)

	region := "us-east-1"
	if key == "app" {
		region = "eu-west-3" // the page says that clients may keep their region
	}

	_, address, _ := strings.Cut(url, "://")
	client, err := minio.New(address, &minio.Options{
		Creds:     credentials.NewStaticV4(key, movedSecret, ""),
		Region:    region,
		Secure:    secure != nil,
		Transport: transport,
	})
	require.NoError(t, err)
	return client
}

// block returns a block of a section, and notes that it has run.
func (m *migration) block(t *testing.T, heading string, n int) Block {
	t.Helper()
	for _, section := range page(t, fromMinIO).Sections {
		if section.Heading == heading && n < len(section.Blocks) {
			m.typed[section.Blocks[n].Line] = true
			return section.Blocks[n]
		}
	}
	require.FailNow(t, "a block is missing", "%s has no block %d under %q", fromMinIO, n, heading)
	return Block{}
}

// do types a session, pastes the secret at each prompt, and compares the output with the page.
func (m *migration) do(t *testing.T, heading string, n int) {
	t.Helper()
	b := m.block(t, heading, n)

	for _, step := range console.Steps("", b.Line, b.Lines) {
		if strings.HasPrefix(step.Command, "read ") || strings.HasPrefix(step.Command, "mc alias set old ") {
			step.Command += " <<<" + cluster.Quote(movedSecret)
		}

		printed := m.sh(t, step.Command)
		require.True(t, console.Names{}.Learn(step.Want, printed, false),
			"$ %s\nthe page says: %s\nit prints: %s", step.Command, step.Want, printed)
	}
}

// paste runs a block whose output the page does not show. The status of a loop says little, so it
// requires that the output has exactly one error with each of these texts, and no other.
func (m *migration) paste(t *testing.T, heading string, n int, wantErrors ...string) {
	t.Helper()
	printed := m.try(t, strings.Join(m.block(t, heading, n).Lines, "\n"))

	require.Equal(t, len(wantErrors), strings.Count(strings.ToLower(printed), "error"), "%s:\n%s", heading, printed)
	for _, want := range wantErrors {
		require.Contains(t, printed, want)
	}
}

// copyByName copies one object with the page's command.
func (m *migration) copyByName(t *testing.T, path string) {
	t.Helper()
	command := m.block(t, comparingStores, 1).Lines[0]
	m.sh(t, strings.ReplaceAll(command, "photos/KEY", cluster.Quote(path)))
}

// requireNoticed requires that the page's comparison fails, and prints exactly these lines.
func (m *migration) requireNoticed(t *testing.T, lines ...string) {
	t.Helper()
	printed := m.try(t, sessionOf(t, fromMinIO, comparingStores)[0][0].Command)

	require.ElementsMatch(t, lines, strings.Split(strings.TrimSpace(printed), "\n"), printed)
	require.False(t, m.terminal.Succeeded(), "the comparison exits with 0")
}

// sh runs a command, which must succeed, and returns its output.
func (m *migration) sh(t *testing.T, command string) string {
	t.Helper()
	printed := m.try(t, command)
	require.True(t, m.terminal.Succeeded(), "$ %s\n%s", command, printed)
	return printed
}

// try runs a command, and returns its output.
func (m *migration) try(t *testing.T, command string) string {
	t.Helper()
	ctx, cancel := context.WithTimeoutCause(t.Context(), commandTimeout, errSlow)
	defer cancel()

	printed, err := m.terminal.Run(ctx, m.own.Replace(command), func(string) {})
	require.NoError(t, err, "$ %s\n%s", command, printed)
	return printed
}
