package httpd

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// sendfileCounter counts the chunks of a file that net/http could let the kernel send (sendfile).
type sendfileCounter struct {
	*httptest.ResponseRecorder
	chunks int
}

func (c *sendfileCounter) ReadFrom(r io.Reader) (int64, error) {
	if chunk, ok := r.(*io.LimitedReader); ok {
		if _, isFile := chunk.R.(*os.File); isFile {
			c.chunks++
		}
	}
	return io.Copy(c.ResponseRecorder, r)
}

func (c *sendfileCounter) SetWriteDeadline(time.Time) error { return nil }

// TestSendFile checks that net/http gets the file itself, and that the sent bytes are counted.
func TestSendFile(t *testing.T) {
	const size = 512 << 10
	path := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(path, make([]byte, 600<<10), 0o600))
	file, err := os.Open(path)
	require.NoError(t, err)
	defer file.Close() // opened for reading

	counter := &sendfileCounter{ResponseRecorder: httptest.NewRecorder()}
	response := recorderOf(counter)
	require.NoError(t, SendFile(response, file, size, time.Minute))

	require.Equal(t, 2, counter.chunks, "net/http does not get the file itself, in chunks of 256 KiB")
	require.EqualValues(t, size, response.sent)
	require.Equal(t, size, counter.Body.Len())
	require.Equal(t, http.StatusOK, response.outcome())

	err = SendFile(response, file, size, time.Minute)
	require.ErrorIs(t, err, io.EOF, "SendFile does not notice that the rest of the file is too short")
}
