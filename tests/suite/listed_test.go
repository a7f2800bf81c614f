package suite

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
	"unicode"

	"github.com/stretchr/testify/require"
)

// RequireListed checks the list of tests of the package in dir. It must contain every test function exactly once,
// under its own name.
func RequireListed(t *testing.T, dir string, tests []Test) {
	t.Helper()
	listed := map[string]bool{}
	for _, test := range tests {
		path := strings.Split(runtime.FuncForPC(reflect.ValueOf(test.Run).Pointer()).Name(), ".")
		function := path[len(path)-1]
		require.True(t, strings.EqualFold(test.Name, function), "%s is listed as %s", function, test.Name)
		require.True(t, unicode.IsUpper(rune(test.Name[0])), test.Name)
		require.False(t, listed[function], "%s is listed twice", function)
		listed[function] = true
	}
	for _, function := range testFunctions(t, dir) {
		require.True(t, listed[function], "%s is not in the list of tests: it would never run", function)
	}
}

// testFunctions returns the names of the package's functions with the parameters (*testing.T, *Store), except
// helpers.
func testFunctions(t *testing.T, dir string) (functions []string) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, "*.go"))
	require.NoError(t, err)
	for _, file := range files {
		syntax, err := parser.ParseFile(token.NewFileSet(), file, nil, 0)
		require.NoError(t, err)
		for _, decl := range syntax.Decls {
			if f, ok := decl.(*ast.FuncDecl); ok && f.Recv == nil && takesStore(f) && !isHelper(f) {
				functions = append(functions, f.Name.Name)
			}
		}
	}
	require.NotEmpty(t, functions)
	return functions
}

// isHelper reports whether a function begins with t.Helper().
func isHelper(f *ast.FuncDecl) bool {
	if len(f.Body.List) == 0 {
		return false
	}
	first, ok := f.Body.List[0].(*ast.ExprStmt)
	return ok && types.ExprString(first.X) == "t.Helper()"
}

func takesStore(f *ast.FuncDecl) bool {
	params := f.Type.Params.List
	if len(params) != 2 || f.Type.Results != nil {
		return false
	}
	_, first := params[0].Type.(*ast.StarExpr) // otherwise the first parameter is a context
	pointer, ok := params[1].Type.(*ast.StarExpr)
	if !first || !ok {
		return false
	}
	of := pointer.X
	if elsewhere, ok := of.(*ast.SelectorExpr); ok {
		of = elsewhere.Sel
	}
	name, ok := of.(*ast.Ident)
	return ok && name.Name == "Store"
}

// OwnTests returns the tests of this package.
func OwnTests() []Test { return tests() }

// CheckSelection returns the mistakes in the lists of selection.go. all are the tests of all packages.
func CheckSelection(all []Test) (mistakes []string) {
	known := map[string]Test{}
	for _, test := range all {
		known[test.Name] = test
	}
	for _, name := range slices.Concat(core(), slow()) {
		if _, exists := known[name]; !exists {
			mistakes = append(mistakes, "there is no test "+name)
		}
	}
	chapters, _ := filepath.Glob("../../v[0-9]*") // the pattern is valid
	for chapter := 1; chapter <= len(chapters); chapter++ {
		if len(promises()[chapter]) == 0 {
			mistakes = append(mistakes, fmt.Sprint("no test checks the promises of lesson ", chapter))
		}
		for _, name := range promises()[chapter] {
			if test, exists := known[name]; !exists || !test.chapters.has(chapter) || test.Needs == Alone {
				mistakes = append(mistakes, fmt.Sprintf("chapter %d has no test %s, or it depends on timing", chapter, name))
			}
		}
	}
	return mistakes
}
