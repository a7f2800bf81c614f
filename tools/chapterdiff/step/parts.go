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

// partsOf returns the parts that PartsFile lists for a step, still without files, and the paths
// that it lists for later steps. A tree without that file has none.
func partsOf(root, from, to string) (parts []Part, later []string, err error) {
	entries, err := readEntries(root)
	if err != nil {
		return nil, nil, err
	}

	chapter, _ := number(to)
	var group locale.Text
	for _, e := range entries {
		isThisStep := e.from == from && e.to == to
		entryChapter, _ := number(e.to)

		switch {
		case isThisStep && e.isHeading:
			group = e.part.Title
		case isThisStep:
			e.part.Group = group
			parts = append(parts, e.part)
		case entryChapter > chapter:
			later = append(later, e.part.Paths...)
		}
	}
	return parts, later, nil
}

// entry is a paragraph of PartsFile: a part, or the heading of a group of parts.
type entry struct {
	from, to  string
	isHeading bool
	part      Part // a heading has only the Title
}

// readEntries returns the entries of PartsFile, or none if the file does not exist.
func readEntries(root string) ([]entry, error) {
	content, err := os.ReadFile(filepath.Join(root, PartsFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}

	var entries []entry
	for paragraph := range strings.SplitSeq(string(content), "\n\n") {
		paragraph = strings.TrimSpace(paragraph)
		if paragraph == "" || strings.HasPrefix(paragraph, "#") {
			continue
		}

		e, ok := parseEntry(paragraph)
		if !ok {
			return nil, fmt.Errorf("%s: this is not a part: %q", PartsFile, paragraph)
		}
		entries = append(entries, e)
	}
	return entries, nil
}

// parseEntry reads a paragraph of PartsFile. A heading is the single line "FROM TO: TITLE | 标题". A
// part begins with "FROM TO NAME: TITLE | 标题". Then come a summary in each language, and the paths.
func parseEntry(paragraph string) (e entry, ok bool) {
	lines := strings.SplitN(paragraph, "\n", 4)
	command, titles, _ := strings.Cut(lines[0], ": ")
	args := strings.Fields(command)

	english, chinese, _ := strings.Cut(titles, " | ")
	isHeading := len(lines) == 1 && len(args) == 2
	isPart := len(lines) == 4 && len(args) == 3
	if chinese == "" || (!isHeading && !isPart) {
		return entry{}, false
	}

	part := Part{Title: locale.Text{En: english, Zh: chinese}}
	if isPart {
		part.Name = args[2]
		part.About = locale.Text{En: lines[1], Zh: lines[2]}
		part.Paths = strings.Fields(lines[3])
	}
	return entry{from: args[0], to: args[1], isHeading: isHeading, part: part}, true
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

// split gives each file to the first part that names it, and the chapter's other files to the part
// Rest. Other files of common go to the part Used if isUsed says so, and are dropped otherwise.
func split(files []File, parts []Part, isUsed func(File) bool) []Part {
	for i := range parts {
		for _, wanted := range parts[i].Paths {
			found, others := cut(files, wanted)
			parts[i].Files = append(parts[i].Files, found...)
			files = others
		}
	}

	common, rest := cut(files, "common/")
	if len(rest) > 0 {
		parts = append(parts, restPart(rest))
	}

	used := slices.DeleteFunc(common, func(f File) bool { return !isUsed(f) })
	if len(used) > 0 {
		parts = append(parts, usedPart(used))
	}
	return parts
}

func restPart(files []File) Part {
	return Part{
		Name:  Rest,
		Title: locale.Text{En: "The rest", Zh: "其余改动"},
		About: locale.Text{En: "What follows from the parts above.", Zh: "由上面各部分带来的改动。"},
		Files: files,
	}
}

func usedPart(files []File) Part {
	return Part{
		Name:  Used,
		Title: locale.Text{En: "Only used from common", Zh: "只是用到的 common 代码"},
		About: locale.Text{
			En: "The chapter calls this code, but you can skip it.",
			Zh: "本章会调用这些代码，但你可以跳过不读。",
		},
		Files: files,
	}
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

// Named reports whether a path of a part stands for this file. The path may be that of the file, of
// the code that it tests, or of a directory above it.
func (f File) Named(wanted string) bool {
	if strings.HasSuffix(wanted, "/") {
		return strings.HasPrefix(f.path(), wanted)
	}

	tested := strings.Replace(f.path(), "_test.go", ".go", 1)
	return wanted == f.path() || wanted == tested
}

// path returns the name as a part gives it: relative to the chapter, or common/….
func (f File) path() string {
	if strings.HasPrefix(f.New, "common/") {
		return f.New
	}
	return inChapter(f.Name())
}
