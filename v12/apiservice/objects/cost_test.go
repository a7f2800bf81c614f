package objects

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
)

// TestSmallUploadNeedsNoCutter checks that a small object cannot wait for a shared buffer, and that
// its own has the capacity to merge all its pieces.
func TestSmallUploadNeedsNoCutter(t *testing.T) {
	u := &Upload{first: es.Record{Object: &es.Metadata{Size: 10}}}

	var stored []byte
	require.NoError(t, u.cut(strings.NewReader("abc"), func(piece []byte) error {
		stored = piece
		return nil
	}))
	require.Equal(t, "abc", string(stored))
	require.Equal(t, 10, cap(stored))
}
