package docs

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tools/docpath"
)

const (
	phoneWidth  = 358 // pixels: a screen of 390 without its margins
	minFontSize = 12  // pixels on that screen
)

// TestLessonPictures checks that each lesson has a picture, and that its pictures can be read on a
// phone and in dark mode.
func TestLessonPictures(t *testing.T) {
	image := regexp.MustCompile(`!\[[^\]]+\]\(([^)]+\.svg)\)`)
	for _, chapter := range chapters(t) {
		english := docpath.Lesson(chapter)
		for _, lesson := range []string{english, twin(english)} {
			images := image.FindAllStringSubmatch(string(page(t, lesson).source), -1)
			assert.NotEmpty(t, images, "%s has no picture with an alt text", lesson)
			for _, link := range images {
				checkReadable(t, path.Join(path.Dir(lesson), link[1]))
			}
		}
	}
}

func checkReadable(t *testing.T, picture string) {
	t.Helper()
	svg, err := os.ReadFile(filepath.Join(repository, picture))
	require.NoError(t, err)
	assert.Regexp(t, `prefers-color-scheme: ?dark`, string(svg), "%s has no colors for dark mode", picture)

	numbers := func(pattern string) (list []float64) {
		for _, match := range regexp.MustCompile(pattern).FindAllSubmatch(svg, -1) {
			n, err := strconv.ParseFloat(string(match[1]), 64)
			require.NoError(t, err, picture)
			list = append(list, n)
		}
		require.NotEmpty(t, list, "%s has no match for %s", picture, pattern)
		return list
	}
	scale := min(phoneWidth, numbers(`<svg[^>]* width="([\d.]+)"`)[0]) / numbers(`viewBox="\S+ \S+ ([\d.]+)`)[0]
	for _, size := range numbers(`(?:font-size(?:="|: ?)|font:[^;}]*?\b)([\d.]+)(?:px|")`) {
		assert.GreaterOrEqual(t, size*scale, float64(minFontSize), "%s: text of size %v on a phone", picture, size)
	}
}
