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

	got, err := u.receive(strings.NewReader("abc"))
	require.NoError(t, err)
	require.Equal(t, "abc", string(got.bytes))
	require.Equal(t, 10, cap(got.bytes))
}
