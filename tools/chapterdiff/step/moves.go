package step

import (
	"errors"
	"fmt"
	"go/format"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// MovesFile lists where the chapter with a layout of its own keeps the files of earlier chapters. It
// explains its own format.
//
// git cannot find these moves alone. It misses a file that has changed much, or whose old path has a
// new file, and it does not adjust import paths.
const MovesFile = "tools/chapterdiff/moves.txt"

// Move has the paths of a file or directory in two chapters, relative to them. A directory ends in /.
type Move struct{ From, To string }

// Moves leads from the layout of one chapter to that of another. It is empty if they are the same.
type Moves []Move

// MovesBetween returns the moves from one chapter to another, which may be the earlier one.
func MovesBetween(root, from, to string) (Moves, error) {
	first, moves, err := readMoves(root)
	if err != nil {
		return nil, err
	}

	source, _ := number(from)
	target, _ := number(to)
	switch {
	case source < first && first <= target:
		return moves, nil
	case target < first && first <= source:
		return moves.reversed(), nil
	}
	return nil, nil
}

// readMoves returns the first chapter with the new layout, and the moves that lead to it. A tree
// without MovesFile has none.
func readMoves(root string) (first int, moves Moves, err error) {
	content, err := os.ReadFile(filepath.Join(root, MovesFile))
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil, nil
	}
	if err != nil {
		return 0, nil, err
	}

	for line := range strings.Lines(string(content)) {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}

		if first == 0 {
			n, isChapter := number(line)
			if !isChapter {
				return 0, nil, fmt.Errorf("%s: this is not a chapter: %q", MovesFile, line)
			}
			first = n
			continue
		}

		paths := strings.Fields(line)
		if len(paths) != 2 || isDirectory(paths[0]) != isDirectory(paths[1]) {
			return 0, nil, fmt.Errorf("%s: this is not a move: %q", MovesFile, line)
		}
		moves = append(moves, Move{From: paths[0], To: paths[1]})
	}
	return first, moves, nil
}

func isDirectory(path string) bool { return strings.HasSuffix(path, "/") }

func (moves Moves) reversed() (back Moves) {
	for _, m := range moves {
		back = append(back, Move{From: m.To, To: m.From})
	}
	return back
}

// Follow returns the path that a file has after the moves. It returns false if that path belongs to
// another file: the short main.go of chapter 12 has no place in chapter 11.
func (moves Moves) Follow(path string) (string, bool) {
	moved := moves.apply(path)
	return moved, moves.reversed().apply(moved) == path
}

// apply applies the longest move that matches a path, if there is one.
func (moves Moves) apply(path string) string {
	var longest Move
	for _, m := range moves {
		matches := path == m.From || (isDirectory(m.From) && strings.HasPrefix(path, m.From))
		if matches && len(m.From) > len(longest.From) {
			longest = m
		}
	}
	return longest.To + strings.TrimPrefix(path, longest.From)
}

// Imports returns the content of a file with the import paths that hold after the moves, in gofmt's
// order. It does not change the path of the module.
func (moves Moves) Imports(name string, content []byte) []byte {
	if len(moves) == 0 || path.Ext(name) != ".go" {
		return content
	}

	imported := regexp.MustCompile(`("gostore/chapter[0-9]+/)([\w/]+)"`)
	moved := imported.ReplaceAllFunc(content, func(quoted []byte) []byte {
		found := imported.FindSubmatch(quoted)
		dir := moves.apply(string(found[2]) + "/")
		return fmt.Appendf(nil, `%s%s"`, found[1], path.Clean(dir))
	})
	if slices.Equal(moved, content) {
		return content
	}

	sorted, err := format.Source(moved)
	if err != nil {
		return moved // somebody is editing the file
	}
	return sorted
}

// showMoves corrects the result of a comparison for which the earlier chapter was given the layout of
// the later one. It gives the files their old paths back, and adds those that have only moved. paths
// are the files of the earlier chapter.
func (s *Step) showMoves(files []File, paths []string, moves Moves) []File {
	indexByOld := map[string]int{}
	for i, f := range files {
		indexByOld[f.Old] = i
	}

	for _, name := range paths {
		moved := moves.apply(name)
		if moved == name {
			continue
		}

		old := path.Join(s.From, name)
		if i, differs := indexByOld[path.Join(s.From, moved)]; differs {
			files[i] = files[i].withOld(old)
		} else {
			files = append(files, renamed(old, path.Join(s.To, moved)))
		}
	}
	return files
}

// withOld returns f with another old path, also in the header of its diff.
func (f File) withOld(old string) File {
	header, _, _ := strings.Cut(f.Diff, "\n@@")
	hunks := f.Diff[len(header):]

	f.Diff = strings.ReplaceAll(header, f.Old, old) + hunks
	f.Old = old
	return f
}

// renamed returns a file that has only moved, as git describes it.
func renamed(from, to string) File {
	const diff = "diff --git %[1]s %[2]s\nsimilarity index 100%%\nrename from %[1]s\nrename to %[2]s\n"
	return File{Old: from, New: to, Diff: fmt.Sprintf(diff, from, to)}
}
