package docs

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// TestMessagesNameSections fails if a program sends the operator to a section that does not exist.
// TestManualIsPackaged in tests/deploy checks the pages that are named without a section.
func TestMessagesNameSections(t *testing.T) {
	checked := 0
	for _, file := range sourcesBelow(t, "v12", "common") {
		for _, message := range messagesIn(t, file) {
			checked += checkSections(t, file, message)
		}
	}
	require.NotZero(t, checked)
}

// TestDeployNamesPages fails if a unit or a configuration file names a page or a section that does not exist.
func TestDeployNamesPages(t *testing.T) {
	named := regexp.MustCompile(`docs/[\w/-]+\.md`)

	check := func(file string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}

		text := read(t, file)
		for _, path := range named.FindAllString(text, -1) {
			_, err := Read(path)
			assert.NoError(t, err, "%s names %s", file, path)
		}
		checkSections(t, file, text)
		return nil
	}
	require.NoError(t, fs.WalkDir(os.DirFS(repository), "deploy", check))
}

// checkSections checks each `"Section" in docs/page.md` in a text from file, and returns how many there are.
func checkSections(t *testing.T, file, text string) int {
	t.Helper()
	matches := regexp.MustCompile(`"([A-Za-z][^"]*)"\s+in\s+([\w/-]+\.md)`).FindAllStringSubmatch(text, -1)

	for _, match := range matches {
		heading, path := match[1], match[2]

		p, err := Read(path)
		if assert.NoError(t, err, "%s names %s", file, path) {
			exists := slices.ContainsFunc(p.Sections, func(s *Section) bool { return s.Heading == heading })
			assert.True(t, exists, "%s names %q, but %s has no such heading", file, heading, path)
		}
	}
	return len(matches)
}

// messagesIn returns the strings of a Go file. A sum of literals is one string.
func messagesIn(t *testing.T, file string) []string {
	t.Helper()
	source := read(t, file)
	tree, err := parser.ParseFile(token.NewFileSet(), file, source, parser.SkipObjectResolution)
	require.NoError(t, err)

	var messages []string
	ast.Inspect(tree, func(node ast.Node) bool {
		text, isString := stringIn(node)
		if isString {
			messages = append(messages, withSections(t, source, text)...)
		}
		return !isString
	})
	return messages
}

// withSections fills in the sections of a format that has %q for one. Only the function warnOf has such a format, so
// they are the last arguments of its calls in source. Any other message stays as it is.
func withSections(t *testing.T, source, message string) []string {
	t.Helper()
	if !strings.Contains(message, "%q in docs/") {
		return []string{message}
	}

	var messages []string
	for _, call := range regexp.MustCompile(`warnOf\(.*, ("[^"]+")\)`).FindAllStringSubmatch(source, -1) {
		messages = append(messages, strings.ReplaceAll(message, "%q", call[1]))
	}
	assert.NotEmpty(t, messages, "cannot tell which section this names: %s", message)
	return messages
}

func stringIn(node ast.Node) (text string, isString bool) {
	switch node := node.(type) {
	case *ast.BasicLit:
		text, err := strconv.Unquote(node.Value)
		return text, err == nil
	case *ast.BinaryExpr:
		left, isLeft := stringIn(node.X)
		right, isRight := stringIn(node.Y)
		return left + right, isLeft && isRight
	}
	return "", false
}
