package course

import (
	"html/template"
	"slices"
	"strings"

	"github.com/aymanbagabas/go-udiff/lcs"

	"gostore/tools/chapterdiff/step"
)

// block is a declaration in a diff.
type block struct {
	label string
	html  string
	state string // shown, unchanged or removed; the last two are folded
}

// diff returns a file of a step as HTML, without its imports. A new file is shown whole. Of a changed file, each
// declaration that is new or has changed is shown whole, and the others are folded.
//
// It compares each declaration with the one of the same name. A diff of whole files would match the braces and error
// checks of unrelated functions, and mix them up.
func (p *page) diff(f step.File, where func(*definition) string) (template.HTML, error) {
	before, err := p.pieces(f.Old, nil)
	if err != nil {
		return "", err
	}
	after, err := p.pieces(f.New, where)
	if err != nil {
		return "", err
	}
	if len(after) > 0 && after[0].broken { // a reader is editing it, and there are no declarations to compare
		f.Old, before = "", nil
	}
	var blocks []block
	for _, now := range after {
		b := block{now.label(), strings.Join(now.html, ""), "shown"}
		if i := slices.IndexFunc(before, now.succeeds); i >= 0 {
			b = compare(before[i], now)
			before = slices.Delete(before, i, i+1)
		} else if f.Old != "" {
			b.html = marked("ins", now.html)
		}
		if now.name != "" {
			b.html = anchored(idInStep(f.New, now.name), b.html)
		}
		if b.state == "shown" || len(now.html) > 1 || now.name != "" { // a bare package clause is not worth a fold
			blocks = append(blocks, b)
		}
	}
	for _, old := range before {
		blocks = append(blocks, block{old.label(), marked("del", old.html), "removed"})
	}
	return p.execute("diff", runsOf(blocks))
}

// piece is a declaration with its lines, without the empty ones before it.
type piece struct {
	decl
	text []string // with the same import paths in all chapters
	html []string
}

// pieces returns the declarations of a file other than imports. The file "" has none.
func (p *page) pieces(file string, where func(*definition) string) (pieces []piece, err error) {
	if file == "" {
		return nil, nil
	}
	src, err := p.site.source(file)
	if err != nil {
		return nil, err
	}
	html, err := p.highlight(src, where)
	if err != nil {
		return nil, err
	}
	text := strings.SplitAfter(string(step.WithModule([]byte(src.text), "N")), "\n")
	for _, d := range src.decls {
		for d.from < d.to && text[d.from] == "\n" {
			d.from++
		}
		if !d.imports {
			pieces = append(pieces, piece{d, text[d.from:d.to], html[d.from:d.to]})
		}
	}
	return pieces, nil
}

// label returns what a fold calls the declaration: its name, or the package clause.
func (p piece) label() string {
	if n := len(p.text); n > 0 && strings.HasPrefix(p.text[n-1], "package ") {
		return strings.TrimSpace(p.text[n-1])
	}
	return p.name
}

// succeeds reports whether p is a later version of old: they declare a common name, or both declare none.
func (p piece) succeeds(old piece) bool {
	return p.name == old.name || slices.ContainsFunc(p.symbols, func(s symbol) bool {
		return slices.ContainsFunc(old.symbols, func(o symbol) bool { return o.name == s.name })
	})
}

// compare returns now with its new lines marked, and with the lines that only old has.
func compare(old, now piece) block {
	b, done := block{label: now.label(), state: "unchanged"}, 0
	for _, d := range lcs.DiffLines(old.text, now.text) {
		b.html += strings.Join(now.html[done:d.ReplStart], "")
		b.html += marked("del", old.html[d.Start:d.End]) + marked("ins", now.html[d.ReplStart:d.ReplEnd])
		b.state, done = "shown", d.ReplEnd
	}
	b.html += strings.Join(now.html[done:], "")
	return b
}

func marked(tag string, lines []string) (html string) {
	for _, line := range lines {
		html += "<" + tag + ">" + line + "</" + tag + ">"
	}
	return html
}

// run is a sequence of blocks in the same state.
type run struct {
	State string
	Names []string
	Code  template.HTML
}

func runsOf(blocks []block) (runs []run) {
	for i, b := range blocks {
		if i == 0 || b.state != blocks[i-1].state {
			runs = append(runs, run{State: b.state})
		} else {
			b.html = "\n" + b.html
		}
		last := &runs[len(runs)-1]
		last.Code += template.HTML(b.html)
		if b.label != "" {
			last.Names = append(last.Names, b.label)
		}
	}
	return runs
}
