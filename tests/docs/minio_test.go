package docs

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/certs"
	"gostore/tools/ci"
	"gostore/tools/cluster"
	"gostore/tools/console"
	"gostore/tools/stack"
)

// The page, and its sections.
const (
	fromMinIO = "docs/minio.md"

	keepingKeys   = "Keep the access keys"
	copyingBucket = "Copy a bucket"
	switchingOver = "Verify and switch"
)

// The bucket on the page, and the key of its application. That is also the root key of the old
// store, because only MinIO's own client can add users.
const (
	movedBucket = "photos"
	movedKey    = "app"
	movedSecret = `+fG/y$C9"5H'W\d=`
)

// TestComingFromMinIO runs the commands of docs/minio.md. If it fails, a reader who follows the
// page loses a key, bytes or headers, or is told that a damaged copy is equal. A second go-store
// plays MinIO, unless MINIO_PROGRAM names the real one.
func TestComingFromMinIO(t *testing.T) {
	ci.Only(t)
	m := newMigration(t)
	m.fill(t)

	t.Log("the key, and the first copy")
	m.do(t, keepingKeys, 0)
	m.do(t, copyingBucket, 0)
	m.awaitMover(t, true)
	m.do(t, copyingBucket, 1)
	m.requireCopied(t)
	m.requireLosses(t)

	t.Log("the clients go on writing, until the last copy")
	m.put(t, "late", []byte("new"), minio.PutObjectOptions{})
	m.put(t, "versions", []byte("third"), minio.PutObjectOptions{})
	require.NoError(t, m.from.RemoveObject(t.Context(), movedBucket, "empty", minio.RemoveObjectOptions{}))
	delete(m.objects, "empty")

	m.do(t, switchingOver, 0)
	m.do(t, switchingOver, 1)
	m.requireCopied(t)

	t.Log("damaged copies")
	m.requireDamageNoticed(t)

	t.Log("the switch")
	m.do(t, switchingOver, 2)
	m.awaitMover(t, false)
	m.requireCopied(t)

	assert.Len(t, m.typed, len(page(t, fromMinIO).Blocks("shellsession")), "a block of the page has not run")
}

// migration has both stores, and the shell of their operator.
type migration struct {
	from, to *minio.Client // both with the application's key
	objects  map[string][]byte

	terminal *console.Terminal
	own      *strings.Replacer // puts this test's addresses and files into a command
	typed    map[int]bool      // the blocks of the page that have run, by their first line
}

func newMigration(t *testing.T) *migration {
	watch(t, "v12", "common")
	rclone := ci.Rclone(t)
	if _, err := exec.LookPath("jq"); err != nil {
		ci.Missing(t, "jq is missing: on Debian, apt-get install jq")
	}

	servers, err := stack.Acquire(t.Context(), stack.Request{Ways: stack.ForTests(), Log: func(l string) { t.Log(l) }})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, servers.Close(context.Background())) })

	etc := t.TempDir()
	newStore, secure := startNewStore(t, servers, etc)
	newAddress := newStore.API[0].S3
	oldAddress := startOldStore(t, servers)

	home := t.TempDir()
	path := filepath.Dir(rclone) + ":" + os.Getenv("PATH")
	terminal, err := console.Open(home, []string{"HOME=" + home, "PATH=" + path})
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, terminal.Close()) })

	m := &migration{
		from:     applicationAt(t, oldAddress, nil),
		to:       applicationAt(t, newAddress, secure),
		objects:  map[string][]byte{},
		terminal: terminal,
		typed:    map[int]bool{},
		own: strings.NewReplacer(
			"host1:9000", newAddress,
			"minio:9000", oldAddress,
			"minioadmin", movedKey,
			"/etc/gostore", etc,
			// Otherwise the new bucket could not have locks and old versions anyway.
			"rclone mkdir", "rclone mkdir --s3-bucket-object-lock-enabled",
		),
	}
	m.enter(t, console.Step{Command: "gostore-admin() { " + newStore.AdminCommand() + ` "$@"; }`})
	return m
}

// startNewStore starts a store with TLS, and writes the certificate of its CA into etc.
func startNewStore(t *testing.T, servers stack.Servers, etc string) (*cluster.Cluster, *tls.Config) {
	ca, err := certs.NewCA(etc, "ca")
	require.NoError(t, err)
	files, err := ca.Issue("host1", func(*x509.Certificate) {})
	require.NoError(t, err)
	secure, err := files.Config()
	require.NoError(t, err)

	s := startStoreWith(t, "v12", servers, func(cfg *cluster.Config, ports *cluster.Ports) {
		serveS3(t, cfg, ports)
		cfg.TLS = &files
	})
	return s.Cluster, secure
}

// startOldStore starts MinIO or the store that plays it, and returns its address.
func startOldStore(t *testing.T, servers stack.Servers) string {
	if program := os.Getenv("MINIO_PROGRAM"); program != "" {
		return startMinIO(t, program)
	}

	s := startStoreWith(t, "v12", servers, func(cfg *cluster.Config, ports *cluster.Ports) {
		serveS3(t, cfg, ports)
		cfg.RootKey = movedKey
		cfg.RootSecret = movedSecret
	})
	return s.Cluster.API[0].S3
}

func serveS3(t *testing.T, cfg *cluster.Config, ports *cluster.Ports) {
	addresses, err := ports.Take(len(cfg.APIServices))
	require.NoError(t, err)
	cfg.S3 = addresses

	// A short ORPHAN_AGE would fail PUTs on a busy machine, and the page needs no maintenance.
	cfg.Env = append(cfg.Env, "ORPHAN_AGE=1h")
	cfg.Maintenance = ""
}

func startMinIO(t *testing.T, program string) string {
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
		Args:    []string{"server", "--address", addresses[0], filepath.Join(dir, "drive")},
		Env: []string{
			"HOME=" + dir,
			"MINIO_ROOT_USER=" + movedKey, "MINIO_ROOT_PASSWORD=" + movedSecret,
			"MINIO_BROWSER=off", "MINIO_UPDATE=off",
		},
		Health:  "/minio/health/cluster",
		LogFile: filepath.Join(dir, "minio.log"),
	})
	require.NoError(t, server.Start())
	require.NoError(t, server.AwaitHealthy(t.Context()))
	return server.Address
}

// applicationAt returns a client with the application's key. It uses plain HTTP if secure is nil.
func applicationAt(t *testing.T, address string, secure *tls.Config) *minio.Client {
	// Otherwise net/http would decompress the gzipped objects.
	transport := &http.Transport{TLSClientConfig: secure, DisableCompression: true}
	t.Cleanup(transport.CloseIdleConnections)

	client, err := minio.New(address, &minio.Options{
		Creds:     credentials.NewStaticV4(movedKey, movedSecret, ""),
		Region:    "eu-west-3", // the page says that clients may keep their region
		Secure:    secure != nil,
		Transport: transport,
	})
	require.NoError(t, err)
	return client
}

// fill creates the old bucket, with an object for each claim of the page.
func (m *migration) fill(t *testing.T) {
	require.NoError(t, m.from.MakeBucket(t.Context(), movedBucket, minio.MakeBucketOptions{ObjectLocking: true}))

	m.put(t, "page.html", gzipped(t, []byte("<p>hello")), minio.PutObjectOptions{
		ContentType:        "text/x-page", // not what rclone would guess from the name
		ContentEncoding:    "gzip",
		CacheControl:       "max-age=60",
		ContentDisposition: "inline",
		UserMetadata:       map[string]string{"Owner": "alice"},
	})
	m.put(t, "multipart", gzipped(t, suite.NewBody(9<<20)), minio.PutObjectOptions{
		PartSize:        5 << 20,
		ContentEncoding: "gzip",
		UserMetadata:    map[string]string{"Owner": "bob"},
	})

	m.put(t, "empty", nil, minio.PutObjectOptions{})
	for _, key := range []string{"a b+c%20&?#.txt", "照片/é.jpg", `back\slash`, "line\nbreak", "space "} {
		m.put(t, key, []byte(key), minio.PutObjectOptions{})
	}

	nextWeek := time.Now().AddDate(0, 0, 7)
	m.put(t, "labeled", []byte("labeled"), minio.PutObjectOptions{
		UserTags:        map[string]string{"color": "red"},
		Expires:         nextWeek,
		Mode:            minio.Compliance,
		RetainUntilDate: nextWeek,
		LegalHold:       minio.LegalHoldEnabled,
		SendContentMd5:  true,
	})
	m.put(t, "versions", []byte("first"), minio.PutObjectOptions{})
	m.put(t, "versions", []byte("other"), minio.PutObjectOptions{})

	m.put(t, "folder/", nil, minio.PutObjectOptions{})
	delete(m.objects, "folder/")
}

func gzipped(t *testing.T, plain []byte) []byte {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)

	_, err := w.Write(plain)
	require.NoError(t, err)
	require.NoError(t, w.Close())
	return packed.Bytes()
}

// put stores an object in the old store, and notes that the new one must get it.
func (m *migration) put(t *testing.T, key string, body []byte, options minio.PutObjectOptions) {
	putPhoto(t, m.from, key, body, options)
	m.objects[key] = body
}

func putPhoto(t *testing.T, client *minio.Client, key string, body []byte, options minio.PutObjectOptions) {
	// With a signature for each chunk, minio-go would replace the Content-Encoding.
	options.DisableContentSha256 = true

	_, err := client.PutObject(t.Context(), movedBucket, key, bytes.NewReader(body), int64(len(body)), options)
	require.NoError(t, err, key)
}

func getPhoto(t *testing.T, client *minio.Client, key string) ([]byte, http.Header) {
	core := minio.Core{Client: client}
	stream, _, header, err := core.GetObject(t.Context(), movedBucket, key, minio.GetObjectOptions{})
	require.NoError(t, err, key)
	defer stream.Close()

	body, err := io.ReadAll(stream)
	require.NoError(t, err, key)
	return body, header
}

func listPhotos(t *testing.T, client *minio.Client, options minio.ListObjectsOptions) (keys []string) {
	options.Recursive = true
	for object := range client.ListObjects(t.Context(), movedBucket, options) {
		require.NoError(t, object.Err)
		keys = append(keys, object.Key)
	}
	return keys
}

// requireCopied compares the stores without rclone, whose mistakes could cancel each other out.
func (m *migration) requireCopied(t *testing.T) {
	t.Helper()
	keys := slices.Collect(maps.Keys(m.objects))
	require.ElementsMatch(t, keys, listPhotos(t, m.to, minio.ListObjectsOptions{}))

	kept := []string{"Content-Type", "Content-Encoding", "Cache-Control", "Content-Disposition", "X-Amz-Meta-Owner"}
	for key, want := range m.objects {
		_, before := getPhoto(t, m.from, key)
		got, after := getPhoto(t, m.to, key)

		require.True(t, bytes.Equal(want, got), "%q has other bytes", key)
		for _, name := range kept {
			require.Equal(t, before.Get(name), after.Get(name), "%s of %q", name, key)
		}
	}
}

// requireLosses checks the table of what the copy loses. If rclone learns to copy more, the page
// should say so.
func (m *migration) requireLosses(t *testing.T) {
	_, before := getPhoto(t, m.from, "labeled")
	_, after := getPhoto(t, m.to, "labeled")
	lost := []string{"X-Amz-Tagging-Count", "Expires", "X-Amz-Object-Lock-Mode", "X-Amz-Object-Lock-Legal-Hold"}
	for _, name := range lost {
		assert.NotEmpty(t, before.Get(name), name)
		assert.Empty(t, after.Get(name), name)
	}
	assert.NotEmpty(t, after.Get("X-Amz-Meta-Mtime"))

	_, before = getPhoto(t, m.from, "multipart")
	_, after = getPhoto(t, m.to, "multipart")
	assert.NotEqual(t, before.Get("ETag"), after.Get("ETag"))

	versions := minio.ListObjectsOptions{Prefix: "versions", WithVersions: true}
	assert.Len(t, listPhotos(t, m.from, versions), 2)
	assert.Len(t, listPhotos(t, m.to, versions), 1)

	assert.Contains(t, listPhotos(t, m.from, minio.ListObjectsOptions{}), "folder/")
	assert.NotContains(t, listPhotos(t, m.to, minio.ListObjectsOptions{}), "folder/")
}

// requireDamageNoticed damages the copy in several ways. The page's comparison must name the object
// each time, and the page's advice must repair it.
func (m *migration) requireDamageNoticed(t *testing.T) {
	require.NoError(t, m.to.RemoveObject(t.Context(), movedBucket, "late", minio.RemoveObjectOptions{}))
	m.noticeAndRepair(t, "late")

	putPhoto(t, m.to, "versions", []byte("wrong"), minio.PutObjectOptions{}) // of the same size
	m.noticeAndRepair(t, "versions")

	putPhoto(t, m.to, "extra", []byte("extra"), minio.PutObjectOptions{})
	m.noticeAndRepair(t, "extra")

	m.enter(t, console.Step{Command: "rclone copy -q --ignore-times --include /page.html minio:photos store:photos"})
	_, header := getPhoto(t, m.to, "page.html")
	assert.Empty(t, header.Get("Content-Encoding"), "without --metadata")
	assert.Empty(t, header.Get("X-Amz-Meta-Owner"), "without --metadata")
	m.noticeAndRepair(t, "page.html")
}

func (m *migration) noticeAndRepair(t *testing.T, key string) {
	t.Helper()
	blocks := sessionOf(t, fromMinIO, switchingOver)
	lastCopy := blocks[0][0]
	comparison := blocks[1][len(blocks[1])-1]

	printed := m.try(t, comparison.Command)
	require.False(t, m.terminal.Succeeded(), "the comparison overlooks the damage of %s", key)
	require.Contains(t, printed, key)

	lastCopy.Command += " --ignore-times --include /" + key
	m.enter(t, lastCopy)
	m.enter(t, comparison)
}

// awaitMover waits until the store accepts or refuses the temporary account. A person types more
// slowly than the API services notice a change of the accounts.
func (m *migration) awaitMover(t *testing.T, accepted bool) {
	suite.Eventually(t, time.Minute, func() error {
		printed := m.try(t, "rclone lsd store:")
		if m.terminal.Succeeded() != accepted {
			return fmt.Errorf("rclone lsd prints %q", printed)
		}
		return nil
	})
}

// do types a block of a section, and pastes the secret at each prompt.
func (m *migration) do(t *testing.T, heading string, block int) {
	t.Helper()
	steps := sessionOf(t, fromMinIO, heading)[block]
	m.typed[steps[0].Line] = true

	for _, step := range steps {
		if strings.HasPrefix(step.Command, "read ") {
			step.Command += " <<<" + cluster.Quote(movedSecret)
		}
		m.enter(t, step)
	}
}

// enter runs a command, which must succeed, and compares its output with the page.
func (m *migration) enter(t *testing.T, step console.Step) {
	t.Helper()
	printed := m.try(t, step.Command)

	require.True(t, m.terminal.Succeeded(), "$ %s\n%s", step.Command, printed)
	require.True(t, console.Names{}.Learn(step.Want, printed, false),
		"$ %s\nthe page says: %s\nit prints: %s", step.Command, step.Want, printed)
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
