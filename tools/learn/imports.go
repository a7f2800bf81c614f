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

// adjustImports makes the code compile. It adds the imports that the code needs. It keeps those of the original, so
// the reader need not add them, and removes other unused ones. A file with an empty function also gets errors and fmt.
func adjustImports(text, original []byte) ([]byte, error) {
	text = regexp.MustCompile(regexp.QuoteMeta(keepImports)+`.*\n`).ReplaceAll(text, nil)
	s, err := parseSource(text)
	if err != nil {
		return nil, err
	}
	solution, err := parseSource(original)
	if err != nil {
		return nil, err
	}
	used, wanted := s.selections(), map[string]string{} // wanted has the imports by name
	for name := range used {
		wanted[name] = standardImport(name)
	}
	if bytes.Contains(text, []byte(`panic("lab `)) {
		wanted["errors"], wanted["fmt"] = `"errors"`, `"fmt"`
	}
	for _, spec := range solution.file.Imports {
		wanted[importName(spec)] = string(original[at(spec.Pos()):at(spec.End())])
	}
	var uses []string
	for _, name := range sortedKeys(wanted) {
		if used[name] == "" && name != "_" {
			uses = append(uses, useOf(name, solution))
		}
	}
	s.setImports(wanted)
	text = s.changed()
	if uses != nil {
		text = append(text, keepImports+strings.Join(uses, ", ")+"}\n"...)
	}
	return format.Source(text) // sorts the imports
}

// selections returns the names that may be packages, each with something that the file selects from it, as in os.Open.
func (s *source) selections() map[string]string {
	found := map[string]string{}
	ast.Inspect(s.file, func(n ast.Node) bool {
		if selector, ok := n.(*ast.SelectorExpr); ok {
			if x, ok := selector.X.(*ast.Ident); ok && slices.Contains(s.file.Unresolved, x) {
				found[x.Name] = x.Name + "." + selector.Sel.Name
			}
		}
		return true
	})
	return found
}

// useOf returns an expression that uses a package. new accepts both types and values, but nothing generic.
func useOf(name string, solution *source) string {
	known := map[string]string{
		"atomic": "new(atomic.Bool)", "cmp": "cmp.Less[int]", "errors": "errors.New", "fmt": "fmt.Errorf",
		"iter": "iter.Pull[int]", "maps": "maps.Clone[map[int]int]", "rand": "rand.Int", "slices": "slices.Sort[[]int]",
		"sync": "new(sync.Mutex)",
	}
	if use, ok := known[name]; ok {
		return use
	}
	return "new(" + solution.selections()[name] + ")"
}

// setImports removes the imports whose names are not wanted, and adds those that are missing, unless they are "".
func (s *source) setImports(wanted map[string]string) {
	end, before := s.file.Name.End(), "\n\nimport "
	for _, decl := range s.file.Decls {
		group, ok := decl.(*ast.GenDecl)
		if !ok || group.Tok != token.IMPORT {
			break
		}
		if group.Lparen.IsValid() {
			end, before = group.Lparen+1, "\n"
		}
		for _, spec := range group.Specs {
			name := importName(spec.(*ast.ImportSpec))
			_, keep := wanted[name]
			switch {
			case keep || name == "_":
				wanted[name] = ""
			case group.Lparen.IsValid():
				lineStart := bytes.LastIndexByte(s.text[:at(spec.Pos())], '\n')
				s.edits = append(s.edits, edit{max(lineStart, at(group.Lparen)+1), at(spec.End()), ""})
			default:
				s.replace(group.Pos(), group.End(), "")
			}
		}
	}
	for _, name := range sortedKeys(wanted) {
		if wanted[name] != "" {
			s.edits = slices.Insert(s.edits, 0, edit{at(end), at(end), before + wanted[name]})
		}
	}
}

// importName returns the name that a file uses for an import.
func importName(spec *ast.ImportSpec) string {
	if spec.Name != nil {
		return spec.Name.Name
	}
	imported, _ := strconv.Unquote(spec.Path.Value) // the parser accepted it
	return packageName(imported)
}

// packageName assumes that a package has the name of the last element of its path, except for a version.
func packageName(imported string) string {
	if regexp.MustCompile(`/v[0-9]+$`).MatchString(imported) {
		imported = path.Dir(imported)
	}
	return path.Base(imported)
}
