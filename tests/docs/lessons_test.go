package docs

import (
	"cmp"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"gostore/tools/console"
	"gostore/tools/docpath"
)

// TestLessons checks that each lesson shows code of its chapter, and leads to the next page.
func TestLessons(t *testing.T) {
	all := chapters(t)
	for i, chapter := range all {
		p := page(t, docpath.Lesson(chapter))
		quoted := slices.DeleteFunc(p.Blocks("go"), func(b Block) bool { return b.Of == "" })
		assert.NotEmpty(t, quoted, "%s quotes no code of the chapter", p.Path)

		if i+1 < len(all) {
			next := path.Base(docpath.Lesson(all[i+1]))
			assert.True(t, strings.Contains(string(p.source), "]("+next+")"), "%s does not link to %s", p.Path, next)
		}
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

// TestLessonsLeadIntoLabs checks what the labs need from a lesson. The store must still run, because its page shows
// them. And terminal 2 must not export that store's settings, because their tests would inherit them.
func TestLessonsLeadIntoLabs(t *testing.T) {
	for _, chapter := range chapters(t) {
		p := page(t, docpath.Lesson(chapter))
		before, _, hasLabs := strings.Cut(string(p.source), "\ngo run ./tools/learn start ")
		assert.True(t, hasLabs, "%s does not start the labs", p.Path)
		assert.False(t, strings.Contains(before, "\n"+console.Interrupt+"\n"), "%s stops the store before the labs", p.Path)

		for _, step := range Steps(p) {
			assert.NotRegexp(t, `^(\.|source|export) `, step.Command, "%s:%d", p.Path, step.Line)
		}
	}
}
