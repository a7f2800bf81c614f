package main

import (
	"bytes"
	"fmt"
	"go/ast"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"gostore/tools/chapterdiff/step"
	"gostore/tools/locale"
)

// reedSolomon names the labs of docs/reed-solomon.md. Commands take it in place of a chapter, but
// its code is a small command, not a store.
const reedSolomon = "rs"

// courseNames returns the chapters, and then reedSolomon.
func courseNames(root string) ([]string, error) {
	chapters, err := step.Chapters(root)
	if err != nil {
		return nil, err
	}
	return append(chapters, reedSolomon), nil
}

// moduleOf returns the directory of go-store that the reader gets a copy of.
func moduleOf(chapter string) string {
	if chapter == reedSolomon {
		return "tools/rs"
	}
	return chapter
}

// course is the content of labs/vN.yaml: the labs of a chapter. Its paths are relative to the
// reader's copy. Only those that begin with common/ are relative to go-store.
type course struct {
	Title  locale.Text
	Common string // a package of common that the chapter teaches; the copy has it in a directory of that name
	Labs   []lab
	Finish locale.Text // what to try when all labs are green; may be empty
}

// lab is a few functions that the reader writes until their tests pass.
// The tests do not need later labs.
type lab struct {
	Title   locale.Text
	Minutes int                 // how long it takes
	Task    []locale.Text       // what to write, and then each rule that the tests check
	Write   map[string][]string // functions by directory; a method is Type.Name
	Read    []reading
	Hints   []locale.Text
	Test    map[string][]string // names of tests by directory
	Wrong   []mistake
}

// reading is what the reader has to know of a file before a lab.
type reading struct {
	File  string
	Names []string // of declarations; "package" stands for the package comment
	Why   locale.Text
}

// mistake is a wrong solution, which the tests of its lab must reject.
type mistake struct {
	Name    string
	Replace []string // pairs of old and new text; the old one occurs once in the functions of the lab
}

func readCourse(file string) (course, error) {
	content, err := os.ReadFile(file)
	if err != nil {
		return course{}, fmt.Errorf("%s: %w", file, err)
	}

	decoder := yaml.NewDecoder(bytes.NewReader(content))
	decoder.KnownFields(true) // a comma in {en: a, b} cuts the text off, and makes b a field

	var c course
	if err := decoder.Decode(&c); err != nil {
		return course{}, fmt.Errorf("%s: %w", file, err)
	}
	return c, nil
}

// files returns the functions to write, by file. Files are relative to root.
func (l lab) files(root string) (map[string][]string, error) {
	found := map[string][]string{}
	for dir, names := range l.Write {
		for _, name := range names {
			file, err := fileOf(root, dir, name)
			if err != nil {
				return nil, err
			}
			found[file] = append(found[file], name)
		}
	}
	return found, nil
}

// fileOf returns the file that contains a function, relative to root.
func fileOf(root, dir, function string) (string, error) {
	for file, s := range sources(filepath.Join(root, dir)) {
		if !strings.HasSuffix(file, "_test.go") && s.function(function) != nil {
			return filepath.Rel(root, file)
		}
	}
	return "", fmt.Errorf("%s: there is no function %s", dir, function)
}

// testComment returns the comment of a test, or an empty string. dir is the directory in which it
// runs. A test of the suite, such as TestChapter/shared/Head,
// is a function head in that directory or in the module tests.
func testComment(root, dir, test string) string {
	dirs := []string{dir}
	if strings.Contains(test, "/") {
		packages := []string{"suite", "fault", "encoding", "speed", "s3", "growth", "journal"}
		for _, name := range packages {
			dirs = append(dirs, filepath.Join(root, "tests", name))
		}
	}

	for _, dir := range dirs {
		if f := findTest(dir, path.Base(test)); f != nil {
			return strings.Join(strings.Fields(f.Doc.Text()), " ")
		}
	}
	return ""
}

// findTest returns the function in dir that has this name in upper or lower case, or nil.
func findTest(dir, name string) *ast.FuncDecl {
	for _, s := range sources(dir) {
		for _, decl := range s.file.Decls {
			f, ok := decl.(*ast.FuncDecl)
			if ok && f.Recv == nil && strings.EqualFold(f.Name.Name, name) {
				return f
			}
		}
	}
	return nil
}

// testDirs returns the directories with the tests of a lab. The chapter's own directory comes last:
// its tests start a whole store, so they take longer and say less about the cause.
func (l lab) testDirs() []string {
	dirs := sortedKeys(l.Test)
	slices.Reverse(dirs)
	return dirs
}
