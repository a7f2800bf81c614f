// Package step measures what one chapter of go-store adds to its predecessor.
//
// Chapters are compared as git compares two commits, with rename detection. Import paths of the
// chapter's own module (gostore/chapter1, gostore/chapter2) are normalised first, so a file that
// differs in nothing else is unchanged. go.sum, READMEs and ignored files are left out.
// If the later chapter has another layout, the earlier one's files and imports first follow [MovesFile].
//
// A step teaches the changes in the chapter, and the files of common that [PartsFile] names for it.
// It only uses the other files in the packages of common that it is the first to import,
// unless a later step teaches them.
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

// isChanged reports whether a file of the earlier chapter was edited or removed.
// A file that has only moved is unchanged.
func (f File) isChanged() bool {
	if f.Old == "" {
		return false
	}

	isRemoved := f.New == ""
	hasChangedLines := f.Lines != Lines{}
	hasChangedBytes := strings.Contains(f.Diff, "\nBinary files ")
	return isRemoved || hasChangedLines || hasChangedBytes
}

// rank returns the file's position in the reading order.
// New files have the idea, so they come first. Removed files come last.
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
func (f File) Kind() Kind { return kindOf(f.Name()) }

func kindOf(path string) Kind {
	switch {
	case isTest(path):
		return Test
	case strings.HasSuffix(path, ".go"):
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

// Taught returns the files to read: those of all parts except [Used].
func (s *Step) Taught() []File {
	files := s.Files()
	return files[:len(files)-len(s.Used())]
}

// Used returns the files of common that the step uses but does not teach.
// They are the last of Files.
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

	known := strings.Join(names, ", ")
	return Part{}, fmt.Errorf("%s → %s has no part %q: there are %s", s.From, s.To, name, known)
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

// Between measures the step between two chapters, which are directories of root; from may be
// [Nothing]. It runs git. If root is not a repository, no file is ignored.
func Between(ctx context.Context, root, from, to string) (s *Step, err error) {
	if from != Nothing {
		if err := Check(root, from); err != nil {
			return nil, err
		}
	}
	if err := Check(root, to); err != nil {
		return nil, err
	}

	parts, taughtLater, err := partsOf(root, from, to)
	if err != nil {
		return nil, err
	}
	packages, err := firstUsed(root, from, to)
	if err != nil {
		return nil, err
	}
	isUsed := func(f File) bool {
		isFirstUsed := slices.Contains(packages, path.Dir(f.New))
		return isFirstUsed && !slices.ContainsFunc(taughtLater, f.Named)
	}

	tmp, err := os.MkdirTemp("", "chapterdiff-")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(tmp)) }()

	s = &Step{From: from, To: to}
	files, err := s.compare(ctx, root, tmp)
	if err != nil {
		return nil, err
	}
	common, err := filesOfCommon(ctx, root, tmp)
	if err != nil {
		return nil, err
	}
	files = append(files, common...)

	slices.SortFunc(files, func(a, b File) int {
		return cmp.Or(cmp.Compare(a.rank(), b.rank()), strings.Compare(a.Name(), b.Name()))
	})
	s.Parts = split(files, parts, isUsed)
	return s, nil
}

// compare copies the chapters from root to tmp, and returns the files that differ or have moved. It
// sets s.Before and s.Unchanged.
func (s *Step) compare(ctx context.Context, root, tmp string) ([]File, error) {
	if err := os.Mkdir(filepath.Join(tmp, Nothing), 0o755); err != nil { // git needs the empty directory
		return nil, err
	}
	before, moves, err := copier{root: root, dst: tmp, skip: IsLeftOut}.copyChapters(ctx, s.From, s.To)
	if err != nil {
		return nil, err
	}

	files, err := changes(ctx, tmp, s.From, s.To)
	if err != nil {
		return nil, err
	}
	files = s.showMoves(files, before, moves)

	s.Before = len(before)
	s.Unchanged = s.Before
	for _, f := range files {
		if f.isChanged() {
			s.Unchanged--
		}
	}
	return files, nil
}

// filesOfCommon copies common from root to tmp, and returns all its files as new ones.
func filesOfCommon(ctx context.Context, root, tmp string) ([]File, error) {
	_, err := copier{root: root, dst: tmp, skip: IsLeftOut}.copy(ctx, "common", nil)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil // a tree without common
	}
	if err != nil {
		return nil, err
	}
	return changes(ctx, tmp, Nothing, "common")
}

// changes compares two directories or files in dir.
func changes(ctx context.Context, dir, from, to string) ([]File, error) {
	diff, err := Diff(ctx, dir, "--no-prefix", from, to)
	if err != nil {
		return nil, err
	}
	sizes, err := Diff(ctx, dir, "--numstat", "-z", from, to)
	if err != nil {
		return nil, err
	}

	// Both outputs have the files in the same order.
	files := parseNumstat(sizes)
	diffs := splitDiff(diff)
	for i := range files {
		files[i].Diff = diffs[i]
	}
	return files, nil
}

// splitDiff splits the output of git diff into one piece for each file.
func splitDiff(diff string) []string {
	const header = "diff --git "
	text := "\n" + strings.TrimSuffix(diff, "\n")
	pieces := strings.Split(text, "\n"+header)

	var diffs []string
	for _, piece := range pieces[1:] { // nothing comes before the first header
		diffs = append(diffs, header+piece+"\n")
	}
	return diffs
}

// Chapters returns the chapters in root, v1 first. It is an error if there are none.
func Chapters(root string) ([]string, error) {
	entries, err := os.ReadDir(root)
	if err != nil {
		return nil, err
	}

	var numbers []int
	for _, entry := range entries {
		n, isChapter := number(entry.Name())
		if isChapter && entry.IsDir() {
			numbers = append(numbers, n)
		}
	}
	if len(numbers) == 0 {
		return nil, errors.New("there are no chapters v1, v2, … here: run this in the root of go-store")
	}
	slices.Sort(numbers)

	chapters := make([]string, len(numbers))
	for i, n := range numbers {
		chapters[i] = "v" + strconv.Itoa(n)
	}
	return chapters, nil
}

// number returns 5 for "v5". Names such as "5" and "v05" are not chapters.
func number(name string) (n int, isChapter bool) {
	n, err := strconv.Atoi(strings.TrimPrefix(name, "v"))
	if err != nil {
		return 0, false
	}
	return n, name == "v"+strconv.Itoa(n)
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
// that differ only in import paths are equal in the copies, and both have the later chapter's
// layout. It overwrites nothing: if dir has a folder with the name of either chapter, it fails.
func WriteFolders(ctx context.Context, root, from, to, dir string, withTests bool) error {
	for _, chapter := range []string{from, to} {
		if err := Check(root, chapter); err != nil {
			return err
		}

		folder := filepath.Join(dir, chapter)
		if _, err := os.Stat(folder); err == nil {
			return fmt.Errorf("%s exists: choose another directory", folder)
		}
	}

	skip := func(path string) bool { return IsLeftOut(path) || (isTest(path) && !withTests) }
	_, _, err := copier{root: root, dst: dir, skip: skip}.copyChapters(ctx, from, to)
	return err
}

// IsLeftOut reports whether a file is neither compared nor ported,
// because each chapter has its own.
func IsLeftOut(path string) bool {
	return filepath.Base(path) == "go.sum" || IsReadme(path)
}

// IsReadme reports whether a path within a chapter is its README, in either language.
func IsReadme(path string) bool {
	return path == "README.md" || path == "README.zh.md"
}

// copier copies directories of root to dst, with normalised import paths.
type copier struct {
	root, dst string
	skip      func(path string) bool
}

// copyChapters copies two chapters. If from is the earlier one, its copy gets the layout of to. It
// returns the files of from, and the moves that it has applied to them.
func (c copier) copyChapters(ctx context.Context, from, to string) (paths []string, moves Moves, err error) {
	source, _ := number(from)
	target, _ := number(to)
	if source < target {
		moves, err = MovesBetween(c.root, from, to)
		if err != nil {
			return nil, nil, err
		}
	}

	paths, err = c.copy(ctx, from, moves)
	if err != nil {
		return nil, nil, err
	}
	_, err = c.copy(ctx, to, nil)
	return paths, moves, err
}

// copy copies the files below dir to their places after the moves. It returns their original paths,
// relative to dir.
func (c copier) copy(ctx context.Context, dir string, moves Moves) ([]string, error) {
	if dir == Nothing {
		return nil, nil
	}

	src := filepath.Join(c.root, dir)
	paths, err := List(ctx, src)
	if err != nil {
		return nil, fmt.Errorf("list the files of %s: %w", dir, err)
	}
	paths = slices.DeleteFunc(paths, c.skip)

	if err := os.MkdirAll(filepath.Join(c.dst, dir), 0o755); err != nil { // it may be empty
		return nil, err
	}
	for _, path := range paths {
		moved, hasPlace := moves.Follow(path)
		if !hasPlace {
			return nil, fmt.Errorf("%s gives the place of %s/%s to another file", MovesFile, dir, path)
		}

		content, err := os.ReadFile(filepath.Join(src, path))
		if err != nil {
			return nil, err
		}
		content = WithModule(moves.Imports(path, content), "N")
		if err := write(filepath.Join(c.dst, dir, moved), content); err != nil {
			return nil, err
		}
	}
	return paths, nil
}

// WithModule replaces the module paths of all chapters, such as gostore/chapter1,
// by that of chapter n.
func WithModule(content []byte, n string) []byte {
	module := regexp.MustCompile(`\bgostore/chapter[0-9]+\b`)
	return module.ReplaceAll(content, []byte("gostore/chapter"+n))
}

// Check returns an error that lists the chapters in root if that chapter is not among them.
func Check(root, chapter string) error {
	chapters, err := Chapters(root)
	if err != nil {
		return err
	}

	if !slices.Contains(chapters, chapter) {
		known := strings.Join(chapters, ", ")
		return fmt.Errorf("there is no chapter %q: there are %s", chapter, known)
	}
	return nil
}

func write(path string, content []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, content, 0o644)
}
