package deploy

import (
	"go/scanner"
	"go/token"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tests/docs"
)

// TestManualIsPackaged checks that an operator without the source has each page that a message
// names, and can follow its links. ".ci/full release" finds these files in the packages.
func TestManualIsPackaged(t *testing.T) {
	packaged := t.TempDir()
	out, err := exec.CommandContext(t.Context(), "../../deploy/package/manual.sh", packaged).CombinedOutput()
	require.NoError(t, err, "%s", out)

	named := namedPages(t)
	require.Contains(t, named, "docs/operations.md")
	for page, source := range named {
		assert.FileExists(t, filepath.Join(packaged, page), "%s names a page that is not packaged", source)
	}

	// The other links lead to the code and its READMEs.
	inManual := regexp.MustCompile(`^(docs/|deploy/|CHANGELOG|SECURITY)`)
	for _, page := range filesBelow(t, packaged, ".md") {
		for _, target := range linksOf(t, page) {
			if inManual.MatchString(strings.TrimPrefix(target, packaged+"/")) {
				_, err := os.Stat(target)
				assert.NoError(t, err, "%s links to a file that is not packaged", page)
			}
		}
	}
}

// namedPages returns the pages in the strings of chapter 12 and common, each with a file that names it.
func namedPages(t *testing.T) map[string]string {
	page := regexp.MustCompile(`[\w/.-]+\.md\b`)

	named := map[string]string{}
	for _, dir := range []string{"../../v12", "../../common"} {
		for _, file := range filesBelow(t, dir, ".go") {
			if strings.HasSuffix(file, "_test.go") {
				continue
			}
			for _, name := range page.FindAllString(stringsIn(t, file), -1) {
				named[name] = file
			}
		}
	}
	return named
}

// stringsIn returns the string literals of a Go file, with their quotes.
func stringsIn(t *testing.T, file string) string {
	source := []byte(readFile(t, file))

	var s scanner.Scanner
	s.Init(token.NewFileSet().AddFile(file, -1, len(source)), source, nil, 0)

	var literals strings.Builder
	for {
		_, kind, text := s.Scan()
		if kind == token.EOF {
			return strings.ReplaceAll(literals.String(), `\n`, " ")
		}
		if kind == token.STRING {
			literals.WriteString(text)
		}
	}
}

// linksOf returns the paths that a page links to, except for the web.
func linksOf(t *testing.T, file string) []string {
	page, err := docs.Read(file)
	require.NoError(t, err)

	var paths []string
	for _, section := range page.Sections {
		for _, link := range section.Links {
			path, _, _ := strings.Cut(link.To, "#")
			if path != "" && !strings.Contains(path, ":") {
				paths = append(paths, filepath.Join(filepath.Dir(file), path))
			}
		}
	}
	return paths
}

func filesBelow(t *testing.T, dir, extension string) []string {
	var paths []string
	collect := func(path string, _ fs.DirEntry, err error) error {
		if filepath.Ext(path) == extension {
			paths = append(paths, path)
		}
		return err
	}

	require.NoError(t, filepath.WalkDir(dir, collect))
	return paths
}
