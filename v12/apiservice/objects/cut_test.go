package objects

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/common/httpd"
)

// slowBody sends at most 1 MiB a second.
type slowBody struct{ io.Reader }

func (b slowBody) Read(p []byte) (int, error) {
	time.Sleep(time.Second)
	return b.Reader.Read(p[:min(len(p), 1<<20)])
}

// maxBuffers is how many buffers of each kind the cutters of the tests have.
const maxBuffers = 4

func discard([]byte) error { return nil }

// cut passes the pieces of a body to store, one after the other.
func (c *cutter) cut(body io.Reader, store func([]byte) error) error {
	return cut(body, c.receive, func(next piece) error {
		defer next.release()
		return store(next.bytes)
	})
}

// busyCutter returns a cutter in which slow clients hold all the buffers that they can get.
func busyCutter(dir string) *cutter {
	c := newCutter(dir, maxBuffers)
	for range maxBuffers {
		c.receiving <- struct{}{}
	}
	return c
}

// inMemoryAndFile runs a test with a free buffer, and without one.
func inMemoryAndFile(t *testing.T, test func(t *testing.T, c *cutter)) {
	t.Run("memory", func(t *testing.T) { test(t, newCutter(filepath.Join(t.TempDir(), "missing"), maxBuffers)) })
	t.Run("file", func(t *testing.T) { test(t, busyCutter(t.TempDir())) })
}

// TestFullPieces has more slow clients than buffers. Their pieces must be full, and a fast client
// must not wait for them.
func TestFullPieces(t *testing.T) {
	content := make([]byte, MaxPiece+1)
	_, _ = rand.Read(content) // never fails

	synctest.Test(t, func(t *testing.T) {
		c := newCutter(t.TempDir(), maxBuffers)
		send := func(body io.Reader) {
			var sizes []int
			assert.NoError(t, c.cut(body, func(piece []byte) error {
				assert.True(t, bytes.HasPrefix(content[len(sizes)*MaxPiece:], piece))
				sizes = append(sizes, len(piece))
				return nil
			}))
			assert.Equal(t, []int{MaxPiece, 1}, sizes)
		}

		var requests sync.WaitGroup
		defer requests.Wait()
		for range 2*maxBuffers + 1 {
			requests.Go(func() { send(slowBody{bytes.NewReader(content)}) })
		}
		time.Sleep(2 * time.Second)

		began := time.Now()
		send(bytes.NewReader(content))
		require.Zero(t, time.Since(began), "a fast client waits for slow ones")
	})
}

// TestPiecesWaitInFiles lets no piece be stored. Only a few may be in memory, and the files of the
// others must have no names.
func TestPiecesWaitInFiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCutter(t.TempDir(), maxBuffers)
		proceed := make(chan struct{})
		var inMemory atomic.Int64
		store := func([]byte) error {
			inMemory.Add(1)
			<-proceed
			return nil
		}

		var requests sync.WaitGroup
		defer requests.Wait()
		defer close(proceed)
		for range 20 {
			requests.Go(func() { assert.NoError(t, c.cut(strings.NewReader("abc"), store)) })
		}
		synctest.Wait()

		require.EqualValues(t, maxBuffers, inMemory.Load())
		require.Len(t, c.receiving, maxBuffers)
		names, err := os.ReadDir(c.spoolDir)
		require.NoError(t, err)
		require.Empty(t, names)
	})
}

// TestBrokenBody checks that the bytes before a break are stored, and that only io.EOF itself
// counts as the end of the body.
func TestBrokenBody(t *testing.T) {
	inMemoryAndFile(t, func(t *testing.T, c *cutter) {
		for _, broken := range []error{io.ErrUnexpectedEOF, fmt.Errorf("connection lost: %w", io.EOF)} {
			body := io.MultiReader(strings.NewReader("abc"), iotest.ErrReader(broken))

			stored := ""
			err := c.cut(body, func(piece []byte) error {
				stored += string(piece)
				return nil
			})
			require.ErrorIs(t, err, broken)
			require.Equal(t, "abc", stored)
		}
	})
}

// TestFailedPiece checks that cut stops at a piece that is not stored, and frees its buffer.
func TestFailedPiece(t *testing.T) {
	inMemoryAndFile(t, func(t *testing.T, c *cutter) {
		permits := len(c.receiving)
		failed := errors.New("failed")
		body := bytes.NewReader(make([]byte, MaxPiece+1))

		require.ErrorIs(t, c.cut(body, func([]byte) error { return failed }), failed)
		require.Equal(t, 1, body.Len())
		require.Len(t, c.receiving, permits)
		require.Empty(t, c.storing)
	})
}

// TestMissingSpool checks that the errors name the setting, and that clients are told to try again.
func TestMissingSpool(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "missing")
	require.ErrorContains(t, CheckSpool(dir), "SPOOL_DIR")

	c := busyCutter(dir)
	err := c.cut(strings.NewReader("abc"), discard)
	require.ErrorContains(t, err, "SPOOL_DIR")
	require.Equal(t, http.StatusServiceUnavailable, httpd.AsError(err).Status)

	require.NoError(t, os.Mkdir(dir, 0o700))
	require.NoError(t, c.cut(strings.NewReader("abc"), discard))
}
