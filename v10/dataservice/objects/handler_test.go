package objects

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter10/dataservice/store"
	"gostore/common/files"
	"gostore/common/httpd"
	"gostore/common/metrics"
)

const (
	storedName    = "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa.0"
	missingName   = "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb.0"
	directoryName = "cccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccc.0"
)

// fakeClient is an http.ResponseWriter that only counts the bytes of the body.
type fakeClient struct {
	*httptest.ResponseRecorder
	received         int
	writeErr         error // makes each Write fail
	hasWriteDeadline bool
}

func newClient() *fakeClient { return &fakeClient{ResponseRecorder: httptest.NewRecorder()} }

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

// openWithObject returns a handler and the root of its store. It has one file, storedName, of size
// bytes.
func openWithObject(t *testing.T, size int64) (*handler, string) {
	root := t.TempDir()
	dir, err := files.Open(root)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, dir.Close()) })

	path := filepath.Join(root, "objects", storedName)
	require.NoError(t, os.WriteFile(path, nil, 0o644))
	require.NoError(t, os.Truncate(path, size))

	s, err := store.Open(dir, time.Hour, metrics.New())
	require.NoError(t, err)
	return &handler{store: s}, root
}

func newGet(name string) *http.Request {
	return httptest.NewRequest(http.MethodGet, "/objects/"+name+"?from=0", nil)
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

// TestGetErrors checks that only a missing object gets 404, and that get reports a response that
// breaks off.
func TestGetErrors(t *testing.T) {
	h, root := openWithObject(t, 10)
	require.NoError(t, os.MkdirAll(filepath.Join(root, "objects", directoryName[:2], directoryName), 0o755))

	err := h.get(newClient(), newGet(missingName))
	requireStatus(t, http.StatusNotFound, err, "the GET of a missing object")

	err = h.get(newClient(), newGet(".."))
	requireStatus(t, http.StatusBadRequest, err, "a GET whose name is invalid")

	err = h.get(newClient(), newGet(directoryName))
	requireStatus(t, http.StatusInternalServerError, err,
		"the GET of an object that exists but cannot be opened")

	client := newClient()
	client.writeErr = io.ErrClosedPipe
	err = h.get(client, newGet(storedName))
	require.Error(t, err, "get ignores the error of httpd.SendWithin")
}

// TestGetStreams checks the headers, and that GET sends a file with a timeout and without keeping
// it in memory.
func TestGetStreams(t *testing.T) {
	const size = 8 << 20
	h, _ := openWithObject(t, size)
	client := newClient()

	memory := allocated(func() {
		require.NoError(t, h.get(client, newGet(storedName)))
	})

	require.Equal(t, size, client.received, "GET sends %d bytes instead of %d", client.received, size)
	require.Less(t, memory, size/2, "get keeps the object in memory")
	require.True(t, client.hasWriteDeadline, "get sends the file without a timeout")
	require.Equal(t, "application/octet-stream", client.Result().Header.Get("Content-Type"),
		"GET does not send the Content-Type application/octet-stream")
}

// TestGetCloses checks that get closes the file after a GET, and after a client has left.
func TestGetCloses(t *testing.T) {
	// Turn off the garbage collector, which would close forgotten files.
	gcPercent := debug.SetGCPercent(-1)
	defer debug.SetGCPercent(gcPercent)

	h, _ := openWithObject(t, 10)
	before := freeDescriptor(t)

	for range 10 {
		client := newClient()
		require.NoError(t, h.get(client, newGet(storedName)))

		client.writeErr = io.ErrClosedPipe
		_ = h.get(client, newGet(storedName)) // TestGetErrors checks this error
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
