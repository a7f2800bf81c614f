package course

import (
	"bytes"
	"fmt"
	"html/template"
	"path"
	"slices"
	"strconv"
	"strings"
)

// page is a page while it is being rendered. Its exported fields and methods are for the templates.
type page struct {
	Language string
	Name     string // its English address
	Kind     string // start, lesson, reference, step, source, search
	Title    string
	Chapter  *chapter // that the page belongs to, or nil
	Sections []link   // of this page, for the table of contents
	Body     template.HTML
	Labs     template.HTML // below a lesson
	Figure   string        // the address of the script that replaces a picture, or ""
	Tips     []string      // the style sheets with the doc comments of names on this page
	Contents *contents

	site  *Site
	texts map[string]string
	host  *Host // nil for a page of the site
}

// link is a title and the name of a page, or "#" and an ID.
type link struct{ Title, To string }

func (s *Site) newPage(language, name string) (*page, error) {
	texts, err := s.texts(language)
	return &page{Language: language, Name: name, site: s, texts: texts}, err
}

// render returns a complete page. fill sets its kind, title and body.
func (s *Site) render(language, name string, fill func(*page) error) ([]byte, error) {
	p, err := s.newPage(language, name)
	if err != nil {
		return nil, err
	}
	if p.Contents, err = s.contents(language); err != nil {
		return nil, err
	}
	if err := fill(p); err != nil {
		return nil, err
	}
	var out bytes.Buffer
	err = s.templates.ExecuteTemplate(&out, "page", p)
	return out.Bytes(), err
}

// execute runs a template on data.
func (p *page) execute(name string, data any) (template.HTML, error) {
	var out strings.Builder
	err := p.site.templates.ExecuteTemplate(&out, name, p.With(data))
	return template.HTML(out.String()), err
}

// T returns a text of assets/text.json, with {0}, {1} … replaced.
func (p *page) T(key string, values ...any) string {
	text := p.texts[key]
	for i, value := range values {
		text = strings.ReplaceAll(text, "{"+strconv.Itoa(i)+"}", fmt.Sprint(value))
	}
	return text
}

// At returns the link to an address.
func (p *page) At(address string) string {
	if p.host != nil {
		return p.host.Link(address)
	}
	return relative(in(p.Language, p.Name), address)
}

// To returns the link to a page in the language of this one.
func (p *page) To(name string) string { return p.At(in(p.Language, name)) }

// Other returns the language that this page is not in.
func (p *page) Other() string { return other(p.Language) }

// Twin returns the link to this page in the other language.
func (p *page) Twin() string { return p.At(in(p.Other(), p.Name)) }

// Entry returns what the table of contents shows for a page.
func (p *page) Entry(l link) map[string]any {
	return map[string]any{
		"Title": l.Title, "Name": l.To, "To": p.To(l.To), "Current": l.To == p.Name, "Sections": p.Sections,
	}
}

// Neighbor returns the page that comes offset pages after this one in reading order, or nil.
func (p *page) Neighbor(offset int) *link {
	for _, order := range [][]link{p.Contents.course, p.Contents.tests, p.Contents.lookup} {
		i := slices.IndexFunc(order, func(l link) bool { return l.To == p.Name })
		if i >= 0 && i+offset >= 0 && i+offset < len(order) {
			return &order[i+offset]
		}
	}
	return nil
}

func (p *page) start() error {
	p.Kind, p.Title = "start", p.T("start_title")
	type row struct {
		*chapter
		Duration string // for its code
	}
	var rows []row
	for _, c := range p.Contents.Chapters {
		duration := p.T("minutes", c.walkthroughMinutes())
		if c.Walkthrough == nil {
			s, err := p.site.step(c.Number)
			if err != nil {
				return err
			}
			duration = p.duration(s, false)
		}
		rows = append(rows, row{c, duration})
	}
	var err error
	p.Body, err = p.execute("start", map[string]any{
		"Core": rows[:len(p.Contents.Core())], "Optional": rows[len(p.Contents.Core()):],
		"Hours": (p.Contents.coreMinutes() + 59) / 60, "Repository": p.site.Repository,
	})
	return err
}

// With returns the argument of a template: the page as .P and data as .D.
func (p *page) With(data any) map[string]any { return map[string]any{"P": p, "D": data} }

// file shows a file of the repository.
func (p *page) file(file string) error {
	src, err := p.site.source(file)
	if err != nil {
		return err
	}
	if path.Ext(file) == ".md" {
		return p.document(src)
	}
	p.Kind, p.Title, p.Chapter = "source", file, p.Contents.chapter(chapterOf(file))
	lines, err := p.highlight(src, p.definitionIn(file))
	if err != nil {
		return err
	}
	var code strings.Builder
	for _, d := range src.decls {
		code.WriteString(anchored(d.name, strings.Join(lines[d.from:d.to], "")))
	}
	p.Body, err = p.execute("source", map[string]any{
		"Above": above(file), "Name": path.Base(file), "Code": template.HTML(code.String()),
	})
	return err
}

// directory lists the directories and files in dir.
func (p *page) directory(dir string) error {
	files, err := p.site.files()
	if err != nil {
		return err
	}
	p.Kind, p.Title, p.Chapter = "source", dir, p.Contents.chapter(chapterOf(dir))
	prefix := dir + "/"
	if dir == "." {
		p.Title, prefix = p.T("all_files"), ""
	}
	var dirs, entries []link
	for _, file := range files {
		below, ok := strings.CutPrefix(file, prefix)
		if top, rest := split(below); ok && rest != "" {
			dirs = append(dirs, link{top + "/", p.To(directoryPage(prefix + top))})
		} else if ok {
			entries = append(entries, link{top, p.toFile(file)})
		}
	}
	slices.SortStableFunc(dirs, func(a, b link) int { return chapterOf(a.Title) - chapterOf(b.Title) })
	p.Body, err = p.execute("source", map[string]any{
		"Above": above(dir), "Name": path.Base(p.Title), "Entries": append(slices.Compact(dirs), entries...),
	})
	return err
}

// toFile returns the link to the page that shows a file.
func (p *page) toFile(file string) string { return p.At(p.addressOf(file)) }

// addressOf returns the address of a file of the repository, in the language of this page if the file has none.
func (p *page) addressOf(file string) string {
	switch {
	case isPicture(file):
		return nameOf(file)
	case languageOf(file) != "":
		return in(languageOf(file), nameOf(file))
	}
	return in(p.Language, nameOf(file))
}

// above returns the directories above a file, the root first.
func above(file string) (dirs []link) {
	for dir := path.Dir(file); dir != "."; dir = path.Dir(dir) {
		dirs = append(dirs, link{path.Base(dir), directoryPage(dir)})
	}
	dirs = append(dirs, link{"go-store", directoryPage(".")})
	slices.Reverse(dirs)
	return dirs
}
