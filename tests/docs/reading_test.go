package docs

import (
	"path"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tools/chapterdiff/step"
	"gostore/tools/ci"
)

// TestParts checks that each path in chapterdiff's list of parts names a file that the step changes.
func TestParts(t *testing.T) {
	ci.Only(t)
	watch(t, append(chapters(t), "common", path.Dir(step.PartsFile))...)
	steps, err := step.All(t.Context(), repository)
	require.NoError(t, err)
	for _, s := range steps {
		for _, part := range s.Parts {
			if part.Name == step.Used {
				continue // it is not in the list
			}
			for _, name := range part.Paths {
				assert.True(t, slices.ContainsFunc(part.Files, func(f step.File) bool { return f.Named(name) }),
					"%s → %s: the step changes nothing in %s, which %s names for the part %s", s.From, s.To, name, step.PartsFile, part.Name)
			}
		}
	}
}
