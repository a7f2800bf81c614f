package docs

import (
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tools/chapterdiff/step"
	"gostore/tools/ci"
)

// maxPart is how many lines of Go a part of a step may add, so that it can be read in one sitting.
const maxPart = 480

// TestParts checks that chapterdiff shows each step in parts that a reader can finish, and that everything in its
// list exists.
func TestParts(t *testing.T) {
	ci.Only(t)
	watch(t, append(chapters(t), "common", path.Dir(step.PartsFile))...)
	steps, err := step.All(t.Context(), repository)
	require.NoError(t, err)
	for _, s := range steps {
		for _, part := range s.Parts {
			if part.Name == step.Used {
				continue // nobody has to read it
			}
			added := step.Total(part.Files, step.Code).Added
			assert.LessOrEqual(t, added, maxPart, "%s → %s: split the part %s in %s", s.From, s.To, part.Name, step.PartsFile)
			for _, name := range part.Paths {
				assert.True(t, slices.ContainsFunc(part.Files, func(f step.File) bool { return f.Named(name) }),
					"%s → %s: the step changes nothing in %s, which %s names for the part %s", s.From, s.To, name, step.PartsFile, part.Name)
			}
		}
	}
}

// TestSizes compares each step with its budget in CONTRIBUTING.md and with its approximate size in docs/README.md. The
// latter may be off by a tenth or by 100 lines, so that an ordinary fix does not change the page.
func TestSizes(t *testing.T) {
	ci.Only(t)
	watch(t, append(chapters(t), "common", path.Dir(step.PartsFile))...)
	steps, err := step.All(t.Context(), repository)
	require.NoError(t, err)
	for _, s := range steps {
		name, size := s.From+" → "+s.To, step.Total(s.Taught(), step.Code)
		used := step.Total(s.Used(), step.Code).Added
		budget := rowOf(t, "CONTRIBUTING.md", name, 3)
		assert.LessOrEqual(t, size.Added, budget[0], "%s adds more lines than CONTRIBUTING.md allows", name)
		assert.LessOrEqual(t, size.Removed, budget[1], "%s removes more lines than CONTRIBUTING.md allows", name)
		assert.LessOrEqual(t, used, budget[2], "%s uses more lines of common than CONTRIBUTING.md allows", name)
		for _, part := range s.Parts {
			if part.Group.En != "" {
				assert.LessOrEqual(t, step.Total(s.Group(part.Group), step.Code).Added,
					rowOf(t, "CONTRIBUTING.md", part.Group.En, 1)[0], "%q adds more lines than CONTRIBUTING.md allows", part.Group.En)
			}
		}

		shown := rowOf(t, "docs/README.md", name, 3)
		assert.Equal(t, shown, rowOf(t, "docs/zh/README.md", name, 3), "%s in docs/zh/README.md", name)
		for i, lines := range []int{size.Added, size.Removed, used} {
			assert.InDelta(t, lines, shown[i], float64(max(lines/10, 100)), "update %s in docs/README.md and its twin", name)
		}
	}
}

// rowOf returns the n numbers in the table row whose first cell is name.
func rowOf(t *testing.T, file, name string, n int) (numbers []int) {
	t.Helper()
	_, row, _ := strings.Cut(string(page(t, file).source), "| "+name+" |")
	row, _, _ = strings.Cut(row, "\n")
	for cell := range strings.FieldsSeq(strings.NewReplacer(",", "", "|", " ").Replace(row)) {
		number, err := strconv.Atoi(cell)
		require.NoError(t, err, "%s: the row %s", file, name)
		numbers = append(numbers, number)
	}
	require.Len(t, numbers, n, "%s needs a row for %s", file, name)
	return numbers
}
