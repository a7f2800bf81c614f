package objects

import (
	"errors"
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

// client receives a response, and only counts its bytes.
type client struct {
	*httptest.ResponseRecorder
	received     int
	err          error // of each Write
	readTimeout  bool
	writeTimeout bool
}

func newClient() *client { return &client{ResponseRecorder: httptest.NewRecorder()} }

func (c *client) SetReadDeadline(time.Time) error  { c.readTimeout = true; return nil }
func (c *client) SetWriteDeadline(time.Time) error { c.writeTimeout = true; return nil }

func (c *client) Write(p []byte) (int, error) {
	if c.err != nil {
		return 0, c.err
	}
	c.received += len(p)
	return len(p), nil
}

// open returns a directory with the object "name", which has size bytes.
func open(t *testing.T, size int64) (dir *files.Dir, root string) {
	root = t.TempDir()
	dir, err := files.Open(root)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, dir.Close()) })
	file := filepath.Join(root, "objects", "name")
	require.NoError(t, errors.Join(os.WriteFile(file, nil, 0o644), os.Truncate(file, size)))
	return dir, root
}

func request(method, name string, body io.Reader) *http.Request {
	return httptest.NewRequest(method, "/objects/"+name, body)
}

func requireStatus(t *testing.T, want int, err error, what string) {
	t.Helper()
	got := http.StatusOK
	if err != nil {
		got = httpd.AsError(err).Status
	}
	require.Equal(t, want, got, "%s gets %d instead of %d", what, got, want)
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
	dir, _ := open(t, 0)
	for _, name := range []string{"..", strings.Repeat("n", 300)} {
		requireStatus(t, http.StatusBadRequest, put(dir, newClient(), request(http.MethodPut, name, nil)),
			"a PUT whose name fileOf refuses")
	}
	huge := request(http.MethodPut, "name", nil)
	huge.ContentLength = 1 << 60
	requireStatus(t, http.StatusInsufficientStorage, put(dir, newClient(), huge),
		"a PUT whose Content-Length is larger than the disk")
}

// TestPutStreams checks that put reads a body with a timeout, and does not keep it in memory.
func TestPutStreams(t *testing.T) {
	const size = 4 << 20
	dir, _ := open(t, 0)
	c, r := newClient(), request(http.MethodPut, "name", strings.NewReader(strings.Repeat("a", size)))
	used := allocated(func() { require.NoError(t, put(dir, c, r)) })
	require.Less(t, used, size/2, "put keeps the body in memory")
	require.True(t, c.readTimeout, "put reads the body without a timeout: use httpd.NewBody")
}

// TestGetErrors checks that only a missing object gets 404, and that get reports a response that breaks off.
func TestGetErrors(t *testing.T) {
	dir, root := open(t, 10)
	require.NoError(t, os.Mkdir(filepath.Join(root, "objects", "directory"), 0o755))
	for _, method := range []string{http.MethodGet, http.MethodHead} {
		requireStatus(t, http.StatusNotFound, get(dir, newClient(), request(method, "missing", nil)),
			"the "+method+" of a missing object")
		requireStatus(t, http.StatusBadRequest, get(dir, newClient(), request(method, "..", nil)),
			"a "+method+" whose name fileOf refuses")
		requireStatus(t, http.StatusInternalServerError, get(dir, newClient(), request(method, "directory", nil)),
			"the "+method+" of an object that exists but cannot be opened")
	}
	c := newClient()
	c.err = io.ErrClosedPipe
	require.Error(t, get(dir, c, request(http.MethodGet, "name", nil)), "get ignores the error of httpd.Send")
}

// TestGetStreams checks the headers, that GET sends a file with a timeout and without keeping it in memory, and that
// HEAD does not read it.
func TestGetStreams(t *testing.T) {
	const size = 8 << 20
	dir, _ := open(t, size)
	for method, want := range map[string]int{http.MethodGet: size, http.MethodHead: 0} {
		c := newClient()
		used := allocated(func() { require.NoError(t, get(dir, c, request(method, "name", nil))) })
		require.Equal(t, want, c.received, "%s sends %d bytes instead of %d", method, c.received, want)
		require.Less(t, used, size/2, "get keeps the object in memory")
		require.True(t, c.writeTimeout || want == 0, "get sends the file without a timeout: use httpd.Send")
		require.Equal(t, "application/octet-stream", c.Result().Header.Get("Content-Type"),
			"%s does not send the Content-Type application/octet-stream", method)
	}
}

// TestGetCloses checks that get closes the file after a GET, after a HEAD, and after a client has left.
func TestGetCloses(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // the collector closes forgotten files
	dir, _ := open(t, 10)
	before := freeDescriptor(t)
	for range 10 {
		c := newClient()
		require.NoError(t, get(dir, c, request(http.MethodGet, "name", nil)))
		require.NoError(t, get(dir, c, request(http.MethodHead, "name", nil)))
		c.err = io.ErrClosedPipe
		_ = get(dir, c, request(http.MethodGet, "name", nil)) // see TestGetErrors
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
