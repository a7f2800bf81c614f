package course

import (
	"fmt"
	"html"
	"path"
	"slices"
	"strings"

	"github.com/alecthomas/chroma/v2"
	"github.com/alecthomas/chroma/v2/lexers"
)

// snippet is code that can be split into tokens by itself. Most declarations are the same in many chapters, so they are
// split only once.
type snippet struct {
	kind string // the name of a file or a language
	text string
}

// token is a piece of one line. It ends with the newline if it is the last.
type token struct {
	text        string
	open, close string // HTML tags around it
}

func tokenize(s snippet) (tokens []token, err error) {
	lexer := lexers.Get(s.kind)
	if lexer == nil {
		lexer = lexers.Fallback
	}
	all, err := chroma.Tokenise(chroma.Coalesce(lexer), &chroma.TokeniseOptions{State: "root"}, s.text)
	for _, t := range all {
		for line := range strings.Lines(t.Value) {
			open, close := tagsOf(t.Type)
			if strings.HasPrefix(line, "//\t") {
				open = `<i class="table">` // a phone wraps all other lines
			}
			tokens = append(tokens, token{line, open, close})
		}
	}
	return tokens, err
}

// tagsOf uses few colors, and the shortest tags: the largest step has 10,000 lines.
func tagsOf(t chroma.TokenType) (open, close string) {
	switch {
	case t.InCategory(chroma.Comment):
		return "<i>", "</i>"
	case t.InCategory(chroma.Keyword) && t != chroma.KeywordType && t != chroma.KeywordConstant || t == chroma.NameTag:
		return "<b>", "</b>"
	case t.InSubCategory(chroma.LiteralString) || t.InSubCategory(chroma.LiteralNumber):
		return `<span class="s">`, "</span>"
	case t == chroma.GenericInserted:
		return `<span class="plus">`, "</span>"
	case t == chroma.GenericDeleted:
		return `<span class="minus">`, "</span>"
	}
	return "", ""
}

// highlight returns the lines of a file as HTML. If where is not nil, names are links: where says where a definition in
// the repository is shown.
func (p *page) highlight(src *source, where func(*definition) string) (lines []string, err error) {
	var uses map[position]*definition
	if where != nil && p.host == nil && path.Ext(src.file) == ".go" {
		if uses, err = p.uses(src.file); err != nil {
			return nil, err
		}
	}
	kind := path.Base(src.file)
	if path.Ext(kind) == ".go" {
		kind = "go"
	}
	for _, d := range src.decls {
		tokens, err := p.site.tokens(snippet{kind, strings.Join(src.lines[d.from:d.to], "")})
		if err != nil {
			return nil, fmt.Errorf("highlight %s: %w", src.file, err)
		}
		var line strings.Builder
		column := 0
		for _, t := range tokens {
			text, last := strings.CutSuffix(t.text, "\n")
			switch at := (position{len(lines), column}); {
			case uses[at] != nil:
				line.WriteString(uses[at].link(text, where))
			case d.declares(at):
				line.WriteString("<strong>" + text + "</strong>")
			case text != "":
				line.WriteString(t.open + escape(text) + t.close)
			}
			column += len(text)
			if last {
				lines, column = append(lines, line.String()+"\n"), 0
				line.Reset()
			}
		}
	}
	if len(lines) != len(src.lines) {
		return nil, fmt.Errorf("highlight %s: got %d of its %d lines", src.file, len(lines), len(src.lines))
	}
	return lines, nil
}

// uses returns the names that a file uses, and adds their doc comments to the page.
func (p *page) uses(file string) (map[position]*definition, error) {
	names, err := p.site.names()
	if err != nil {
		return nil, err
	}
	if top, _ := split(file); len(names.uses[file]) > 0 && !slices.Contains(p.Tips, tipsOf(top)) {
		p.Tips = append(p.Tips, tipsOf(top))
	}
	return names.uses[file], nil
}

// definitionIn returns where the page of a file finds a definition: in itself, or on the page of another file.
func (p *page) definitionIn(file string) func(*definition) string {
	return func(d *definition) string {
		if d.file == file {
			return "#" + d.decl
		}
		return p.toFile(d.file) + "#" + d.decl
	}
}

// escape is for text between tags, where quotes can stay as they are.
func escape(text string) string {
	return strings.ReplaceAll(strings.ReplaceAll(text, "&", "&amp;"), "<", "&lt;")
}

// anchored makes lines of HTML the target of links, unless id is empty.
func anchored(id, lines string) string {
	if id == "" {
		return lines
	}
	code := strings.TrimLeft(lines, "\n")
	return fmt.Sprintf(`%s<span id="%s">%s</span>`, lines[:len(lines)-len(code)], html.EscapeString(id), code)
}
