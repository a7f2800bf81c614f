package docs

import (
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tools/chapterdiff/step"
	"gostore/tools/ci"
)

// TestParts checks that each path in chapterdiff's list of parts names a file that the step changes,
// and that no two parts of a step have the same name.
func TestParts(t *testing.T) {
	ci.Only(t)
	watch(t, append(chapters(t), "common", path.Dir(step.PartsFile))...)
	steps, err := step.All(t.Context(), repository)
	require.NoError(t, err)
	for _, s := range steps {
		seen := map[string]bool{}
		for _, part := range s.Parts {
			assert.False(t, seen[part.Name], "%s → %s has two parts with the name %s", s.From, s.To, part.Name)
			seen[part.Name] = true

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

// TestMoves checks that chapterdiff's list of moves names only paths that exist, and has each move
// that git finds. Without the entry, port would not find the file.
func TestMoves(t *testing.T) {
	const from, to = "v11", "v12"
	watch(t, from, to, path.Dir(step.MovesFile))
	moves, err := step.MovesBetween(repository, from, to)
	require.NoError(t, err)

	for _, move := range moves {
		for _, name := range []string{path.Join(from, move.From), path.Join(to, move.To)} {
			_, err := os.Stat(filepath.Join(repository, name))
			assert.NoError(t, err, "%s names %s", step.MovesFile, name)
		}
	}

	s, err := step.Between(t.Context(), repository, from, to)
	require.NoError(t, err)
	for _, f := range s.Files() {
		if f.Moved() {
			listed, _ := moves.Follow(strings.TrimPrefix(f.Old, from+"/"))
			assert.Equal(t, f.New, path.Join(to, listed), "%s lacks the move of %s", step.MovesFile, f.Old)
		}
	}
}
