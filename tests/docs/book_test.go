package docs

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
	"gostore/tools/console"
	"gostore/tools/gosource"
)

// TestBook types the commands that docs/book.md gives in place of those in the book. Each must succeed.
func TestBook(t *testing.T) {
	t.Parallel()
	skipOnDocker(t)
	sections := page(t, "docs/book.md").Sections
	for i, s := range sections {
		if !strings.HasPrefix(s.Heading, "Chapter ") {
			continue
		}
		t.Run(s.Heading, func(t *testing.T) {
			chapter := "v" + strings.TrimPrefix(s.Heading, "Chapter ")
			ci.Only(t)
			t.Parallel()
			session, err := OpenSession("docs/book.md")
			require.NoError(t, err)
			defer func() { require.NoError(t, session.Close()) }()
			require.Equal(t, "Commands", sections[i+1].Heading)
			rows := sections[i+1].Tables[0].Rows[1:]
			start := console.Step{Terminal: "1", Command: rows[0][1][0], Want: []string{chapter + " is running."}}
			require.NoError(t, session.Do(start))
			require.NoError(t, session.Do(console.Step{Command: `curl() { command curl -f "$@"; }`}))
			for _, row := range rows[1:] {
				command := "{ " + row[1][0] + "; } >/dev/null 2>&1 && echo good"
				require.NoError(t, session.Do(console.Step{Command: command, Want: []string{"good"}}))
			}
		})
	}
}

// TestOurNamesExist checks the tables that map the book's code to ours, so that they notice a renamed function.
func TestOurNamesExist(t *testing.T) {
	for _, cell := range ourCells(t, "docs/book.md") {
		checkNames(t, "docs", cell, nil)
	}
	walkthroughs(t, func(t *testing.T, chapter int, file string) {
		others := goFiles(t, fmt.Sprint("v", chapter), "common") // a walkthrough need not link every file
		for _, cell := range ourCells(t, file) {
			checkNames(t, path.Dir(file), cell, others)
		}
	})
}

// ourCells returns the right column of the tables that stand directly under a heading of level 2.
func ourCells(t *testing.T, file string) (cells []string) {
	t.Helper()
	for _, part := range strings.Split(string(page(t, file).source), "\n## ")[1:] {
		part, _, _ = strings.Cut(part, "\n### ")
		for _, row := range regexp.MustCompile(`(?m)^\|.*\| (.*) \|$`).FindAllStringSubmatch(part, -1) {
			cells = append(cells, row[1])
		}
	}
	require.NotEmpty(t, cells, file)
	return cells
}

// checkNames checks that each identifier in a cell is declared in a file that the cell links, or in one of the others.
// The links begin at dir.
func checkNames(t *testing.T, dir, cell string, others []string) {
	t.Helper()
	var files []string
	for _, link := range regexp.MustCompile(`\]\((\S+\.go)\)`).FindAllStringSubmatch(cell, -1) {
		files = append(files, path.Join(dir, link[1]))
	}
	for _, span := range regexp.MustCompile("`(\\w+(?:\\.\\w+)*)`").FindAllStringSubmatch(cell, -1) {
		found := slices.ContainsFunc(append(files, others...), func(f string) bool { return declares(t, f, span[1]) })
		assert.True(t, found, "%s is not declared: %s", span[1], cell)
	}
}

// declares reports whether name is the file, its package, or the end of "package.Type.Member" for something in it.
func declares(t *testing.T, file, name string) bool {
	t.Helper()
	parsed, err := parser.ParseFile(token.NewFileSet(), filepath.Join(repository, file), nil, 0)
	require.NoError(t, err)
	var names []string
	for _, decl := range parsed.Decls {
		for _, symbol := range gosource.Symbols(decl) {
			names = append(names, symbol.Name)
			for node := range ast.Preorder(decl) {
				if field, ok := node.(*ast.Field); ok {
					for _, ident := range field.Names {
						names = append(names, symbol.Name+"."+ident.Name)
					}
				}
				if _, isFunc := node.(*ast.FuncDecl); isFunc { // parameters are fields too
					break
				}
			}
		}
	}
	return name == parsed.Name.Name || name == path.Base(file) ||
		slices.ContainsFunc(names, func(n string) bool {
			return strings.HasSuffix("."+parsed.Name.Name+"."+n, "."+name)
		})
}

// goFiles returns the Go files below some directories of the repository.
func goFiles(t *testing.T, dirs ...string) (files []string) {
	t.Helper()
	for _, dir := range dirs {
		require.NoError(t, fs.WalkDir(os.DirFS(repository), dir, func(file string, _ fs.DirEntry, err error) error {
			if path.Ext(file) == ".go" {
				files = append(files, file)
			}
			return err
		}))
	}
	return files
}
