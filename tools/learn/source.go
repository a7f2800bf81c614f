package main

import (
	"bytes"
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"gostore/tools/gosource"
)

// source is a parsed Go file. Edits replace pieces of its text, so the rest keeps its formatting.
type source struct {
	text  []byte
	file  *ast.File
	edits []edit
}

type edit struct {
	from, to int
	text     string
}

func parseSource(text []byte) (*source, error) {
	file, err := parser.ParseFile(token.NewFileSet(), "", text, parser.ParseComments)
	return &source{text: text, file: file}, err
}

// readSource reads and parses a file. After a syntax error it returns both the error and what the
// parser has understood.
func readSource(file string) (*source, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}

	s, err := parseSource(text)
	if err != nil {
		return s, fmt.Errorf("%s:%w", file, err)
	}
	return s, nil
}

// sources returns the Go files in a directory by path. It skips those that it cannot read. After a
// syntax error it returns what the parser has understood,
// because the reader may be in the middle of a function.
func sources(dir string) iter.Seq2[string, *source] {
	return func(yield func(string, *source) bool) {
		entries, _ := os.ReadDir(dir)
		for _, entry := range entries {
			file := filepath.Join(dir, entry.Name())
			if !strings.HasSuffix(file, ".go") {
				continue
			}

			s, _ := readSource(file)
			if s == nil {
				continue
			}
			if !yield(file, s) {
				return
			}
		}
	}
}

// at converts a position into an offset.
// This works because each file is parsed with its own FileSet.
func at(p token.Pos) int { return int(p) - 1 }

func (s *source) replace(from, to token.Pos, text string) {
	s.edits = append(s.edits, edit{from: at(from), to: at(to), text: text})
}

// between returns the original text between two positions.
func (s *source) between(from, to token.Pos) string {
	return string(s.text[at(from):at(to)])
}

// changed returns the text after all edits.
func (s *source) changed() []byte {
	slices.SortStableFunc(s.edits, func(a, b edit) int { return cmp.Compare(a.from, b.from) })

	var out bytes.Buffer
	done := 0
	for _, e := range s.edits {
		out.Write(s.text[done:e.from])
		out.WriteString(e.text)
		done = e.to
	}
	out.Write(s.text[done:])
	return out.Bytes()
}

// function returns the function with this name, or nil. A method is Type.Name.
func (s *source) function(name string) *ast.FuncDecl {
	f, _ := gosource.Find(s.file, name).(*ast.FuncDecl)
	return f
}

// code returns a function without its comment, or "" if there is no function with this name.
func (s *source) code(name string) string {
	f := s.function(name)
	if f == nil {
		return ""
	}
	return s.between(f.Pos(), f.End())
}

// declaration returns a function, type, variable or group of constants with its comment, or "" if
// there is none with this name. The name "package" stands for the package comment.
func (s *source) declaration(name string) string {
	if name == "package" && s.file.Doc != nil {
		return s.between(s.file.Doc.Pos(), s.file.Name.End())
	}
	return gosource.Quote(s.text, s.file, name)
}

// empty replaces the body of each function with a panic that has its message.
func empty(text []byte, messages map[string]string) ([]byte, error) {
	s, err := parseSource(text)
	if err != nil {
		return nil, err
	}

	for name, message := range messages {
		f := s.function(name)
		if f == nil || f.Body == nil {
			return nil, fmt.Errorf("there is no function %s", name)
		}
		body := fmt.Sprintf("{\n\tpanic(%s)\n", strconv.Quote(message))
		s.replace(f.Body.Lbrace, f.Body.Rbrace, body)
	}
	return adjustImports(s.changed(), text)
}

// restore replaces functions with those in the original. It appends functions that are missing.
func restore(text, original []byte, names []string) ([]byte, error) {
	s, err := parseSource(text)
	if err != nil {
		return nil, err
	}
	solution, err := parseSource(original)
	if err != nil {
		return nil, err
	}

	for _, name := range names {
		if f := s.function(name); f != nil {
			s.replace(f.Pos(), f.End(), solution.code(name))
		} else {
			s.replace(s.file.FileEnd, s.file.FileEnd, "\n"+solution.code(name)+"\n")
		}
	}
	return adjustImports(s.changed(), original)
}
