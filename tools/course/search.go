package course

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/yuin/goldmark/ast"

	"gostore/tools/chapterdiff/step"
)

// The search is a scan in the browser, in assets/search.js. That is fast enough for a megabyte, and needs no word
// boundaries, which Chinese does not have. The indexes are scripts, because a page from file:// cannot fetch data.

// section is the text below a heading.
type section struct {
	Page    string `json:"page"`
	Heading string `json:"heading"`
	To      string `json:"to"`
	Text    string `json:"text"`
}

// declared is a function, type, constant or variable, in all chapters that have it.
type declared struct {
	Name     string `json:"name"` // package.Name or package.Type.Name
	File     string `json:"file"` // below the chapter, or below the root if there are no chapters
	Decl     string `json:"decl"`
	Text     string `json:"text"` // from the last chapter
	Chapters []int  `json:"chapters,omitempty"`
}

func (p *page) search() (err error) {
	p.Kind, p.Title = "search", p.T("search")
	p.Body, err = p.execute("search", nil)
	return err
}

// pageIndex returns the sections of all pages in a language, in reading order.
func (s *Site) pageIndex(language string) ([]byte, error) {
	c, err := s.contents(language)
	if err != nil {
		return nil, err
	}
	var sections []section
	for _, page := range slices.Concat(c.course[1:], c.lookup) {
		find := s.sectionsOf
		if strings.HasPrefix(page.To, "step") && c.chapterWith(page.To).Walkthrough == nil {
			find = s.partsOf
		}
		found, err := find(page, language)
		if err != nil {
			return nil, err
		}
		sections = append(sections, found...)
	}
	return script("sections", sections)
}

func (s *Site) sectionsOf(page link, language string) (sections []section, err error) {
	src, err := s.source(twin(FileOf(page.To), language))
	if err != nil {
		return nil, err
	}
	d, err := s.document(src)
	if err != nil {
		return nil, err
	}
	for _, h := range d.headings {
		var text []string
		for node := h.NextSibling(); node != nil && node.Kind() != ast.KindHeading; node = node.NextSibling() {
			if node.Kind() == ast.KindFencedCodeBlock {
				text = append(text, string(node.Lines().Value(d.markdown)))
			}
			text = append(text, d.textOf(node))
		}
		sections = append(sections, section{page.Title, d.textOf(h), page.To + "#" + d.ids[h], strings.Join(text, " ")})
	}
	return sections, nil
}

func (s *Site) partsOf(page link, language string) (sections []section, err error) {
	c, err := s.contents(language)
	if err != nil {
		return nil, err
	}
	changed, err := s.step(c.chapterWith(page.To).Number)
	if err != nil {
		return nil, err
	}
	for _, p := range changed.Parts {
		if p.Name != step.Rest && p.Name != step.Used && len(filesOf(p.Files, false)) > 0 {
			sections = append(sections, section{page.Title, p.Title.In(language), page.To + "#" + p.Name, p.About.In(language)})
		}
	}
	return sections, nil
}

// nameIndex returns what the chapters and common declare, without their tests.
func (s *Site) nameIndex() ([]byte, error) {
	files, err := s.files()
	if err != nil {
		return nil, err
	}
	files = slices.DeleteFunc(slices.Clone(files), func(file string) bool {
		return step.File{New: file}.Kind() != step.Code || chapterOf(file) == 0 && !strings.HasPrefix(file, "common/")
	})
	slices.SortStableFunc(files, func(a, b string) int { return cmp.Compare(chapterOf(a), chapterOf(b)) })
	index := map[string]declared{}
	for _, file := range files {
		src, err := s.source(file)
		if err != nil {
			return nil, err
		}
		for _, d := range declaredIn(src) {
			key := d.Name + " " + d.File + " " + d.Decl // a group of constants may begin with another one later
			d.Chapters = append(index[key].Chapters, d.Chapters...)
			index[key] = d
		}
	}
	var names []declared
	for _, key := range slices.Sorted(maps.Keys(index)) {
		names = append(names, index[key])
	}
	return script("names", names)
}

func declaredIn(src *source) (list []declared) {
	file, chapters := src.file, []int(nil)
	if chapter := chapterOf(file); chapter != 0 {
		_, file = split(file)
		chapters = []int{chapter}
	}
	pkg := path.Base(path.Dir(src.file))
	for _, d := range src.decls {
		for _, symbol := range d.symbols {
			list = append(list, declared{pkg + "." + symbol.name, file, d.name, symbol.synopsis, chapters})
		}
	}
	return list
}

func script(variable string, value any) ([]byte, error) {
	data, err := json.Marshal(value)
	return fmt.Appendf(nil, "const %s = %s;\n", variable, data), err
}
