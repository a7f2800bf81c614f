// Package step measures what one chapter of go-store adds to its predecessor.
//
// Chapters are compared as git compares two commits, with rename detection. Import paths of the
// chapter's own module (gostore/chapter1, gostore/chapter2) are normalised first, so a file that
// differs in nothing else is unchanged. go.sum, READMEs and ignored files are left out.
//
// A step teaches the changes in the chapter, and the files of common that [PartsFile] names for it. It only uses
// the other files in the packages of common that it is the first to import, unless a later step teaches them.
package step

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Kind classifies a file.
type Kind string

const (
	Code  Kind = "Go"      // .go files that are not tests
	Test  Kind = "test Go" // _test.go files
	Other Kind = "other"   // scripts, go.mod, text
)

// Lines counts as diff does: a changed line is one added and one removed. Blank lines and comments
// count too.
type Lines struct{ Added, Removed int }

// File is a file that differs between the chapters or has moved.
type File struct {
	Old, New string // slash-separated, from the root: v1/objects/get.go; empty if not in that chapter
	Lines    Lines  // zero for binary files
	Diff     string // unified, as git prints it
}

// Name returns the path in the later chapter or, for a removed file, in the earlier one.
func (f File) Name() string {
	if f.New == "" {
		return f.Old
	}
	return f.New
}

// Moved reports whether the file is in both chapters with different paths.
func (f File) Moved() bool {
	return f.Old != "" && f.New != "" && inChapter(f.Old) != inChapter(f.New)
}

// rank is for the reading order. New files have the idea, so they come first, and removed ones last.
func (f File) rank() int {
	switch {
	case f.Old == "":
		return 0
	case f.New != "":
		return 1
	}
	return 2
}

// inChapter returns a path relative to its chapter.
func inChapter(path string) string {
	_, rest, _ := strings.Cut(path, "/")
	return rest
}

// Kind classifies the file by its name.
func (f File) Kind() Kind {
	switch name := f.Name(); {
	case isTest(name):
		return Test
	case strings.HasSuffix(name, ".go"):
		return Code
	}
	return Other
}

func isTest(path string) bool { return strings.HasSuffix(path, "_test.go") }

// Step is the difference between two chapters.
type Step struct {
	From, To  string // v1, v2
	Parts     []Part // in reading order, each with at least one file unless PartsFile is out of date
	Unchanged int    // files of From that are the same in To
	Before    int    // files of From
}

// Files returns the files of all parts.
func (s *Step) Files() (files []File) {
	for _, part := range s.Parts {
		files = append(files, part.Files...)
	}
	return files
}

// Taught returns the files that there are to read: those of all parts but [Used].
func (s *Step) Taught() []File {
	files := s.Files()
	return files[:len(files)-len(s.Used())]
}

// Used returns the files of common that the step uses but does not teach. They are the last of Files.
func (s *Step) Used() []File {
	part, _ := s.Part(Used) // empty if there is none
	return part.Files
}

// Part returns the part of that name.
func (s *Step) Part(name string) (Part, error) {
	var names []string
	for _, part := range s.Parts {
		if part.Name == name {
			return part, nil
		}
		names = append(names, part.Name)
	}
	return Part{}, fmt.Errorf("%s → %s has no part %q: there are %s", s.From, s.To, name, strings.Join(names, ", "))
}

// Total adds up the lines of all files of a kind.
func Total(files []File, kind Kind) (sum Lines) {
	for _, f := range files {
		if f.Kind() == kind {
			sum.Added += f.Lines.Added
			sum.Removed += f.Lines.Removed
		}
	}
	return sum
}

// Nothing is the empty chapter before the first. Packages of common are compared with it too.
const Nothing = "v0"

// Between measures the step between two chapters, which are directories of root; from may be [Nothing].
// It runs git. If root is no repository, no file is ignored.
func Between(ctx context.Context, root, from, to string) (s *Step, err error) {
	tmp, err := os.MkdirTemp("", "chapterdiff-")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(tmp)) }()
	for _, dir := range []string{Nothing, "common"} {
		if err := os.Mkdir(filepath.Join(tmp, dir), 0o755); err != nil {
			return nil, err
		}
	}
	if err := Check(root, from); err != nil && from != Nothing {
		return nil, err
	}
	if err := Check(root, to); err != nil {
		return nil, err
	}
	parts, later, err := partsOf(root, from, to)
	if err != nil {
		return nil, err
	}
	packages, err := firstUsed(root, from, to)
	if err != nil {
		return nil, err
	}
	s = &Step{From: from, To: to}
	if s.Before, err = copyFiles(ctx, root, from, tmp, IsLeftOut); err != nil {
		return nil, err
	}
	if _, err = copyFiles(ctx, root, to, tmp, IsLeftOut); err != nil {
		return nil, err
	}
	if _, err = copyFiles(ctx, root, "common", tmp, IsLeftOut); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	return s, s.compare(ctx, tmp, parts, func(f File) bool {
		return slices.Contains(packages, path.Dir(f.New)) && !slices.ContainsFunc(later, f.Named)
	})
}

// compare fills s from the copies of the chapters and of common in dir.
func (s *Step) compare(ctx context.Context, dir string, parts []Part, isUsed func(File) bool) error {
	files, err := changes(ctx, dir, s.From, s.To)
	if err != nil {
		return err
	}
	s.Unchanged = s.Before
	for _, f := range files {
		if f.Old != "" && (f.New == "" || f.Lines != Lines{} || strings.Contains(f.Diff, "\nBinary files ")) {
			s.Unchanged--
		}
	}
	common, err := changes(ctx, dir, Nothing, "common")
	if err != nil {
		return err
	}
	files = append(files, common...)
	slices.SortFunc(files, func(a, b File) int {
		return cmp.Or(cmp.Compare(a.rank(), b.rank()), strings.Compare(a.Name(), b.Name()))
	})
	s.Parts = split(files, parts, isUsed)
	return nil
}

// changes compares two directories in dir.
func changes(ctx context.Context, dir, from, to string) (files []File, err error) {
	diff, err := Diff(ctx, dir, "--no-prefix", from, to)
	if err != nil {
		return nil, err
	}
	sizes, err := Diff(ctx, dir, "--numstat", "-z", from, to)
	if err != nil {
		return nil, err
	}
	const header = "diff --git "
	diffs := strings.Split("\n"+strings.TrimSuffix(diff, "\n"), "\n"+header)[1:]
	for record := range records(sizes) { // in the same order
		f := parse(record)
		f.Diff = header + diffs[len(files)] + "\n"
		files = append(files, f)
	}
	return files, nil
}

// Chapters returns the chapters in root, v1 first. It is an error if there are none.
func Chapters(root string) ([]string, error) {
	entries, err := os.ReadDir(root)
	if err != nil {
		return nil, err
	}
	var numbers []int
	for _, entry := range entries {
		if n, ok := number(entry.Name()); ok && entry.IsDir() {
			numbers = append(numbers, n)
		}
	}
	slices.Sort(numbers)
	chapters := make([]string, len(numbers))
	for i, n := range numbers {
		chapters[i] = "v" + strconv.Itoa(n)
	}
	if len(chapters) == 0 {
		return nil, errors.New("there are no chapters v1, v2, … here: run this in the root of go-store")
	}
	return chapters, nil
}

func number(name string) (int, bool) {
	digits, isChapter := strings.CutPrefix(name, "v")
	n, err := strconv.Atoi(digits)
	return n, isChapter && err == nil && "v"+strconv.Itoa(n) == name
}

// Newest returns the last chapter in root.
func Newest(root string) (string, error) {
	chapters, err := Chapters(root)
	if err != nil {
		return "", err
	}
	return chapters[len(chapters)-1], nil
}

// All measures every step in root: v0 to v1, v1 to v2, and so on.
func All(ctx context.Context, root string) ([]*Step, error) {
	chapters, err := Chapters(root)
	if err != nil {
		return nil, err
	}
	chapters = slices.Insert(chapters, 0, Nothing)
	var steps []*Step
	for i := 1; i < len(chapters); i++ {
		s, err := Between(ctx, root, chapters[i-1], chapters[i])
		if err != nil {
			return nil, err
		}
		steps = append(steps, s)
	}
	return steps, nil
}

// WriteFolders copies two chapters of root into dir, for an editor that compares folders. Files
// that differ only in import paths are equal in the copies. It overwrites nothing: if dir has a
// folder with the name of either chapter, it fails.
func WriteFolders(ctx context.Context, root, from, to, dir string, withTests bool) error {
	chapters := []string{from, to}
	for _, chapter := range chapters {
		if err := Check(root, chapter); err != nil {
			return err
		}

		folder := filepath.Join(dir, chapter)
		if _, err := os.Stat(folder); err == nil {
			return fmt.Errorf("%s exists: choose another directory", folder)
		}
	}

	skip := func(path string) bool { return IsLeftOut(path) || isTest(path) && !withTests }
	for _, chapter := range chapters {
		if _, err := copyFiles(ctx, root, chapter, dir, skip); err != nil {
			return err
		}
	}
	return nil
}

// IsLeftOut reports whether a file is neither compared nor ported, because each chapter has its own.
func IsLeftOut(path string) bool {
	return filepath.Base(path) == "go.sum" || IsReadme(path)
}

// IsReadme reports whether a path within a chapter is its README, in either language.
func IsReadme(path string) bool {
	return path == "README.md" || path == "README.zh.md"
}

// copyFiles copies the files below a directory of root, with normalised import paths, to the same place
// in dst, except those to skip. It returns their number.
func copyFiles(ctx context.Context, root, dir, dst string, skip func(path string) bool) (files int, err error) {
	if dir == Nothing {
		return 0, nil
	}
	src := filepath.Join(root, dir)
	paths, err := List(ctx, src)
	if err != nil {
		return 0, fmt.Errorf("list the files of %s: %w", dir, err)
	}
	paths = slices.DeleteFunc(paths, skip)
	if err := os.MkdirAll(filepath.Join(dst, dir), 0o755); err != nil { // it may be empty
		return 0, err
	}
	for _, path := range paths {
		content, err := os.ReadFile(filepath.Join(src, path))
		if err != nil {
			return 0, err
		}
		if err := write(filepath.Join(dst, dir, path), WithModule(content, "N")); err != nil {
			return 0, err
		}
	}
	return len(paths), nil
}

// WithModule replaces the module paths of all chapters, such as gostore/chapter1, by that of chapter n.
func WithModule(content []byte, n string) []byte {
	return regexp.MustCompile(`\bgostore/chapter[0-9]+\b`).ReplaceAll(content, []byte("gostore/chapter"+n))
}

// Check returns an error that lists the chapters in root if that chapter is not among them.
func Check(root, chapter string) error {
	chapters, err := Chapters(root)
	if err == nil && !slices.Contains(chapters, chapter) {
		err = fmt.Errorf("there is no chapter %q: there are %s", chapter, strings.Join(chapters, ", "))
	}
	return err
}

func write(path string, content []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, content, 0o644)
}
