package main

import (
	"bytes"
	"go/ast"
	"go/format"
	"go/token"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// standard lists the packages of the standard library that a solution is likely to use.
const standard = `bufio bytes cmp compress/gzip context crypto/hmac crypto/sha256 encoding/base64 encoding/binary
	encoding/hex encoding/json errors fmt hash/crc32 io io/fs log log/slog maps math math/rand/v2 net net/http net/url
	os path path/filepath regexp slices sort strconv strings sync sync/atomic syscall time unicode/utf8`

// standardImport returns the quoted path of the standard package with this name, or "".
func standardImport(name string) string {
	for imported := range strings.FieldsSeq(standard) {
		if packageName(imported) == name {
			return strconv.Quote(imported)
		}
	}
	return ""
}

// keepImports begins the last line of a file with unused imports.
const keepImports = "\n// This line lets the file compile whether or not your code uses these imports.\nvar _ = []any{"

// adjustImports makes the code compile. It adds the imports that the code needs. It keeps those of
// the original, so the reader need not add them, and removes other unused ones.
// A file with an empty function also gets errors and fmt.
func adjustImports(text, original []byte) ([]byte, error) {
	oldKeepLine := regexp.MustCompile(regexp.QuoteMeta(keepImports) + `.*\n`)
	s, err := parseSource(oldKeepLine.ReplaceAll(text, nil))
	if err != nil {
		return nil, err
	}
	solution, err := parseSource(original)
	if err != nil {
		return nil, err
	}

	wanted := s.wantedImports(solution)
	newKeepLine := s.keepLine(wanted, solution)
	s.setImports(wanted)

	text = append(s.changed(), newKeepLine...)
	return format.Source(text) // sorts the imports
}

// wantedImports returns the imports that the file should have, by package name. The value is "" for
// a package that is neither in the solution nor in standard.
func (s *source) wantedImports(solution *source) map[string]string {
	wanted := map[string]string{}
	for name := range s.selections() {
		wanted[name] = standardImport(name)
	}

	hasEmptyFunction := bytes.Contains(s.text, []byte(`panic("lab `))
	if hasEmptyFunction {
		wanted["errors"] = `"errors"`
		wanted["fmt"] = `"fmt"`
	}

	for _, spec := range solution.file.Imports {
		wanted[importName(spec)] = solution.between(spec.Pos(), spec.End())
	}
	return wanted
}

// keepLine returns a last line for the file. It refers to the wanted imports that the code does not
// use. If there are none, it returns "".
func (s *source) keepLine(wanted map[string]string, solution *source) string {
	used := s.selections()
	var uses []string
	for _, name := range sortedKeys(wanted) {
		if used[name] == "" && name != "_" {
			uses = append(uses, useOf(name, solution))
		}
	}

	if len(uses) == 0 {
		return ""
	}
	return keepImports + strings.Join(uses, ", ") + "}\n"
}

// selections returns the names that may be packages,
// each with something that the file selects from it, as in os.Open.
func (s *source) selections() map[string]string {
	found := map[string]string{}
	for node := range ast.Preorder(s.file) {
		selector, ok := node.(*ast.SelectorExpr)
		if !ok {
			continue
		}

		x, ok := selector.X.(*ast.Ident)
		if ok && slices.Contains(s.file.Unresolved, x) {
			found[x.Name] = x.Name + "." + selector.Sel.Name
		}
	}
	return found
}

// useOf returns an expression that uses a package.
// new accepts both types and values, but nothing generic.
func useOf(name string, solution *source) string {
	known := map[string]string{
		"atomic": "new(atomic.Bool)",
		"cmp":    "cmp.Less[int]",
		"errors": "errors.New",
		"fmt":    "fmt.Errorf",
		"iter":   "iter.Pull[int]",
		"maps":   "maps.Clone[map[int]int]",
		"rand":   "rand.Int",
		"slices": "slices.Sort[[]int]",
		"sync":   "new(sync.Mutex)",
	}

	if use, ok := known[name]; ok {
		return use
	}
	return "new(" + solution.selections()[name] + ")"
}

// setImports removes the imports whose names are not wanted, and adds those that are missing,
// unless they are "".
func (s *source) setImports(wanted map[string]string) {
	present := map[string]bool{}
	for _, group := range s.importGroups() {
		for _, spec := range group.Specs {
			name := importName(spec.(*ast.ImportSpec))
			_, isWanted := wanted[name]
			if isWanted || name == "_" {
				present[name] = true
			} else {
				s.removeImport(group, spec)
			}
		}
	}

	for _, name := range sortedKeys(wanted) {
		if !present[name] && wanted[name] != "" {
			s.addImport(wanted[name])
		}
	}
}

// importGroups returns the import declarations of the file.
func (s *source) importGroups() []*ast.GenDecl {
	var groups []*ast.GenDecl
	for _, decl := range s.file.Decls {
		group, ok := decl.(*ast.GenDecl)
		if !ok || group.Tok != token.IMPORT {
			break // imports come first
		}
		groups = append(groups, group)
	}
	return groups
}

func (s *source) removeImport(group *ast.GenDecl, spec ast.Spec) {
	if !group.Lparen.IsValid() {
		s.replace(group.Pos(), group.End(), "")
		return
	}

	// Remove the whole line, but not the parenthesis if it is on the same line.
	lineStart := bytes.LastIndexByte(s.text[:at(spec.Pos())], '\n')
	from := max(lineStart, at(group.Lparen)+1)
	s.edits = append(s.edits, edit{from: from, to: at(spec.End())})
}

// addImport adds an import to the last group with parentheses, or else below the package clause.
func (s *source) addImport(spec string) {
	position := s.file.Name.End()
	text := "\n\nimport " + spec
	for _, group := range s.importGroups() {
		if group.Lparen.IsValid() {
			position = group.Lparen + 1
			text = "\n" + spec
		}
	}

	// The insertion must come before a removal that begins at the same position.
	insertion := edit{from: at(position), to: at(position), text: text}
	s.edits = slices.Insert(s.edits, 0, insertion)
}

// importName returns the name that a file uses for an import.
func importName(spec *ast.ImportSpec) string {
	if spec.Name != nil {
		return spec.Name.Name
	}
	imported, _ := strconv.Unquote(spec.Path.Value) // the parser accepted it
	return packageName(imported)
}

// packageName assumes that a package has the name of the last element of its path,
// except for a version.
func packageName(imported string) string {
	if regexp.MustCompile(`/v[0-9]+$`).MatchString(imported) {
		imported = path.Dir(imported)
	}
	return path.Base(imported)
}
