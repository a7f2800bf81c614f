package docs

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tools/chapterdiff/step"
	"gostore/tools/docpath"
	"gostore/tools/gosource"
)

// walkthroughs runs a subtest for the walkthrough of each chapter.
func walkthroughs(t *testing.T, test func(t *testing.T, chapter int, file string)) {
	t.Helper()
	for i, chapter := range chapters(t) {
		t.Run(chapter, func(t *testing.T) { test(t, i+1, docpath.Walkthrough(chapter)) })
	}
}

// TestWalkthroughs checks that a walkthrough has the first parts of its step, and that its reading times add up.
func TestWalkthroughs(t *testing.T) {
	watch(t, filepath.Dir(step.PartsFile))
	walkthroughs(t, func(t *testing.T, chapter int, file string) {
		from, to := fmt.Sprint("v", chapter-1), fmt.Sprint("v", chapter)
		listed, err := step.Listed(repository, from, to)
		require.NoError(t, err)
		for language, file := range map[string]string{"en": file, "zh": twin(file)} {
			text := string(page(t, file).source)
			parts, total := strings.Split(text, "\n## "), 0
			assert.Contains(t, parts[0], "(../lessons/"+filepath.Base(file)+"#", "%s must first point to the labs", file)
			require.LessOrEqual(t, len(parts)-1, len(listed), "%s has more parts than %s", file, step.PartsFile)
			for i, part := range listed[:len(parts)-1] {
				p := parse(file, []byte("## "+parts[i+1]))
				assert.Equal(t, part.Title.In(language), p.Sections[1].Heading, "the title in %s", step.PartsFile)
				assert.Contains(t, p.Sections[1].Spans,
					fmt.Sprint("go run ./tools/chapterdiff ", from, " ", to, " ", part.Name))
				checkPart(t, p)
				total += minutesIn(p.Sections[1].Prose)
			}
			assert.Equal(t, total, minutesIn(parts[0]), "%s: the sum of the parts' minutes", file)
		}
	})
}

// checkPart checks the code in a part of a walkthrough, which was parsed as a page of its own.
func checkPart(t *testing.T, p *Page) {
	t.Helper()
	where := p.Path + ": " + p.Sections[1].Heading

	for _, b := range p.Blocks("go") {
		assert.NotEmpty(t, b.Of, "%s shows Go that is not compared with the source", where)
	}

	for _, b := range p.Blocks("go", "diff") {
		for _, line := range b.Lines {
			comment := strings.TrimPrefix(line, gosource.Code(line))
			assert.False(t, isChinese(p.Path) && isEnglish(comment), "%s has an English comment: %s", where, comment)
		}
	}
}

// isEnglish reports whether a comment has a word in lower case and no Chinese. "// POST" is neither language.
func isEnglish(comment string) bool {
	return regexp.MustCompile(`\b[a-z]{2,}`).MatchString(comment) && !regexp.MustCompile(`\p{Han}`).MatchString(comment)
}

// minutesIn returns the first reading time in a text, or 0.
func minutesIn(text string) (minutes int) {
	if found := regexp.MustCompile(`(\d+) +(?:minutes|分钟)`).FindStringSubmatch(text); found != nil {
		minutes, _ = strconv.Atoi(found[1]) // only digits
	}
	return minutes
}

// TestPicturesAreShown checks that no picture is left behind when a page drops it.
func TestPicturesAreShown(t *testing.T) {
	all := pages(t)
	pictures, err := filepath.Glob(filepath.Join(repository, "docs/pictures/*.svg"))
	require.NoError(t, err)
	for _, picture := range pictures {
		link := "pictures/" + filepath.Base(picture) + ")"
		assert.True(t, slices.ContainsFunc(all, func(p *Page) bool { return strings.Contains(string(p.source), link) }),
			"no page shows %s", filepath.Base(picture))
	}
}
