package docs

import (
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tools/chapterdiff/step"
)

// TestPackagesAreListed checks that the READMEs of common, tests and tools list every package below
// them, and that their links work.
func TestPackagesAreListed(t *testing.T) {
	for _, top := range []string{"common", "tests", "tools"} {
		readme := page(t, top+"/README.md")
		checkLinks(t, readme)

		listed := listedIn(string(readme.source))
		for dir := range packagesBelow(t, top) {
			assert.True(t, listed[dir], "no table in %s lists %s", readme.Path, dir)
		}
	}
}

// TestProgramsAreListedApart checks that tools/README.md has under "Programs" exactly what a reader
// can run.
func TestProgramsAreListedApart(t *testing.T) {
	readme := page(t, "tools/README.md")
	programs, _, _ := strings.Cut(string(readme.source), "\n## Packages\n")
	listed := listedIn(programs)

	for dir, isProgram := range packagesBelow(t, "tools") {
		assert.Equal(t, isProgram, listed[dir], "whether %s lists %s as a program", readme.Path, dir)
	}
}

// TestLayoutIsShown checks that the table in chapter 12's README links to every directory at the top,
// and to every package.
func TestLayoutIsShown(t *testing.T) {
	const chapter = "v12"
	files, err := step.List(t.Context(), filepath.Join(repository, chapter))
	require.NoError(t, err)
	watch(t, chapter)

	dirs := packagesBelow(t, chapter)
	delete(dirs, ".")
	for _, file := range files {
		if top, _, isBelow := strings.Cut(file, "/"); isBelow {
			dirs[top] = true
		}
	}

	for _, name := range []string{"README.md", "README.zh.md"} {
		readme := page(t, path.Join(chapter, name))
		rows := regexp.MustCompile(`(?m)^\|.*`).FindAllString(string(readme.source), -1)
		table := strings.Join(rows, "\n")
		for dir := range dirs {
			assert.True(t, strings.Contains(table, "]("+dir+")"), "the table in %s lacks %s", readme.Path, dir)
		}
	}
}

// listedIn returns the directories that the first cells of tables link to, or to a Go file in them.
func listedIn(markdown string) map[string]bool {
	firstCell := regexp.MustCompile(`(?m)^\|[^|]*`)
	link := regexp.MustCompile(`\]\((.*?)(?:/\w+\.go)?\)`)

	listed := map[string]bool{}
	for _, cell := range firstCell.FindAllString(markdown, -1) {
		for _, found := range link.FindAllStringSubmatch(cell, -1) {
			listed[found[1]] = true
		}
	}
	return listed
}

// packagesBelow returns the directories with Go files below top, relative to it, and for each
// whether it is a program.
func packagesBelow(t *testing.T, top string) map[string]bool {
	t.Helper()
	root := filepath.Join(repository, top)
	isProgram := map[string]bool{}

	err := fs.WalkDir(os.DirFS(root), ".", func(file string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if path.Base(file) == "testdata" {
			return fs.SkipDir
		}
		if path.Ext(file) != ".go" {
			return nil
		}

		source, err := parser.ParseFile(token.NewFileSet(), filepath.Join(root, file), nil, parser.PackageClauseOnly)
		if err != nil {
			return err
		}

		dir := path.Dir(file)
		isProgram[dir] = isProgram[dir] || source.Name.Name == "main"
		return nil
	})
	require.NoError(t, err)
	return isProgram
}
