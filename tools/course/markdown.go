package course

import (
	"html"
	"html/template"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	tables "github.com/yuin/goldmark/extension/ast"
	"github.com/yuin/goldmark/renderer"
	markup "github.com/yuin/goldmark/renderer/html"
	"github.com/yuin/goldmark/text"
	"github.com/yuin/goldmark/util"
)

// SectionPrefix begins the ID of each heading in a host, so that it cannot collide with the host's own IDs.
const SectionPrefix = "section-"

// Host is a page of another program that shows a Markdown file in a panel. It loads assets/code.css.
type Host struct {
	// Link returns the link from the host to an address of the site, which may end in an anchor.
	Link func(address string) string
	// Block may replace a fenced code block, given its info string. If it returns "", the site renders the block.
	Block func(info, code string) (template.HTML, error)
}

// Embed renders markdown, the text of a file in docs/, for a host. Names in code are not links, so nothing has to wait
// for the type checker.
func (s *Site) Embed(file, markdown string, host Host) (template.HTML, error) {
	p, err := s.newPage(languageOf(file), nameOf(file))
	if err != nil {
		return "", err
	}
	p.host = &host

	d := parse(file, markdown)
	if err := s.shareIDs(d); err != nil {
		return "", err
	}
	return d.render(p)
}

// document shows a Markdown file.
func (p *page) document(src *source) error {
	p.Kind, p.Title, p.Chapter = "reference", src.title(), p.Contents.chapterWith(p.Name)
	if p.Chapter != nil && p.Chapter.Pages[0].To == p.Name {
		p.Kind = "lesson"
	}
	d, err := p.site.document(src)
	if err != nil {
		return err
	}
	for _, h := range d.headings {
		if h.Level == 2 {
			p.Sections = append(p.Sections, link{d.textOf(h), "#" + d.ids[h]})
		}
	}
	if p.Body, err = d.render(p); err != nil || p.Kind != "lesson" {
		return err
	}
	return p.addLabs()
}

// document is a parsed Markdown file. Its methods render the nodes that goldmark does not render as we want.
type document struct {
	file     string
	markdown []byte
	tree     ast.Node
	headings []*ast.Heading
	anchors  map[*ast.Heading]string // as on GitHub; links in Markdown use them
	ids      map[*ast.Heading]string // the anchors of the English twin
	page     *page
}

// document parses a file for the site.
func (s *Site) document(src *source) (*document, error) {
	// The line below the title has links for readers on GitHub. The site has its own, and keeps only the reading time.
	links := regexp.MustCompile(`(?m)^\[(?:中文|English)\]\(.*?\)(?: · (\d+ \S+))?.*`)
	d := parse(src.file, links.ReplaceAllString(src.text, "$1"))
	return d, s.shareIDs(d)
}

// shareIDs gives the headings of a Chinese document the IDs of its English twin, so switching keeps the place.
func (s *Site) shareIDs(d *document) error {
	if languageOf(d.file) != "zh" {
		return nil
	}
	src, err := s.source(twin(d.file, "en"))
	if err != nil {
		return err
	}
	english := parse(src.file, src.text)
	d.ids = map[*ast.Heading]string{}
	for i, h := range d.headings {
		d.ids[h] = d.anchors[h]
		if i < len(english.headings) { // tests/docs checks that twins have the same headings
			d.ids[h] = english.anchors[english.headings[i]]
		}
	}
	return nil
}

func parse(file, markdown string) *document {
	d := &document{file: file, markdown: []byte(markdown), anchors: map[*ast.Heading]string{}}
	d.tree = d.goldmark().Parser().Parse(text.NewReader(d.markdown))
	seen := map[string]int{}
	for node := d.tree.FirstChild(); node != nil; node = node.NextSibling() {
		if h, ok := node.(*ast.Heading); ok {
			anchor := anchorOf(d.textOf(h))
			if seen[anchor]++; seen[anchor] > 1 {
				anchor += "-" + strconv.Itoa(seen[anchor]-1)
			}
			d.headings, d.anchors[h] = append(d.headings, h), anchor
		}
	}
	d.ids = d.anchors
	return d
}

func (d *document) goldmark() goldmark.Markdown {
	return goldmark.New(
		goldmark.WithExtensions(extension.NewTable(extension.WithTableCellAlignMethod(extension.TableCellAlignAttribute))),
		goldmark.WithRendererOptions(
			markup.WithUnsafe(), // the pages are part of the repository, like this program
			renderer.WithNodeRenderers(util.Prioritized(d, 0))))
}

func (d *document) render(p *page) (template.HTML, error) {
	d.prepareFor(p)
	return d.html(d.tree)
}

func (d *document) prepareFor(p *page) {
	d.page = p
	_ = ast.Walk(d.tree, func(node ast.Node, entering bool) (ast.WalkStatus, error) {
		if entering {
			d.prepare(node)
		}
		return ast.WalkContinue, nil // never fails
	})
}

// html renders a node, after prepareFor.
func (d *document) html(node ast.Node) (template.HTML, error) {
	var out strings.Builder
	err := d.goldmark().Renderer().Render(&out, d.markdown, node)
	return template.HTML(strings.ReplaceAll(out.String(), "<th></th>", "<td></td>")), err // an empty cell is not a header
}

// prepare changes a node before goldmark renders it.
func (d *document) prepare(node ast.Node) {
	switch node := node.(type) {
	case *tables.Table:
		d.label(node)
	case *ast.Link:
		node.Destination = []byte(d.resolve(string(node.Destination)))
	case *ast.Text:
		// The end of a line becomes a space, which Chinese has neither between words nor after punctuation.
		// The option of goldmark for this also drops the space before **bold** and `code`.
		last, _ := utf8.DecodeLastRune(node.Value(d.markdown))
		if unicode.Is(unicode.Han, last) || strings.ContainsRune("，。：；？！、）”", last) {
			node.SetSoftLineBreak(false)
		}
	}
}

// RegisterFuncs implements [renderer.NodeRenderer].
func (d *document) RegisterFuncs(r renderer.NodeRendererFuncRegisterer) {
	r.Register(ast.KindHeading, d.renderHeading)
	whole := func(render func(ast.Node) (template.HTML, error)) renderer.NodeRendererFunc {
		return func(w util.BufWriter, _ []byte, node ast.Node, entering bool) (ast.WalkStatus, error) {
			if !entering {
				return ast.WalkContinue, nil
			}
			html, err := render(node)
			_, _ = w.WriteString(string(html)) // to memory
			return ast.WalkSkipChildren, err
		}
	}
	r.Register(ast.KindFencedCodeBlock, whole(d.codeBlock))
	r.Register(ast.KindImage, whole(d.picture))
	r.Register(ast.KindHTMLBlock, whole(d.htmlBlock))
}

func (d *document) renderHeading(w util.BufWriter, _ []byte, node ast.Node, entering bool) (ast.WalkStatus, error) {
	h := node.(*ast.Heading)
	tag, id := "h"+strconv.Itoa(h.Level), d.ids[h]
	var out string
	switch {
	case entering:
		out = "<" + tag + ` id="` + d.idOf(id) + `">`
		if d.anchors[h] != id {
			out += `<span id="` + d.idOf(d.anchors[h]) + `"></span>`
		}
	case d.page.host == nil && h.Level > 1:
		out = string(d.page.Switch(id)) + "</" + tag + ">\n"
	default:
		out = "</" + tag + ">\n"
	}
	_, err := w.WriteString(out)
	return ast.WalkContinue, err
}

// idOf returns the ID of the element that an anchor names.
func (d *document) idOf(anchor string) string {
	if d.page.host != nil {
		return SectionPrefix + anchor
	}
	return anchor
}

// Switch returns a link to a heading in the other language. It is for browsers without scripts, where the link at the
// top of the page cannot follow the reader.
func (p *page) Switch(id string) template.HTML {
	return template.HTML(`<noscript> <a lang="` + p.Other() + `" href="` + p.Twin() + "#" + id + `">` + p.T("other") +
		"</a></noscript>")
}

func (d *document) htmlBlock(node ast.Node) (template.HTML, error) {
	href := regexp.MustCompile(`href="([^"]*)"`)
	return template.HTML(href.ReplaceAllStringFunc(string(node.Lines().Value(d.markdown)), func(attribute string) string {
		return `href="` + html.EscapeString(d.resolve(href.FindStringSubmatch(attribute)[1])) + `"`
	})), nil
}

// resolve turns a link to a file or directory of the repository into a link to its page.
func (d *document) resolve(to string) string {
	if strings.Contains(to, ":") {
		return to
	}
	file, anchor, hasAnchor := strings.Cut(to, "#")
	if file == "" {
		return "#" + d.idOf(anchor)
	}
	file = path.Join(path.Dir(d.file), file)
	address := d.page.addressOf(file)
	if info, err := os.Stat(filepath.Join(d.page.site.root, file)); err == nil && info.IsDir() {
		address = in(d.page.Language, directoryPage(file))
	}
	if hasAnchor {
		address += "#" + anchor
	}
	return d.page.At(address)
}

// label prepares a table for a narrow screen. If its rows are too long for one, each becomes a list, in which a cell
// shows the heading of its column.
func (d *document) label(table *tables.Table) {
	const narrow, gap = 64, 2 // in bytes; a Chinese character has three, and is two letters wide
	for row := table.FirstChild(); row != nil; row = row.NextSibling() {
		heading := table.FirstChild().FirstChild()
		for cell := row.FirstChild(); cell != nil; cell, heading = cell.NextSibling(), heading.NextSibling() {
			if label := d.textOf(heading); label != "" && cell != heading {
				cell.SetAttributeString("data-label", label)
			}
		}
		if len(d.textOf(row))+gap*row.ChildCount() > narrow && row.ChildCount() > 2 {
			table.SetAttributeString("class", "long")
		}
	}
}

// textOf returns the text in a node, without markup and without code blocks.
func (d *document) textOf(node ast.Node) string {
	var b strings.Builder
	_ = ast.Walk(node, func(node ast.Node, entering bool) (ast.WalkStatus, error) {
		t, isText := node.(*ast.Text)
		if isText && entering {
			b.Write(t.Value(d.markdown))
		} else if !entering && (isText && t.SoftLineBreak() || node.Type() == ast.TypeBlock) {
			b.WriteByte(' ')
		}
		return ast.WalkContinue, nil // never fails
	})
	return strings.Join(strings.Fields(b.String()), " ")
}

// anchorOf returns the anchor that GitHub gives a heading.
func anchorOf(heading string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == ' ':
			return '-'
		case unicode.IsLetter(r) || unicode.IsDigit(r) || r == '-' || r == '_':
			return unicode.ToLower(r)
		}
		return -1
	}, heading)
}
