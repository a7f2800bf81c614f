package course

import (
	"html/template"
	"regexp"
	"slices"
	"strconv"

	"github.com/yuin/goldmark/ast"

	"gostore/tools/docpath"
)

// walkthrough returns the page that explains a chapter's step, or nil if there is none. Its sections are the parts of
// the step, in the same order.
func (s *Site) walkthrough(chapter int, language string) (*source, error) {
	if file := twin(docpath.Walkthrough(chapterDir(chapter)), language); s.publishes(file) {
		return s.source(file)
	}
	return nil, nil
}

// explain gives each part its section of a walkthrough, and returns the text before the first section.
func (p *page) explain(src *source, parts []*part) (template.HTML, error) {
	d, err := p.site.document(src)
	if err != nil {
		return "", err
	}
	d.prepareFor(p)
	var intro template.HTML
	text := &intro
	for node := d.tree.FirstChild(); node != nil; node = node.NextSibling() {
		if h, ok := node.(*ast.Heading); ok && h.Level == 2 && len(parts) > 0 && h.NextSibling() != nil {
			parts[0].Minutes = minutesIn(d.textOf(h.NextSibling()))
			parts[0].Anchors = slices.DeleteFunc(slices.Compact([]string{d.ids[h], d.anchors[h]}),
				func(anchor string) bool { return anchor == parts[0].Name })
			text, parts = &parts[0].Text, parts[1:]
			continue
		}
		html, err := d.html(node)
		if err != nil {
			return "", err
		}
		*text += html
	}
	return intro, nil
}

// minutesIn returns the first reading time in a text, or 0.
func minutesIn(text string) (minutes int) {
	if found := regexp.MustCompile(`(\d+) (?:minutes|分钟)`).FindStringSubmatch(text); found != nil {
		minutes, _ = strconv.Atoi(found[1]) // only digits
	}
	return minutes
}
