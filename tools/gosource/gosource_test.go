package gosource

import (
	"go/parser"
	"go/token"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestQuote checks the names that pages and labs use to refer to code.
func TestQuote(t *testing.T) {
	const method, group = "// Add adds.\nfunc (q *Queue[T]) Add() {}", "const (\n\t_ = iota\n\tb // second\n)"
	text := []byte("package p\n\n" + method + "\n\n" + group + "\n")
	file, err := parser.ParseFile(token.NewFileSet(), "", text, parser.ParseComments)
	require.NoError(t, err)
	for name, want := range map[string]string{"Queue.Add": method, "b": group, "Add": "", "_": ""} {
		require.Equal(t, want, Quote(text, file, name), name)
	}
}

// TestLocate checks that an excerpt may differ from the source in comments, and in nothing else.
func TestLocate(t *testing.T) {
	lines := []string{"// f does.", "func f() {", "\ta() // first", "", "\tb(\"http://x\")", "\ta()", "}"}
	for excerpt, want := range map[string][]int{
		"\ta() // 第一步\n\tb(\"http://x\")":             {2, 4},
		"\tb(\"http://x\")\n\t// why\n\ta()":          {4, -1, 5},
		"func f() {\n\t// … the work\n}":              {1, -1, 6},
		"\ta()\n\t// …\n\ta()":                        {2, -1, 5},
		"func f() {\n\t// the work\n}":                nil,
		"\tb(\"http://y\")":                           nil,
		"a()":                                         nil,
		"\tb(\"http://x\")\n\t// …\nfunc f() {":       nil,
		"\ta()\n\t// …\n\ta()\n\t// …\n\ta()\n\t// …": nil,
	} {
		at, err := Locate(lines, strings.Split(excerpt, "\n"))
		require.Equal(t, want, at, excerpt)
		require.Equal(t, want == nil, err != nil, excerpt)
	}
}
