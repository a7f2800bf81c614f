package objects

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/files"
	"gostore/common/httpd"
)

const (
	storedName    = "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
	missingName   = "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"
	directoryName = "cccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccc"
)

// fakeClient is an http.ResponseWriter that only counts the bytes of the body.
type fakeClient struct {
	*httptest.ResponseRecorder
	received         int
	writeErr         error // makes each Write fail
	hasReadDeadline  bool
	hasWriteDeadline bool
}

func newClient() *fakeClient { return &fakeClient{ResponseRecorder: httptest.NewRecorder()} }

func (c *fakeClient) SetReadDeadline(time.Time) error {
	c.hasReadDeadline = true
	return nil
}

func (c *fakeClient) SetWriteDeadline(time.Time) error {
	c.hasWriteDeadline = true
	return nil
}

func (c *fakeClient) Write(p []byte) (int, error) {
	if c.writeErr != nil {
		return 0, c.writeErr
	}
	c.received += len(p)
	return len(p), nil
}

// openWithObject returns a directory and its path. It has one object, storedName, of size bytes.
func openWithObject(t *testing.T, size int64) (*files.Dir, string) {
	root := t.TempDir()
	dir, err := files.Open(root)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, dir.Close()) })

	path := filepath.Join(root, "objects", storedName)
	require.NoError(t, os.WriteFile(path, nil, 0o644))
	require.NoError(t, os.Truncate(path, size))

	return dir, root
}

func newRequest(method, name string, body io.Reader) *http.Request {
	return httptest.NewRequest(method, "/objects/"+name, body)
}

// requireStatus checks the status that the client gets if a handler returns err.
func requireStatus(t *testing.T, want int, err error, description string) {
	t.Helper()
	got := http.StatusOK
	if err != nil {
		got = httpd.AsError(err).Status
	}
	require.Equal(t, want, got, "%s gets %d instead of %d", description, got, want)
}

// allocated returns how many bytes do allocates.
func allocated(do func()) int {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	do()
	runtime.ReadMemStats(&after)
	return int(after.TotalAlloc - before.TotalAlloc)
}

// TestPutErrors checks that put refuses an invalid name, and an object that cannot fit.
func TestPutErrors(t *testing.T) {
	dir, _ := openWithObject(t, 0)

	for _, name := range []string{"..", strings.Repeat("n", 300)} {
		err := put(dir, newClient(), newRequest(http.MethodPut, name, nil))
		requireStatus(t, http.StatusBadRequest, err, "a PUT whose name fileOf refuses")
	}

	huge := newRequest(http.MethodPut, storedName, nil)
	huge.ContentLength = 1 << 60
	err := put(dir, newClient(), huge)
	requireStatus(t, http.StatusInsufficientStorage, err, "a PUT whose Content-Length is larger than the disk")
}

// TestPutStreams checks that put reads a body with a timeout, and does not keep it in memory.
func TestPutStreams(t *testing.T) {
	const size = 4 << 20
	dir, _ := openWithObject(t, 0)
	client := newClient()
	body := strings.NewReader(strings.Repeat("a", size))
	request := newRequest(http.MethodPut, storedName, body)

	memory := allocated(func() {
		require.NoError(t, put(dir, client, request))
	})

	require.Less(t, memory, size/2, "put keeps the body in memory")
	require.True(t, client.hasReadDeadline, "put reads the body without a timeout: use httpd.NewBodyWithin")
}

// TestGetErrors checks that only a missing object gets 404, and that get reports a response that
// breaks off.
func TestGetErrors(t *testing.T) {
	dir, root := openWithObject(t, 10)
	require.NoError(t, os.Mkdir(filepath.Join(root, "objects", directoryName), 0o755))

	for _, method := range []string{http.MethodGet, http.MethodHead} {
		err := get(dir, newClient(), newRequest(method, missingName, nil))
		requireStatus(t, http.StatusNotFound, err, "the "+method+" of a missing object")

		err = get(dir, newClient(), newRequest(method, "..", nil))
		requireStatus(t, http.StatusBadRequest, err, "a "+method+" whose name fileOf refuses")

		err = get(dir, newClient(), newRequest(method, directoryName, nil))
		requireStatus(t, http.StatusInternalServerError, err,
			"the "+method+" of an object that exists but cannot be opened")
	}

	client := newClient()
	client.writeErr = io.ErrClosedPipe
	err := get(dir, client, newRequest(http.MethodGet, storedName, nil))
	require.Error(t, err, "get ignores the error of httpd.SendWithin")
}

// TestGetStreams checks the headers, that GET sends a file with a timeout and without keeping it in
// memory, and that HEAD does not read it.
func TestGetStreams(t *testing.T) {
	const size = 8 << 20
	dir, _ := openWithObject(t, size)
	bodySizes := map[string]int{http.MethodGet: size, http.MethodHead: 0}

	for method, want := range bodySizes {
		client := newClient()
		memory := allocated(func() {
			require.NoError(t, get(dir, client, newRequest(method, storedName, nil)))
		})

		require.Equal(t, want, client.received, "%s sends %d bytes instead of %d", method, client.received, want)
		require.Less(t, memory, size/2, "get keeps the object in memory")
		if method == http.MethodGet {
			require.True(t, client.hasWriteDeadline, "get sends the file without a timeout: use httpd.SendWithin")
		}
		require.Equal(t, "application/octet-stream", client.Result().Header.Get("Content-Type"),
			"%s does not send the Content-Type application/octet-stream", method)
	}
}

// TestGetCloses checks that get closes the file after a GET, after a HEAD, and after a client has
// left.
func TestGetCloses(t *testing.T) {
	// Turn off the garbage collector, which would close forgotten files.
	gcPercent := debug.SetGCPercent(-1)
	defer debug.SetGCPercent(gcPercent)

	dir, _ := openWithObject(t, 10)
	before := freeDescriptor(t)

	for range 10 {
		client := newClient()
		require.NoError(t, get(dir, client, newRequest(http.MethodGet, storedName, nil)))
		require.NoError(t, get(dir, client, newRequest(http.MethodHead, storedName, nil)))

		client.writeErr = io.ErrClosedPipe
		_ = get(dir, client, newRequest(http.MethodGet, storedName, nil)) // TestGetErrors checks this error
	}

	require.Less(t, freeDescriptor(t), before+5, "get does not always close the file")
}

// freeDescriptor returns the lowest file descriptor that is not in use.
func freeDescriptor(t *testing.T) int {
	f, err := os.Open(os.DevNull)
	require.NoError(t, err)
	defer f.Close() // opened for reading
	return int(f.Fd())
}
