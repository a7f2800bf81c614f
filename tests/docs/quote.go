package docs

import (
	"fmt"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"gostore/tools/gosource"
)

// Source returns the file and the declaration that a block quotes, and whether it shows only some of its lines.
func (b Block) Source() (file, name string, excerpt bool) {
	file, name, _ = strings.Cut(b.Of, " ")
	name, excerpt = strings.CutPrefix(name, "in ")
	return file, name, excerpt
}

// Quoted returns the current lines for a block of code, nil for a block that quotes nothing. An excerpt cannot be
// updated, so an outdated one is an error.
func Quoted(b Block) ([]string, error) {
	switch file, name, excerpt := b.Source(); {
	case b.Language == "go" && excerpt:
		lines, err := declaration(file, name)
		if err == nil {
			_, err = gosource.Locate(lines, b.Lines)
		}
		return b.Lines, err
	case b.Language == "go" && b.Of != "":
		return declaration(file, name)
	case b.Language == "text" && b.Of != "":
		return b.Lines, contains(b.Of, b.Lines)
	}
	return nil, nil
}

// declaration returns the lines of a declaration with its comment.
func declaration(file, name string) ([]string, error) {
	source, err := os.ReadFile(filepath.Join(repository, file))
	if err != nil {
		return nil, err
	}
	parsed, err := parser.ParseFile(token.NewFileSet(), file, source, parser.ParseComments)
	if err != nil {
		return nil, err
	}
	quoted := gosource.Quote(source, parsed, name)
	if quoted == "" {
		return nil, fmt.Errorf("%s declares no %q", file, name)
	}
	return strings.Split(quoted, "\n"), nil
}

// contains checks that a file has these lines, possibly in a comment.
func contains(file string, lines []string) error {
	source, err := os.ReadFile(filepath.Join(repository, file))
	if err != nil {
		return err
	}
	plain := regexp.MustCompile(`(?m)^//[\t ]?`).ReplaceAllString(string(source), "")
	if !strings.Contains("\n"+plain, "\n"+strings.Join(lines, "\n")+"\n") {
		return fmt.Errorf("%s does not contain these lines", file)
	}
	return nil
}

// Replaced returns the source of a page with the contents of blocks replaced. blocks must be in the
// order of the page.
func Replaced(p *Page, blocks []Block, with [][]string) []byte {
	lines := strings.Split(string(p.source), "\n")
	for i := len(blocks) - 1; i >= 0; i-- {
		from := blocks[i].Line - 1
		rest := append([]string{}, lines[from+len(blocks[i].Lines):]...)
		lines = append(append(lines[:from], with[i]...), rest...)
	}
	return []byte(strings.Join(lines, "\n"))
}
