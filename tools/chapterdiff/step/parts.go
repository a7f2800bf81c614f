package step

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"gostore/tools/locale"
)

// PartsFile lists the parts of all steps, in reading order. It explains its own format.
const PartsFile = "tools/chapterdiff/parts.txt"

// Rest is the name of the last part. It has the files that no other part names.
const Rest = "rest"

// Part is a group of files of a step that are read together.
type Part struct {
	Name  string      // as on the command line
	Group locale.Text // title of the group that it belongs to; empty if the step has none
	Title locale.Text
	About locale.Text
	Paths []string // of the chapter, or of common; a directory ends in /
	Files []File   // in the order of Paths
}

// partsOf returns the parts that PartsFile lists for a step, still without files. A tree without that
// file has none.
func partsOf(root, from, to string) (parts []Part, err error) {
	content, err := os.ReadFile(filepath.Join(root, PartsFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var group locale.Text
	for block := range strings.SplitSeq(string(content), "\n\n") {
		block = strings.TrimSpace(block)
		if block == "" || strings.HasPrefix(block, "#") {
			continue
		}
		lines := strings.SplitN(block, "\n", 4)
		command, titles, _ := strings.Cut(lines[0], ": ")
		var title locale.Text
		title.En, title.Zh, _ = strings.Cut(titles, " | ")
		args := strings.Fields(command)
		if len(lines) == 1 && len(args) == 2 && title.Zh != "" {
			if args[0] == from && args[1] == to {
				group = title
			}
			continue
		}
		if len(lines) < 4 || len(args) != 3 || title.Zh == "" {
			return nil, fmt.Errorf("%s: this is not a part: %q", PartsFile, block)
		}
		if args[0] == from && args[1] == to {
			about := locale.Text{En: lines[1], Zh: lines[2]}
			parts = append(parts, Part{Name: args[2], Group: group, Title: title, About: about, Paths: strings.Fields(lines[3])})
		}
	}
	return parts, err
}

// Group returns the files of all parts in a group.
func (s *Step) Group(title locale.Text) (files []File) {
	for _, part := range s.Parts {
		if part.Group == title {
			files = append(files, part.Files...)
		}
	}
	return files
}

// split gives each file to the first part that names it, and all others to the part Rest.
func split(files []File, parts []Part) []Part {
	for i := range parts {
		for _, wanted := range parts[i].Paths {
			var found []File
			found, files = cut(files, wanted)
			parts[i].Files = append(parts[i].Files, found...)
		}
	}
	if len(files) == 0 {
		return parts
	}
	return append(parts, Part{
		Name:  Rest,
		Title: locale.Text{En: "The rest", Zh: "其余改动"},
		About: locale.Text{En: "What follows from the parts above.", Zh: "由上面各部分带来的改动。"},
		Files: files,
	})
}

// cut separates the files that a path names from the others.
func cut(files []File, wanted string) (found, others []File) {
	for _, f := range files {
		if f.Named(wanted) {
			found = append(found, f)
		} else {
			others = append(others, f)
		}
	}
	return found, others
}

// Named reports whether a path of a part stands for this file. The path may be that of the file, of the code that it
// tests, or of a directory above it.
func (f File) Named(wanted string) bool {
	if strings.HasSuffix(wanted, "/") {
		return strings.HasPrefix(f.path(), wanted)
	}
	return wanted == f.path() || wanted == strings.Replace(f.path(), "_test.go", ".go", 1)
}

// path returns the name as a part gives it: relative to the chapter, or common/….
func (f File) path() string {
	if f.Common() {
		return f.New
	}
	return inChapter(f.Name())
}

// Common reports whether the file is in common.
func (f File) Common() bool { return strings.HasPrefix(f.New, "common/") }
