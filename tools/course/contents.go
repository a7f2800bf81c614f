package course

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
)

// contents is the table of contents in one language.
type contents struct {
	Chapters  []*chapter
	Reference []link // pages that belong to no chapter

	// There are three reading orders.
	course []link // each lesson, and then its code
	tests  []link
	lookup []link // the reference pages
}

// chapter has what the lesson and the README say about a chapter.
type chapter struct {
	Number  int
	Title   string // of the lesson, without its number
	Idea    string
	Minutes string // for the lesson
	Pages   []link // lesson, code, tests, reference
}

// chapter returns the chapter with a number, or nil.
func (c *contents) chapter(number int) *chapter {
	if number < 1 || number > len(c.Chapters) {
		return nil
	}
	return c.Chapters[number-1]
}

// chapterWith returns the chapter that has a page, or nil.
func (c *contents) chapterWith(name string) *chapter {
	for _, chapter := range c.Chapters {
		if slices.ContainsFunc(chapter.Pages, func(l link) bool { return l.To == name }) {
			return chapter
		}
	}
	return nil
}

func (s *Site) readContents(language string) (*contents, error) {
	p, err := s.newPage(language, "")
	if err != nil {
		return nil, err
	}
	dirs, err := s.chapters()
	if err != nil {
		return nil, err
	}
	c := &contents{course: []link{{p.T("start"), "index.html"}}}
	for i := range dirs {
		if err := c.addChapter(p, i+1); err != nil {
			return nil, err
		}
	}
	// The guide names the other pages, in the best order.
	guide, err := s.source(twin("docs/README.md", language))
	if err != nil {
		return nil, err
	}
	c.Reference = []link{{guide.title(), nameOf(guide.file)}}
	for _, found := range regexp.MustCompile(`(?m)^\| \[(.+?)\]\((\w+\.md)\) \|`).FindAllStringSubmatch(guide.text, -1) {
		if name := nameOf(path.Join("docs", found[2])); c.chapterWith(name) == nil {
			c.Reference = append(c.Reference, link{found[1], name})
		}
	}
	c.lookup = append(c.lookup, c.Reference...)
	return c, nil
}

func (c *contents) addChapter(p *page, n int) error {
	var pages [3]*source
	for i, file := range []string{"README.md", fmt.Sprintf("docs/lesson%d.md", n), fmt.Sprintf("docs/v%d.md", n)} {
		var err error
		if pages[i], err = p.site.source(twin(file, p.Language)); err != nil {
			return err
		}
	}
	readme, lesson, reference := pages[0], pages[1], pages[2]
	chapter := &chapter{
		Number:  n,
		Title:   capitalized(lesson.find(`^# .*?(?:: |：)(.*)`)),
		Idea:    capitalized(readme.find(fmt.Sprintf(`(?m)^\| \[%d\]\(.*?\) \| (.*) \|$`, n))),
		Minutes: lesson.find(` · (\d+) (?:minutes|分钟)`),
		Pages: []link{
			{p.T("lesson"), nameOf(lesson.file)}, {p.T("code"), stepPage(n, false)},
			{p.T("tests"), stepPage(n, true)}, {p.T("reference"), nameOf(reference.file)},
		},
	}
	if chapter.Title == "" || chapter.Idea == "" || chapter.Minutes == "" {
		return fmt.Errorf("chapter %d needs a title and a reading time in %s, and a row in %s", n, lesson.file, readme.file)
	}
	c.Chapters = append(c.Chapters, chapter)
	c.course = append(c.course, link{lesson.title(), nameOf(lesson.file)}, link{p.stepTitle(n, false), stepPage(n, false)})
	c.tests = append(c.tests, link{p.stepTitle(n, true), stepPage(n, true)})
	c.lookup = append(c.lookup, link{reference.title(), nameOf(reference.file)})
	return nil
}

// title returns the first heading of a Markdown file.
func (s *source) title() string { return s.find(`^# (.*)`) }

// find returns the first group of the first match, or "".
func (s *source) find(pattern string) string {
	if found := regexp.MustCompile(pattern).FindStringSubmatch(s.text); found != nil {
		return found[1]
	}
	return ""
}

func capitalized(text string) string {
	for _, first := range text {
		return strings.Replace(text, string(first), strings.ToUpper(string(first)), 1)
	}
	return ""
}
