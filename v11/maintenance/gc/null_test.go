package gc

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter11/es"
)

// TestReplacedNullDoesNotCount has a version "null" that was replaced after Sweep had looked. If it counted among those
// to keep, clients would be left with one version too few.
func TestReplacedNullDoesNotCount(t *testing.T) {
	h := &history{store: newStore(0), versions: numbered("bucket/key", 1, 2, 3, 4, 5)}
	null := map[string]string{"X-Amz-Version-Id": "null"}
	h.versions[2].Headers, h.versions[4].Headers = null, null
	want := []es.Metadata{h.versions[1], h.versions[3], h.versions[4]}
	require.NoError(t, h.keeping(3).RunOnce(t.Context()))
	require.Equal(t, want, h.versions)
}
