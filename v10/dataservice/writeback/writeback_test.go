package writeback

import (
	"fmt"
	"io"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"
)

// TestBodyBreaksOff checks that an error that wraps io.EOF is not the end of a body. Otherwise a
// truncated file could be stored.
func TestBodyBreaksOff(t *testing.T) {
	broken := fmt.Errorf("connection lost: %w", io.EOF)
	body := reader{Reader: iotest.ErrReader(broken)}

	_, err := body.WriteTo(io.Discard)
	require.ErrorIs(t, err, broken)
}
