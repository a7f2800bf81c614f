package docs

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const (
	maxWords  = 1500 // so that a lesson can be read in one sitting
	maxQuoted = 25   // lines of code at a time
)

// TestLessons checks that each lesson is short, shows code of its chapter, and leads to the next page.
func TestLessons(t *testing.T) {
	found, err := filepath.Glob(filepath.Join(repository, "docs", "lesson*.md"))
	require.NoError(t, err)
	require.NotEmpty(t, found)
	for i := range found {
		name := fmt.Sprintf("lesson%d.md", i+1)
		content, err := os.ReadFile(filepath.Join(repository, "docs", name))
		require.NoError(t, err)
		assert.LessOrEqual(t, len(strings.Fields(string(content))), maxWords, "words of %s", name)

		p := page(t, "docs/"+name)
		quoted := slices.DeleteFunc(p.Blocks("go"), func(b Block) bool { return b.Of == "" })
		assert.NotEmpty(t, quoted, "%s quotes no code of the chapter", name)
		for _, b := range quoted {
			assert.LessOrEqual(t, len(b.Lines), maxQuoted, "%s:%d: lines of code", name, b.Line)
		}
		next := fmt.Sprintf("lesson%d.md", i+2)
		if i+1 == len(found) {
			next = fmt.Sprintf("v%d.md", i+2)
		}
		assert.True(t, i+1 == len(chapters(t)) || strings.Contains(string(content), "]("+next+")"), "%s does not link to %s",
			name, next)
	}
}

// TestCaptions checks that the text says what GitHub hides: the file of a quoted function, and the terminal for a
// command whenever it changes.
func TestCaptions(t *testing.T) {
	for _, p := range pages(t) {
		lines, end, terminal := strings.Split(string(p.source), "\n"), 0, ""
		for _, b := range p.Blocks("go", "console") {
			text := strings.ToLower(strings.Join(lines[end:b.Line-2], " "))
			end = b.Line + len(b.Lines)
			if file, _, _ := strings.Cut(b.Of, " "); b.Language == "go" {
				assert.True(t, strings.Contains(text, file), "%s:%d: the text does not name %s", p.Path, b.Line, file)
			} else if next := cmp.Or(b.Of, "2"); next != terminal {
				terminal = next
				assert.True(t, strings.Contains(text, "terminal "+next) || strings.Contains(text, "终端 "+next),
					"%s:%d: the text does not name terminal %s", p.Path, b.Line, next)
			}
		}
	}
}
