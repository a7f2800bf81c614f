package docs

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tools/chapterdiff/step"
)

const endedFile = "testdata/ended.txt"

// TestNoTestIsLost checks that each test of a chapter is in the next one too, unless its code has
// ended or endedFile lists it.
func TestNoTestIsLost(t *testing.T) {
	names := chapters(t)
	source := readFunctions(t, append(names, "common"))

	var lost []string
	for i, next := range names[1:] {
		moves, err := step.MovesBetween(repository, names[i], next)
		require.NoError(t, err)

		for dir := range source {
			if moduleOf(dir) == names[i] {
				lost = append(lost, source.lostTests(dir, source.successors(dir, next, moves))...)
			}
		}
	}
	slices.Sort(lost)

	listed := readEnded(t)
	for _, test := range lost {
		assert.True(t, slices.Contains(listed, test),
			"%s is missing in the next chapter: carry it along, or say in %s why it ends", test, endedFile)
	}
	for _, test := range listed {
		assert.True(t, slices.Contains(lost, test), "%s needs no entry: remove it from %s", test, endedFile)
	}
}

// functions has the names of functions and methods, by directory and then by file name.
type functions map[string]map[string][]string

// lostTests returns the tests in dir that its successors do not have, as "DIRECTORY TEST".
//
// It leaves out the tests of a package that has ended, and those in NAME_test.go if NAME.go has
// ended. A file has ended only if all its functions have too, or else it may just have a new name.
func (f functions) lostTests(dir string, successors []string) []string {
	remaining := map[string]bool{} // names of files and functions
	for _, successor := range successors {
		for file, names := range f[successor] {
			remaining[file] = true
			for _, name := range names {
				remaining[name] = true
			}
		}
	}
	if len(remaining) == 0 {
		return nil
	}
	remains := func(name string) bool { return remaining[name] }
	testName := regexp.MustCompile(`^(Test|Fuzz|Example|Benchmark)`)

	var lost []string
	for file, names := range f[dir] {
		stem, isTestFile := strings.CutSuffix(file, "_test.go")
		code := f[dir][stem+".go"]
		codeHasEnded := len(code) > 0 && !remains(stem+".go") && !slices.ContainsFunc(code, remains)
		if !isTestFile || codeHasEnded {
			continue
		}

		for _, name := range names {
			if testName.MatchString(name) && !remains(name) {
				lost = append(lost, dir+" "+name)
			}
		}
	}
	return lost
}

// successors returns the directories that have the files of a package in the chapter next. If there
// is none, the package may have moved. Then it returns all packages of that name in next and in common.
func (f functions) successors(dir, next string, moves step.Moves) []string {
	var followed []string
	for file := range f[dir] {
		_, inChapter, _ := strings.Cut(path.Join(dir, file), "/")
		moved, _ := moves.Follow(inChapter)
		if successor := path.Join(next, path.Dir(moved)); f[successor] != nil {
			followed = append(followed, successor)
		}
	}
	if len(followed) > 0 {
		return followed
	}

	var moved []string
	for other := range f {
		isAvailable := moduleOf(other) == next || moduleOf(other) == "common"
		if isAvailable && path.Base(other) == path.Base(dir) {
			moved = append(moved, other)
		}
	}
	return moved
}

func moduleOf(dir string) string {
	module, _, _ := strings.Cut(dir, "/")
	return module
}

// readFunctions reads all Go files of the modules.
func readFunctions(t *testing.T, modules []string) functions {
	root := os.DirFS(repository)
	declared := regexp.MustCompile(`\nfunc (?:\([^)]*\) )?(\w+)`)
	found := functions{}

	read := func(file string, _ fs.DirEntry, err error) error {
		if err != nil || path.Ext(file) != ".go" {
			return err
		}
		text, err := fs.ReadFile(root, file)
		if err != nil {
			return err
		}

		var names []string
		for _, match := range declared.FindAllSubmatch(text, -1) {
			names = append(names, string(match[1]))
		}

		dir := path.Dir(file)
		if found[dir] == nil {
			found[dir] = map[string][]string{}
		}
		found[dir][path.Base(file)] = names
		return nil
	}

	for _, module := range modules {
		require.NoError(t, fs.WalkDir(root, module, read))
	}
	return found
}

// readEnded returns the tests in endedFile, as "DIRECTORY TEST".
func readEnded(t *testing.T) []string {
	text, err := os.ReadFile(endedFile)
	require.NoError(t, err)

	var tests []string
	for line := range strings.SplitSeq(string(text), "\n") {
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		entry, reason, _ := strings.Cut(line, ": ")
		require.NotEmpty(t, reason, "%s gives no reason for %q", endedFile, entry)

		dir, names, _ := strings.Cut(entry, " ")
		for name := range strings.FieldsSeq(names) {
			tests = append(tests, dir+" "+name)
		}
	}
	return tests
}
