package step

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"gostore/tools/locale"
)

// PartsFile lists the parts of all steps, in reading order. It explains its own format.
const PartsFile = "tools/chapterdiff/parts.txt"

// The last two parts have the files that PartsFile does not name.
const (
	Rest = "rest"   // files of the chapter
	Used = "common" // files of common, which the step uses but does not teach
)

// Part is a group of files of a step that are read together.
type Part struct {
	Name  string      // as on the command line
	Group locale.Text // title of the group that it belongs to; empty if the step has none
	Title locale.Text
	About locale.Text
	Paths []string // of the chapter, or of common; a directory ends in /
	Files []File   // in the order of Paths
}

// Listed returns the parts that [PartsFile] lists for a step, without their files.
func Listed(root, from, to string) ([]Part, error) {
	parts, _, err := partsOf(root, from, to)
	return parts, err
}

// partsOf returns the parts that PartsFile lists for a step, still without files, and the paths that it lists for
// later steps. A tree without that file has none.
func partsOf(root, from, to string) (parts []Part, later []string, err error) {
	content, err := os.ReadFile(filepath.Join(root, PartsFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil, nil
	}
	var group locale.Text
	chapter, _ := number(to)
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
			return nil, nil, fmt.Errorf("%s: this is not a part: %q", PartsFile, block)
		}
		if args[0] == from && args[1] == to {
			about := locale.Text{En: lines[1], Zh: lines[2]}
			parts = append(parts, Part{Name: args[2], Group: group, Title: title, About: about, Paths: strings.Fields(lines[3])})
		} else if n, _ := number(args[1]); n > chapter {
			later = append(later, strings.Fields(lines[3])...)
		}
	}
	return parts, later, err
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

// split gives each file to the first part that names it, and the chapter's other files to the part Rest. Other files
// of common go to the part Used if isUsed says so, and are dropped otherwise.
func split(files []File, parts []Part, isUsed func(File) bool) []Part {
	for i := range parts {
		for _, wanted := range parts[i].Paths {
			var found []File
			found, files = cut(files, wanted)
			parts[i].Files = append(parts[i].Files, found...)
		}
	}
	used, files := cut(files, "common/")
	if len(files) > 0 {
		parts = append(parts, Part{
			Name:  Rest,
			Title: locale.Text{En: "The rest", Zh: "其余改动"},
			About: locale.Text{En: "What follows from the parts above.", Zh: "由上面各部分带来的改动。"},
			Files: files,
		})
	}
	if used = slices.DeleteFunc(used, func(f File) bool { return !isUsed(f) }); len(used) > 0 {
		parts = append(parts, Part{
			Name:  Used,
			Title: locale.Text{En: "Only used from common", Zh: "只是用到的 common 代码"},
			About: locale.Text{En: "The chapter calls this code, but you can skip it.", Zh: "本章会调用这些代码，但你可以跳过不读。"},
			Files: used,
		})
	}
	return parts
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
	if strings.HasPrefix(f.New, "common/") {
		return f.New
	}
	return inChapter(f.Name())
}
