package uploads

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/chapter10/apiservice/objects"
)

// slowBody sends so many bytes at once, and then pauses.
type slowBody struct {
	burst, left int
	pause       time.Duration
	sent        int
}

func (b *slowBody) Read(p []byte) (int, error) {
	if b.left == 0 {
		return 0, io.EOF
	}
	if b.sent == b.burst {
		b.sent = 0
		time.Sleep(b.pause)
	}
	n := min(len(p), b.left, b.burst-b.sent)
	b.left, b.sent = b.left-n, b.sent+n
	return n, nil
}

// sizesOf returns the sizes of the pieces of a body. Storing a piece takes 50 ms.
func sizesOf(t *testing.T, s *Service, body io.Reader) (sizes []int) {
	assert.NoError(t, s.cutter.cut(body, func(piece []byte) error {
		sizes = append(sizes, len(piece))
		time.Sleep(50 * time.Millisecond)
		return nil
	}))
	return sizes
}

func newService() *Service { return New(nil, nil, nil, time.Hour) }

// TestFullPieces checks that requests wait for a buffer, and that a slow one keeps it while nobody waits.
func TestFullPieces(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, want := newService(), []int{objects.MaxPiece, 1}
		var requests sync.WaitGroup
		for range 3 * maxBuffers {
			requests.Go(func() {
				assert.Equal(t, want, sizesOf(t, s, &slowBody{burst: 1 << 30, left: objects.MaxPiece + 1}))
			})
		}
		requests.Wait()
		assert.Equal(t, want, sizesOf(t, s, &slowBody{burst: 1 << 20, left: objects.MaxPiece + 1, pause: time.Second}))
	})
}

// TestSlowClientsGiveWay has more slow clients than the buffers can serve. A fast one must not wait for them all.
func TestSlowClientsGiveWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newService()
		var requests sync.WaitGroup
		defer requests.Wait()
		for range 24 {
			requests.Go(func() { sizesOf(t, s, &slowBody{burst: 300_000, left: 2_000_000, pause: time.Second / 4}) })
		}
		time.Sleep(time.Second / 3)
		began := time.Now()
		require.Equal(t, []int{objects.MaxPiece}, sizesOf(t, s, &slowBody{burst: 1 << 30, left: objects.MaxPiece}))
		require.Less(t, time.Since(began), time.Second/2)
	})
}

// TestCutAfterErrors checks that the bytes before a break are stored, and none after a piece that has failed.
func TestCutAfterErrors(t *testing.T) {
	c, broken, stored := newService().cutter, errors.New("broken"), ""
	body := io.MultiReader(strings.NewReader("abc"), iotest.ErrReader(broken))
	require.ErrorIs(t, c.cut(body, func(piece []byte) error { stored += string(piece); return nil }), broken)
	require.Equal(t, "abc", stored)
	long := bytes.NewReader(make([]byte, objects.MaxPiece+1))
	require.ErrorIs(t, c.cut(long, func([]byte) error { return broken }), broken)
	require.Equal(t, 1, long.Len())
	require.Empty(t, c.buffers)
}

// TestWrappedEOFIsAFailure checks that cut does not take a broken connection for the end of the
// body, although its error wraps one of those with which io.ReadFull reports the end.
func TestWrappedEOFIsAFailure(t *testing.T) {
	discard := func([]byte) error { return nil }

	for _, cause := range []error{io.EOF, io.ErrUnexpectedEOF} {
		broken := fmt.Errorf("connection lost: %w", cause)
		body := io.MultiReader(strings.NewReader("abc"), iotest.ErrReader(broken))

		err := newService().cutter.cut(body, discard)
		require.ErrorIs(t, err, broken, "an error that wraps %q counts as the end of the body", cause)
	}
}
