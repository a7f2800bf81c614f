package course

import (
	"go/ast"
	"go/doc"
	"go/parser"
	gotoken "go/token"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"gostore/tools/gosource"
)

// source is a text file of the repository.
type source struct {
	file  string // slash-separated, from the root
	text  string
	lines []string // each with its newline
	decls []decl   // every line is in exactly one
}

// decl is a top-level declaration with the comments and empty lines before it. The package clause is one too, and so is
// a whole file that is not Go.
type decl struct {
	name     string   // of its first symbol; "" if it has none
	symbols  []symbol // what it declares
	imports  bool
	broken   bool // it is a whole file with a syntax error
	from, to int  // lines[from:to]
}

// symbol is a declared name.
type symbol struct {
	name     string // Type.Name for a method
	synopsis string // the first sentence of its doc comment
	at       position
}

// position is where a name begins. Both count from 0, and the column counts bytes.
type position struct{ line, column int }

func positionOf(set *gotoken.FileSet, name *ast.Ident) position {
	at := set.PositionFor(name.Pos(), false)
	return position{at.Line - 1, at.Column - 1}
}

func (s *Site) readSource(file string) (*source, error) {
	content, err := os.ReadFile(filepath.Join(s.root, file))
	if err != nil {
		return nil, err
	}
	return newSource(file, string(content)), nil
}

func newSource(file, text string) *source {
	if text != "" && !strings.HasSuffix(text, "\n") {
		text += "\n"
	}
	s := &source{file: file, text: text, lines: slices.Collect(strings.Lines(text))}
	s.decls = []decl{{}}
	if path.Ext(file) == ".go" {
		s.parse()
	}
	s.decls[len(s.decls)-1].to = len(s.lines)
	return s
}

// parse finds the declarations. A file with a syntax error stays in one piece: a reader may be editing it.
func (s *source) parse() {
	set := gotoken.NewFileSet()
	parsed, err := parser.ParseFile(set, s.file, s.text, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		s.decls[0].broken = true
		return
	}
	s.decls[0].to = set.PositionFor(parsed.Name.End(), false).Line
	for _, node := range parsed.Decls {
		from, to := s.decls[len(s.decls)-1].to, set.PositionFor(node.End(), false).Line
		d := decl{symbols: symbolsOf(set, node), from: from, to: to}
		if len(d.symbols) > 0 {
			d.name = d.symbols[0].name
		}
		if general, ok := node.(*ast.GenDecl); ok {
			d.imports = general.Tok == gotoken.IMPORT
		}
		s.decls = append(s.decls, d)
	}
}

func symbolsOf(set *gotoken.FileSet, node ast.Decl) (symbols []symbol) {
	for _, s := range gosource.Symbols(node) {
		symbols = append(symbols, symbol{s.Name, new(doc.Package).Synopsis(s.Doc.Text()), positionOf(set, s.Ident)})
	}
	return symbols
}

// declares reports whether the name of a symbol is at a position.
func (d decl) declares(at position) bool {
	return slices.ContainsFunc(d.symbols, func(s symbol) bool { return s.at == at })
}

// declOf returns the declaration of a name, or an empty one.
func (s *source) declOf(name string) decl {
	for _, d := range s.decls {
		if slices.ContainsFunc(d.symbols, func(s symbol) bool { return s.name == name }) {
			return d
		}
	}
	return decl{}
}

// declAt returns the declaration that has a line, counted from 0.
func (s *source) declAt(line int) decl {
	for _, d := range s.decls {
		if line < d.to {
			return d
		}
	}
	return decl{}
}
