package course

import (
	"cmp"
	"html/template"
	"regexp"
	"strings"

	"github.com/yuin/goldmark/ast"

	"gostore/tools/console"
	"gostore/tools/gosource"
)

// codeBlock renders a fenced block. tests/docs/doc.go describes the info strings.
func (d *document) codeBlock(node ast.Node) (template.HTML, error) {
	p, code, info := d.page, string(node.Lines().Value(d.markdown)), ""
	if text := node.(*ast.FencedCodeBlock).Info; text != nil {
		info = string(text.Value(d.markdown))
	}
	if p.host != nil {
		if html, err := p.host.Block(info, code); html != "" || err != nil {
			return html, err
		}
	}
	language, of, _ := strings.Cut(info, " ")
	switch {
	case language == "shellsession":
		return p.session(p.T("terminal_any"), code)
	case language == "console" && of == console.Broken:
		return p.session(p.T("terminal_broken"), code)
	case language == "console":
		return p.session(p.T("terminal", cmp.Or(of, "2")), code)
	case of != "":
		// A host shows the lesson even if the reader has removed that file, or has no git. The code is then not linked.
		if html, err := p.quote(of, newSource(language, code)); err == nil || p.host == nil {
			return html, err
		}
	case language == "sh" && p.site.Repository != "":
		code = regexp.MustCompile(`git clone URL (.*?) *#.*`).ReplaceAllString(code, "git clone "+p.site.Repository+" $1")
	}
	lines, err := p.highlight(newSource(language, code), nil)
	if err != nil {
		return "", err
	}
	return p.execute("block", map[string]any{"Shell": language == "sh", "Code": template.HTML(strings.Join(lines, ""))})
}

// session renders commands and their output.
func (p *page) session(caption, code string) (template.HTML, error) {
	type step struct {
		Command, Output template.HTML
		Interrupt       bool
	}
	placeholder := regexp.MustCompile(`&lt;[a-z][\w -]*>`)
	mark := func(text string) template.HTML {
		return template.HTML(placeholder.ReplaceAllString(escape(text), "<var>$0</var>"))
	}
	var steps []step
	for _, s := range console.Steps("", 0, strings.Split(strings.TrimSuffix(code, "\n"), "\n")) {
		steps = append(steps, step{mark(s.Command), mark(strings.Join(s.Want, "\n")), s.Command == console.Interrupt})
	}
	return p.execute("session", map[string]any{"Caption": caption, "Steps": steps})
}

// quote renders a block that quotes "FILE", "FILE NAME" or "FILE in NAME", with a link to that place in the step.
func (p *page) quote(of string, quoted *source) (template.HTML, error) {
	words := strings.Fields(of)
	src, err := p.site.source(words[0])
	if err != nil {
		return "", err
	}
	d := src.declOf(words[len(words)-1])
	name, id, err := p.site.place(src.file, d.name)
	if err != nil {
		return "", err
	}
	lines, err := p.highlight(quoted, nil)
	if err != nil {
		return "", err
	}
	// Lines that are found in the source get its links. They are not found if a reader has changed them.
	if at, err := gosource.Locate(src.lines[d.from:d.to], quoted.lines); err == nil && quoted.file == "go" {
		linked, err := p.highlight(src, p.definitionIn(""))
		if err != nil {
			return "", err
		}
		for i, line := range at {
			if line >= 0 {
				lines[i] = withComment(linked[d.from+line], quoted.lines[i])
			}
		}
	}
	to := p.To(name)
	if id != "" {
		to += "#" + id
	}
	return p.execute("quote", map[string]any{
		"File": src.file, "To": to, "Go": d.name != "", "Code": template.HTML(strings.Join(lines, "")),
	})
}

// withComment replaces the comment in a highlighted line of the source by the one that a page gives the line.
func withComment(highlighted, quoted string) string {
	code, _, _ := strings.Cut(highlighted, "<i>//")
	code = strings.TrimRight(code, " \t\n")
	if comment := strings.TrimSuffix(strings.TrimPrefix(quoted, gosource.Code(quoted)), "\n"); comment != "" {
		code += "<i>" + escape(comment) + "</i>"
	}
	return code + "\n"
}
