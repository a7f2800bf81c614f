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

	"gostore/tools/console"
)

// TestLessons checks that each lesson shows code of its chapter, and leads to the next page.
func TestLessons(t *testing.T) {
	found, err := filepath.Glob(filepath.Join(repository, "docs", "lesson*.md"))
	require.NoError(t, err)
	require.NotEmpty(t, found)
	for i := range found {
		name := fmt.Sprintf("lesson%d.md", i+1)
		content, err := os.ReadFile(filepath.Join(repository, "docs", name))
		require.NoError(t, err)

		p := page(t, "docs/"+name)
		quoted := slices.DeleteFunc(p.Blocks("go"), func(b Block) bool { return b.Of == "" })
		assert.NotEmpty(t, quoted, "%s quotes no code of the chapter", name)

		next := fmt.Sprintf("lesson%d.md", i+2)
		if i+1 == len(found) {
			next = fmt.Sprintf("v%d.md", i+2)
		}
		assert.True(t, i+1 == len(chapters(t)) || strings.Contains(string(content), "]("+next+")"), "%s does not link to %s",
			name, next)
	}
}

// TestCaptions checks that the text says what GitHub hides, whenever it changes: the file of quoted code, and the
// terminal for a command.
func TestCaptions(t *testing.T) {
	for _, p := range pages(t) {
		lines, end, file, terminal := strings.Split(string(p.source), "\n"), 0, "", ""
		for _, b := range p.Blocks("go", "diff", "console") {
			text := strings.ToLower(strings.Join(lines[end:b.Line-2], " "))
			end = b.Line + len(b.Lines)
			if next, _, _ := b.Source(); b.Language != "console" {
				assert.True(t, next == file || strings.Contains(text, next),
					"%s:%d: the text does not name %s", p.Path, b.Line, next)
				file = next
			} else if next := cmp.Or(b.Of, "2"); next != terminal && next != console.Broken {
				terminal = next
				assert.True(t, strings.Contains(text, "terminal "+next) || strings.Contains(text, "终端 "+next),
					"%s:%d: the text does not name terminal %s", p.Path, b.Line, next)
			}
		}
	}
}
