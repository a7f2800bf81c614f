package course

import (
	"cmp"
	"html/template"
	"regexp"
	"strings"

	"github.com/yuin/goldmark/ast"

	"gostore/tools/console"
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
	case language == "console" || language == "shellsession":
		return p.session(cmp.Or(of, "2"), code)
	case of != "":
		file, _, _ := strings.Cut(of, " ")
		// A host shows the lesson even if the reader has removed that file, or has no git. The code is then not linked.
		if html, err := p.quote(file, newSource(language, code)); err == nil || p.host == nil {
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
func (p *page) session(terminal, code string) (template.HTML, error) {
	type step struct {
		Command, Output template.HTML
		Interrupt       bool
	}
	placeholder := regexp.MustCompile(`&lt;[a-z][\w -]*>`)
	mark := func(text string) template.HTML {
		return template.HTML(placeholder.ReplaceAllString(escape(text), "<var>$0</var>"))
	}
	var steps []step
	for _, s := range console.Steps(terminal, 0, strings.Split(strings.TrimSuffix(code, "\n"), "\n")) {
		steps = append(steps, step{mark(s.Command), mark(strings.Join(s.Want, "\n")), s.Command == console.Interrupt})
	}
	return p.execute("session", map[string]any{"Terminal": terminal, "Steps": steps})
}

// quote renders lines of a file, with a link to their place in the step.
func (p *page) quote(file string, quoted *source) (template.HTML, error) {
	src, err := p.site.source(file)
	if err != nil {
		return "", err
	}
	// The lines are not found if they were taken out of a comment.
	shown, first, decl := quoted, 0, ""
	if before, _, found := strings.Cut("\n"+src.text, "\n"+quoted.text); found {
		shown, first = src, strings.Count(before, "\n")
		decl = src.declAt(first + len(quoted.lines) - 1).name
	}
	name, id, err := p.site.place(file, decl)
	if err != nil {
		return "", err
	}
	lines, err := p.highlight(shown, p.definitionIn(""))
	if err != nil {
		return "", err
	}
	to := p.To(name)
	if id != "" {
		to += "#" + id
	}
	code := strings.Join(lines[first:first+len(quoted.lines)], "")
	return p.execute("quote", map[string]any{"File": file, "To": to, "Go": shown == src, "Code": template.HTML(code)})
}
