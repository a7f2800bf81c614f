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

	"gostore/chapter12/dataservice/store"
	"gostore/chapter12/rs"
	"gostore/common/hash"
	"gostore/common/httpd"
)

// testShard returns the name and the content of an intact shard.
func testShard() (name, content string) {
	blob := rs.NewBlob(0, hash.Of(nil))
	return rs.Name(blob.Hash(), 0), string(blob.Header(0)) + string(rs.NewTable(blob).Trailer(0))
}

// testUpload is an upload of testShard to a store of its own.
type testUpload struct {
	uploads *Uploads
	root    string
	name    string
	id      string
}

func beginUpload(t *testing.T, size int64) testUpload {
	root := t.TempDir()
	uploads := newTestUploads(t, root)

	name, _ := testShard()
	id, err := uploads.begin(name, size, store.NoReserve)
	require.NoError(t, err)
	return testUpload{uploads: uploads, root: root, name: name, id: id}
}

func (u testUpload) patch(body io.Reader) (status int) {
	return u.call(u.uploads.patch, body)
}

func (u testUpload) commit() (status int) {
	return u.call(u.uploads.commit, nil)
}

// call calls a handler for the upload, and returns the status of the response.
func (u testUpload) call(handle func(http.ResponseWriter, *http.Request) error, body io.Reader) int {
	response := httptest.NewRecorder()
	w := &deadlineRecorder{ResponseWriter: response}
	r := httptest.NewRequest(http.MethodPut, "/temp/"+u.id, body)

	if err := handle(w, r); err != nil {
		return httpd.AsError(err).Status
	}
	return response.Code
}

// requireEnded checks that nothing is left of an upload, except its shard if it was committed.
func (u testUpload) requireEnded(t *testing.T, committed bool, after string) {
	t.Helper()

	left, err := os.ReadDir(filepath.Join(u.root, "temp"))
	require.NoError(t, err)
	require.Empty(t, left, "the file is left in temp/ after %s", after)
	require.Empty(t, u.uploads.byID, "the upload is still in the list after %s", after)

	path := filepath.Join(u.root, "objects", u.name[:2], u.name)
	if committed {
		require.FileExists(t, path, "the shard is not stored after %s", after)
	} else {
		require.NoFileExists(t, path, "the shard is stored after %s", after)
	}

	status := u.patch(nil)
	require.Equal(t, http.StatusNotFound, status, "patch does not return the error of takeRequested")
	status = u.commit()
	require.Equal(t, http.StatusNotFound, status, "commit does not return the error of takeRequested")
}

// TestBadPatchDrops sends two of five bytes, and then a PATCH that must end the upload.
func TestBadPatchDrops(t *testing.T) {
	chunked := io.MultiReader(strings.NewReader("llo!")) // hides the length
	broken := io.MultiReader(strings.NewReader("l"), iotest.ErrReader(io.ErrUnexpectedEOF))
	bodies := map[string]io.Reader{
		"a PATCH with too many bytes":         strings.NewReader("llo!"),
		"a chunked PATCH with too many bytes": chunked,
		"a PATCH that breaks off":             broken,
	}

	for what, body := range bodies {
		upload := beginUpload(t, 5)
		status := upload.patch(strings.NewReader("he"))
		require.Equal(t, http.StatusOK, status, "a PATCH with the first bytes does not get 200")

		status = upload.patch(body)
		require.Equal(t, http.StatusBadRequest, status, "%s gets %d instead of 400", what, status)
		upload.requireEnded(t, false, what)
	}
}

// TestCommitEndsUpload commits uploads that are complete, shorter than announced, and cannot be
// stored. The announced size is only a limit, because compression makes a shard shorter.
func TestCommitEndsUpload(t *testing.T) {
	_, content := testShard()
	size := int64(len(content))

	tests := []struct {
		what string
		body string
		size int64
		want int
	}{
		{what: "the commit of a complete upload", body: content, size: size, want: http.StatusOK},
		{what: "the commit of a truncated shard", body: content[:size-1], size: size, want: http.StatusBadRequest},
		{what: "the commit of an empty upload", body: "", size: 0, want: http.StatusBadRequest},
		{what: "the commit of fewer bytes than announced", body: content, size: size + 1, want: http.StatusOK},
	}
	for _, test := range tests {
		upload := beginUpload(t, test.size)
		status := upload.patch(strings.NewReader(test.body))
		require.Equal(t, http.StatusOK, status, "a valid PATCH does not get 200")

		status = upload.commit()
		require.Equal(t, test.want, status, "%s gets %d instead of %d", test.what, status, test.want)
		upload.requireEnded(t, status == http.StatusOK, test.what)
	}

	upload := beginUpload(t, size)
	status := upload.patch(strings.NewReader(content))
	require.Equal(t, http.StatusOK, status, "a valid PATCH does not get 200")

	require.NoError(t, os.RemoveAll(filepath.Join(upload.root, "objects")))
	status = upload.commit()
	require.GreaterOrEqual(t, status, http.StatusInternalServerError,
		"commit does not return the error of us.store.Commit")
}

// TestPatchStreams checks that patch does not keep the body in memory.
func TestPatchStreams(t *testing.T) {
	const size = 4 << 20
	upload := beginUpload(t, size)
	body := strings.NewReader(strings.Repeat("a", size))

	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	status := upload.patch(body)
	runtime.ReadMemStats(&after)

	require.Equal(t, http.StatusOK, status, "a valid PATCH does not get 200")
	allocated := int(after.TotalAlloc - before.TotalAlloc)
	require.Less(t, allocated, size/2, "patch keeps the body in memory")
}
