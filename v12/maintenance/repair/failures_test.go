package repair

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/blobs/plan"
)

// TestReplacedFilesEndFailure checks that a blob does not stay lost after a PUT has replaced its
// corrupt files.
func TestReplacedFilesEndFailure(t *testing.T) {
	var remembered failures
	broken := plan.Blob{Files: []plan.File{{Corrupt: true}}, Undecodable: true}
	remembered.add(&job{Blob: broken})

	for _, stillCorrupt := range []bool{true, false} {
		next := &job{Blob: plan.Blob{Files: []plan.File{{Corrupt: stillCorrupt}}}}
		remembered.attachTo(next)
		require.Equal(t, stillCorrupt, next.Undecodable)
	}
}
