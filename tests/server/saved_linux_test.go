package server

import (
	"archive/zip"
	"bytes"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/stretchr/testify/require"
)

// Each release that changes the directory saves one beside the stores of package compat:
//
//	directory.zip  the directory of a stopped server. Its key and secrets protect nothing else
//	versions.txt   how that release has listed the versions
const (
	savedStores = "../compat/testdata"

	lockedBucket = "locked"
	guestSecret  = "secret-of-the-guest"
)

func lockEnd() time.Time { return time.Date(2126, 1, 1, 0, 0, 0, 0, time.UTC) }

// TestSavedDirectories opens what releases have stored: with its index, and from its journal. If
// it fails, the code has broken a promise, so never change those files.
func TestSavedDirectories(t *testing.T) {
	slow(t)
	archives, err := filepath.Glob(filepath.Join(savedStores, "*", "directory.zip"))
	require.NoError(t, err)
	require.NotEmpty(t, archives)

	for _, archive := range archives {
		saved := filepath.Dir(archive)
		t.Run(filepath.Base(saved), func(t *testing.T) {
			t.Parallel()
			unpack(t, saved).requireSample(saved)

			s := unpack(t, saved)
			require.NoError(t, os.RemoveAll(s.path("index")))
			s.admin("recover")
			s.requireSample(saved)
		})
	}
}

// TestSampleDirectory saves a directory and opens it. If SAVE_STORE names a release, it goes into testdata.
func TestSampleDirectory(t *testing.T) {
	slow(t)
	saved := t.TempDir()
	if release := os.Getenv("SAVE_STORE"); release != "" {
		saved = filepath.Join(savedStores, release+"-server")
		require.NoError(t, os.Mkdir(saved, 0o755))
	}

	s := newStore(t)
	s.start()
	s.storeSample()
	versions := s.client().versions()
	s.stop()

	var packed bytes.Buffer
	archive := zip.NewWriter(&packed)
	require.NoError(t, archive.AddFS(os.DirFS(s.dir)))
	require.NoError(t, archive.Close())
	writeFile(t, filepath.Join(saved, "directory.zip"), packed.String())
	writeFile(t, filepath.Join(saved, "versions.txt"), strings.Join(versions, "\n")+"\n")

	unpack(t, saved).requireSample(saved)
}

func unpack(t *testing.T, saved string) *store {
	archive, err := zip.OpenReader(filepath.Join(saved, "directory.zip"))
	require.NoError(t, err)
	defer archive.Close() // opened for reading

	s := newStore(t)
	require.NoError(t, os.CopyFS(s.dir, archive))
	return s
}

// longText has several stripes, but takes little space.
func longText() []byte { return bytes.Repeat([]byte("a line of text\n"), 100_000) }

func (s *store) storeSample() {
	t, ctx := s.t, s.t.Context()
	c := s.client()

	require.NoError(t, c.MakeBucket(ctx, bucket, minio.MakeBucketOptions{}))
	require.NoError(t, c.EnableVersioning(ctx, bucket))
	require.NoError(t, c.put("long text", longText()))
	c.mustPut("empty", 0)
	c.mustPut("deleted", 100)
	require.NoError(t, c.remove("deleted"))
	c.mustPut("replaced", 100)
	c.mustPut("replaced", 20_000)

	require.NoError(t, c.MakeBucket(ctx, lockedBucket, minio.MakeBucketOptions{ObjectLocking: true}))
	lock := minio.PutObjectOptions{Mode: minio.Governance, RetainUntilDate: lockEnd(), SendContentMd5: true}
	_, err := c.Client.PutObject(ctx, lockedBucket, "contract", strings.NewReader("signed"), 6, lock)
	require.NoError(t, err)

	output, code := s.run(guestSecret, nil, "admin", s.dir, "account", "set", "--secret-stdin", "guest", bucket+":read")
	require.Zero(t, code, output)
}

// requireSample starts the server, requires all that storeSample has stored, and writes more.
func (s *store) requireSample(saved string) {
	t, ctx := s.t, s.t.Context()
	s.start()
	s.confirmDate()
	c := s.client()

	versions := c.versions()
	require.Equal(t, readFile(t, filepath.Join(saved, "versions.txt")), strings.Join(versions, "\n")+"\n")
	c.requireObject("empty", 0)
	c.requireObject("replaced", 20_000)
	text, err := c.get("long text")
	require.NoError(t, err)
	require.True(t, bytes.Equal(longText(), text))
	_, err = c.get("deleted")
	require.Equal(t, http.StatusNotFound, statusOf(err))

	// The list ends with the older version of "replaced".
	var olderID string
	_, err = fmt.Sscanf(versions[len(versions)-1], "replaced %s", &olderID)
	require.NoError(t, err)
	body, _, _, err := c.GetObject(ctx, bucket, "replaced", minio.GetObjectOptions{VersionID: olderID})
	require.NoError(t, err)
	older, err := readAndClose(body)
	require.NoError(t, err)
	require.Equal(t, content("replaced", 100), older)

	c.requireLock()
	guest := s.clientOf("guest", guestSecret, nil)
	guest.requireObject("replaced", 20_000)
	require.Equal(t, http.StatusForbidden, statusOf(guest.put("forbidden", nil)))

	c.mustPut("later", 20_000)
	c.requireObject("later", 20_000)
	s.awaitHealthy()
	s.stop()
}

// confirmDate tells the store that it was really off since its release. After a day off, it is not
// healthy without that. The command may need a second try at midnight.
func (s *store) confirmDate() {
	await(s.t, "a confirmed date", func() bool {
		_, code := s.tryAdmin("confirm-date", time.Now().Format(time.DateOnly))
		return code == 0
	})
}

func (c client) requireLock() {
	t, ctx := c.t, c.t.Context()
	locked, err := c.StatObject(ctx, lockedBucket, "contract", minio.StatObjectOptions{})
	require.NoError(t, err)

	_, until, err := c.GetObjectRetention(ctx, lockedBucket, "contract", locked.VersionID)
	require.NoError(t, err)
	require.True(t, lockEnd().Equal(*until), until)

	err = c.RemoveObject(ctx, lockedBucket, "contract", minio.RemoveObjectOptions{VersionID: locked.VersionID})
	require.Equal(t, http.StatusForbidden, statusOf(err), err)
}
