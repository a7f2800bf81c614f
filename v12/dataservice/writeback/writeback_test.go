package writeback

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"
)

// TestBodyBreaksOff checks that an error that wraps io.EOF is not the end of a body. Otherwise a
// truncated file could be stored.
func TestBodyBreaksOff(t *testing.T) {
	broken := fmt.Errorf("connection lost: %w", io.EOF)
	body := reader{Reader: iotest.ErrReader(broken), chunk: make([]byte, 10)}

	_, err := body.WriteTo(io.Discard)
	require.ErrorIs(t, err, broken)
}

// writeSizes records the length of each write.
type writeSizes []int

func (w *writeSizes) Write(p []byte) (int, error) {
	*w = append(*w, len(p))
	return len(p), nil
}

// TestWritesAreWholeChunks has a body that arrives byte by byte.
func TestWritesAreWholeChunks(t *testing.T) {
	body := iotest.OneByteReader(strings.NewReader("hello, world"))

	var sizes writeSizes
	_, err := io.Copy(&sizes, Reader(body, make([]byte, 5)))
	require.NoError(t, err)
	require.Equal(t, writeSizes{5, 5, 2}, sizes)
}
