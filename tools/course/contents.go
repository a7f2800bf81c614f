package course

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"gostore/tools/docpath"
)

// core is the number of chapters that the start page recommends to everyone. The others are optional.
const core = 5

// designPage is the page that ends the course.
const designPage = "design.html"

// contents is the table of contents in one language.
type contents struct {
	Chapters []*chapter
	Design   *link  // follows the last chapter; nil if the guide does not list it
	Help     []link // pages for readers of the course that belong to no chapter
	Manual   []link // pages for operators

	// There are three reading orders.
	course []link // each lesson and its code, and then Design
	tests  []link
	lookup []link // the reference pages
}

// chapter has what the lesson and the README say about a chapter.
type chapter struct {
	Number      int
	Title       string // of the lesson, without its number
	Idea        string
	Minutes     int     // for the lesson
	Lab         int     // minutes for the first lab
	Walkthrough *source // nil if there is none
	Pages       []link  // lesson, code, tests, and the pages of the reference
}

// Core returns the chapters that everyone should read.
func (c *contents) Core() []*chapter { return c.Chapters[:min(core, len(c.Chapters))] }

// Optional returns the chapters after the core.
func (c *contents) Optional() []*chapter { return c.Chapters[len(c.Core()):] }

// coreMinutes returns the time for the lessons and walkthroughs of the core, with one lab each.
func (c *contents) coreMinutes() (sum int) {
	for _, chapter := range c.Core() {
		sum += chapter.Minutes + chapter.Lab + chapter.walkthroughMinutes()
	}
	return sum
}

func (c *chapter) walkthroughMinutes() int {
	if c.Walkthrough == nil {
		return 0
	}
	return minutesIn(c.Walkthrough.text)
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

	// The guide lists the other pages of the course.
	guide, err := s.source(twin("docs/README.md", language))
	if err != nil {
		return nil, err
	}

	c.Help = []link{{guide.title(), nameOf(guide.file)}}
	for _, listed := range pagesIn(guide.text) {
		if listed.To == designPage {
			c.Design = &listed
			c.course = append(c.course, listed)
		} else {
			c.Help = append(c.Help, listed)
		}
	}

	manual, err := s.source(twin("docs/manual.md", language))
	if err != nil {
		return nil, err
	}
	c.Manual = append([]link{{manual.title(), nameOf(manual.file)}}, pagesIn(manual.text)...)

	c.lookup = slices.Concat(c.lookup, c.Help, c.Manual)
	return c, nil
}

// pagesIn returns the pages of docs/ that are alone in the first cell of a table's row.
func pagesIn(markdown string) (pages []link) {
	row := regexp.MustCompile(`(?m)^\| \[([^]]+)\]\(([\w-]+\.md)\) \|`)
	for _, found := range row.FindAllStringSubmatch(markdown, -1) {
		pages = append(pages, link{found[1], nameOf(path.Join("docs", found[2]))})
	}
	return pages
}

func (c *contents) addChapter(p *page, n int) (err error) {
	var pages [3]*source
	for i, file := range []string{"README.md", docpath.Lesson(chapterDir(n)), docpath.Reference(chapterDir(n))} {
		if pages[i], err = p.site.source(twin(file, p.Language)); err != nil {
			return err
		}
	}
	readme, lesson, reference := pages[0], pages[1], pages[2]
	chapter := &chapter{
		Number:  n,
		Title:   lesson.subject(),
		Idea:    capitalized(readme.find(fmt.Sprintf(`(?m)^\| \[%d\]\(.*?\) \| (.*) \|$`, n))),
		Minutes: minutesIn(lesson.find(` · (.*)`)),
		Pages: []link{
			{p.T("lesson"), nameOf(lesson.file)}, {p.T("code"), stepPage(n, false)},
			{p.T("tests"), stepPage(n, true)}, {p.T("reference"), nameOf(reference.file)},
		},
	}
	if chapter.Title == "" || chapter.Idea == "" || chapter.Minutes == 0 {
		return fmt.Errorf("chapter %d needs a title and a reading time in %s, and a row in %s", n, lesson.file, readme.file)
	}
	all, err := p.site.labsOf(n)
	if err != nil {
		return err
	}
	if len(all.Labs) > 0 {
		chapter.Lab = all.Labs[0].Minutes
	}
	if chapter.Walkthrough, err = p.site.walkthrough(n, p.Language); err != nil {
		return err
	}
	code := link{p.stepTitle(n, false), stepPage(n, false)}
	if chapter.Walkthrough != nil {
		code.Title, chapter.Pages[1].Title = chapter.Walkthrough.title(), p.T("walkthrough")
	}
	c.Chapters = append(c.Chapters, chapter)
	c.course = append(c.course, link{lesson.title(), nameOf(lesson.file)}, code)
	c.tests = append(c.tests, link{p.stepTitle(n, true), stepPage(n, true)})
	c.lookup = append(c.lookup, link{reference.title(), nameOf(reference.file)})
	return c.addProductReferences(p, chapter)
}

// addProductReferences adds the further pages of a chapter's reference to its menu, and to the
// reading order that the search follows.
func (c *contents) addProductReferences(p *page, to *chapter) error {
	for _, file := range docpath.ProductReferences(chapterDir(to.Number)) {
		reference, err := p.site.source(twin(file, p.Language))
		if err != nil {
			return err
		}

		to.Pages = append(to.Pages, link{reference.title(), nameOf(file)})
		c.lookup = append(c.lookup, link{reference.title(), nameOf(file)})
	}
	return nil
}

// title returns the first heading of a Markdown file.
func (s *source) title() string { return s.find(`^# (.*)`) }

// subject returns the title after its colon, such as "Operations" for "Chapter 12: operations".
func (s *source) subject() string { return capitalized(s.find(`^# .*?(?:: |：)(.*)`)) }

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
