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
	"gostore/tools/gosource"
)

const (
	maxWalkthrough = 2500 // words, without code
	maxReference   = 1200 // words
	maxMinutes     = 20   // for a part
	maxExcerpt     = 15   // lines at a time
	minShown       = 20   // lines in the excerpts of a part
	maxShown       = 40
)

// walkthroughs runs a subtest for the walkthrough of each chapter.
func walkthroughs(t *testing.T, test func(t *testing.T, chapter int, file string)) {
	t.Helper()
	for i, chapter := range chapters(t) {
		t.Run(chapter, func(t *testing.T) { test(t, i+1, step.Walkthrough(chapter)) })
	}
}

// TestWalkthroughs checks that a walkthrough is short, has the first parts of its step, and that each part is complete.
func TestWalkthroughs(t *testing.T) {
	watch(t, filepath.Dir(step.PartsFile))
	walkthroughs(t, func(t *testing.T, chapter int, file string) {
		from, to := fmt.Sprint("v", chapter-1), fmt.Sprint("v", chapter)
		listed, err := step.Listed(repository, from, to)
		require.NoError(t, err)
		for language, file := range map[string]string{"en": file, "zh": twin(file)} {
			text := string(page(t, file).source)
			prose := regexp.MustCompile("(?ms)^```.*?^```").ReplaceAllString(text, "")
			assert.LessOrEqual(t, len(strings.Fields(prose)), maxWalkthrough, "words of %s", file)
			parts, total := strings.Split(text, "\n## "), 0
			assert.Contains(t, parts[0], fmt.Sprintf("(lesson%d.md#", chapter), "%s must first point to the labs", file)
			require.Contains(t, []int{3, 4}, len(parts)-1, "parts of %s", file)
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

// checkPart checks a part of a walkthrough, which was parsed as a page of its own.
func checkPart(t *testing.T, p *Page) {
	t.Helper()
	where, minutes := p.Path+": "+p.Sections[1].Heading, minutesIn(p.Sections[1].Prose)
	assert.True(t, minutes > 0 && minutes <= maxMinutes, "%s takes %d minutes", where, minutes)
	assert.NotEmpty(t, p.Sections[1].Tables, "%s does not begin with a table of names", where)
	assert.True(t, strings.Contains(string(p.source), "<details>"), "%s asks no question", where)
	assert.Len(t, bugsOf(t, p), 1, "%s: bugs", where)
	last := headings(p, 3)[max(len(headings(p, 3))-2, 0):]
	assert.Contains(t, []string{"Put the bug back, What can wait", "重现 bug, 可以以后再看"}, strings.Join(last, ", "), where)

	shown := 0
	for _, b := range p.Blocks("go") {
		assert.NotEmpty(t, b.Of, "%s shows Go that is not compared with the source", where)
		assert.LessOrEqual(t, len(b.Lines), maxExcerpt, "%s: lines of %s", where, b.Of)
		shown += len(b.Lines)
	}
	assert.True(t, shown >= minShown && shown <= maxShown, "%s shows %d lines of code", where, shown)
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

func headings(p *Page, level int) (list []string) {
	for _, s := range p.Sections {
		if s.Level == level {
			list = append(list, s.Heading)
		}
	}
	return list
}

// TestReferences checks that a reference page is short, and has the same sections as the others.
func TestReferences(t *testing.T) {
	walkthroughs(t, func(t *testing.T, chapter int, _ string) {
		file := fmt.Sprintf("docs/v%d.md", chapter)
		assert.LessOrEqual(t, len(strings.Fields(string(page(t, file).source))), maxReference, "words of %s", file)
		assert.Equal(t,
			[]string{"Requests", "Settings", "Guarantees and limits", "What production does", "Open questions"},
			headings(page(t, file), 2))
		assert.Equal(t, []string{"请求", "配置", "保证与限制", "生产系统怎么做", "留给你的问题"}, headings(page(t, twin(file)), 2))
	})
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
