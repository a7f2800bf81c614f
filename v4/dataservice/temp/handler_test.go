package temp

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"

	"gostore/chapter4/dataservice/store"
	"gostore/common/files"
	"gostore/common/httpd"
	"gostore/common/metrics"
)

// begun is an upload of the file "name".
type begun struct {
	*Uploads
	root, id string
}

func beginUpload(t *testing.T, size int64) begun {
	root := t.TempDir()
	dir, err := files.Open(root)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, dir.Close()) })
	s, err := store.Open(dir, metrics.New())
	require.NoError(t, err)
	us := NewUploads(s)
	id, err := us.begin("name", size)
	require.NoError(t, err)
	return begun{us, root, id}
}

// status calls a handler for the upload, and returns the status of the response.
func (b begun) status(handle func(http.ResponseWriter, *http.Request) error, body io.Reader) int {
	w := httptest.NewRecorder()
	if err := handle(&deadlines{ResponseWriter: w}, httptest.NewRequest(http.MethodPut, "/temp/"+b.id, body)); err != nil {
		return httpd.AsError(err).Status
	}
	return w.Code
}

// requireEnded checks that nothing is left of an upload, except its blob if it was committed.
func (b begun) requireEnded(t *testing.T, committed bool, after string) {
	t.Helper()
	left, err := os.ReadDir(filepath.Join(b.root, "temp"))
	require.NoError(t, err)
	require.Empty(t, left, "the file is left in temp/ after %s", after)
	require.Empty(t, b.byID, "the upload is still in the list after %s", after)
	_, err = os.Stat(filepath.Join(b.root, "objects", "name"))
	require.Equal(t, committed, err == nil, "the blob is stored: %t, after %s", err == nil, after)
	require.Equal(t, http.StatusNotFound, b.status(b.patch, nil), "patch does not return the error of takeRequested")
	require.Equal(t, http.StatusNotFound, b.status(b.commit, nil), "commit does not return the error of takeRequested")
}

// TestBadPatchDrops sends two of five bytes, and then a PATCH that must end the upload.
func TestBadPatchDrops(t *testing.T) {
	for what, body := range map[string]io.Reader{
		"a PATCH with too many bytes":   strings.NewReader("llo!"),
		"a chunked PATCH with too many": io.MultiReader(strings.NewReader("llo!")),
		"a PATCH that breaks off":       io.MultiReader(strings.NewReader("l"), iotest.ErrReader(io.ErrUnexpectedEOF)),
	} {
		b := beginUpload(t, 5)
		require.Equal(t, http.StatusOK, b.status(b.patch, strings.NewReader("he")), "a PATCH with a part does not get 200")
		got := b.status(b.patch, body)
		require.Equal(t, http.StatusBadRequest, got, "%s gets %d instead of 400", what, got)
		b.requireEnded(t, false, what)
	}
}

// TestCommitEndsUpload commits uploads that are complete, incomplete, and cannot be stored.
func TestCommitEndsUpload(t *testing.T) {
	for _, test := range []struct {
		what, body string
		size       int64
		status     int
	}{
		{"the commit of a complete upload", "hello", 5, http.StatusOK},
		{"the commit of an empty upload", "", 0, http.StatusOK},
		{"the commit of an incomplete upload", "hell", 5, http.StatusBadRequest},
	} {
		b := beginUpload(t, test.size)
		require.Equal(t, http.StatusOK, b.status(b.patch, strings.NewReader(test.body)), "a valid PATCH does not get 200")
		got := b.status(b.commit, nil)
		require.Equal(t, test.status, got, "%s gets %d instead of %d", test.what, got, test.status)
		b.requireEnded(t, got == http.StatusOK, test.what)
	}
	b := beginUpload(t, 0)
	require.NoError(t, os.Remove(filepath.Join(b.root, "objects")))
	require.GreaterOrEqual(t, b.status(b.commit, nil), http.StatusInternalServerError,
		"commit does not return the error of us.store.Commit")
}

// TestPatchStreams checks that patch does not keep the body in memory.
func TestPatchStreams(t *testing.T) {
	const size = 4 << 20
	b, body := beginUpload(t, size), strings.NewReader(strings.Repeat("a", size))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	require.Equal(t, http.StatusOK, b.status(b.patch, body), "a valid PATCH does not get 200")
	runtime.ReadMemStats(&after)
	require.Less(t, int(after.TotalAlloc-before.TotalAlloc), size/2, "patch keeps the body in memory")
}
