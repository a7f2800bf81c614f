package course

import (
	"errors"
	"fmt"
	"html/template"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"gostore/tools/locale"
)

// labs is what the site shows of tools/learn/labs/vN.yaml. Command learn describes the fields.
type labs struct {
	Common string
	Labs   []lab
}

type lab struct {
	Title   locale.Text
	Minutes int
	Write   map[string][]string
	Read    []struct {
		File  string
		Names []string
		Why   locale.Text
	}
	Hints []locale.Text
}

// task is what a lab asks for in one file.
type task struct {
	File string        // in the reader's copy
	Code template.HTML // doc comments and signatures
	bare bool          // a function has no doc comment, so the first hint has to say what it does
}

// labsOf returns the labs of a chapter. It may have none yet.
func (s *Site) labsOf(chapter int) (l labs, err error) {
	src, err := s.source(fmt.Sprintf("tools/learn/labs/v%d.yaml", chapter))
	if errors.Is(err, fs.ErrNotExist) {
		return l, nil
	}
	if err != nil {
		return l, err
	}
	if err := yaml.Unmarshal([]byte(src.text), &l); err != nil {
		return l, fmt.Errorf("%s: %w", src.file, err)
	}
	return l, nil
}

// addLabs shows the task of each lab below a lesson. It links to no code, because that has the answers.
func (p *page) addLabs() error {
	all, err := p.site.labsOf(p.Chapter.Number)
	if err != nil || len(all.Labs) == 0 {
		return err
	}
	var shown []map[string]any
	for i, l := range all.Labs {
		var tasks []task
		for _, dir := range slices.Sorted(maps.Keys(l.Write)) {
			origin := path.Join(chapterDir(p.Chapter.Number), dir)
			if dir == all.Common {
				origin = path.Join("common", dir)
			}
			more, err := p.tasksIn(origin, dir, l.Write[dir])
			if err != nil {
				return err
			}
			tasks = append(tasks, more...)
		}
		bare := slices.ContainsFunc(tasks, func(t task) bool { return t.bare })
		shown = append(shown, map[string]any{"Number": i + 1, "Lab": l, "Tasks": tasks, "NeedsHint": bare})
	}
	p.Sections = append(p.Sections, link{p.T("labs"), "#labs"})
	p.Labs, err = p.execute("labs", shown)
	return err
}

// tasksIn returns the tasks for the functions of a package. It is in origin, and in dir of the reader's copy.
func (p *page) tasksIn(origin, dir string, functions []string) (tasks []task, err error) {
	files, err := p.site.files()
	if err != nil {
		return nil, err
	}
	for _, file := range files {
		if path.Dir(file) != origin || path.Ext(file) != ".go" || strings.HasSuffix(file, "_test.go") {
			continue
		}
		src, err := p.site.source(file)
		if err != nil {
			return nil, err
		}
		if contracts := src.contracts(functions); len(contracts) > 0 {
			lines, err := p.highlight(newSource("go", strings.Join(contracts, "\n\n")), nil)
			if err != nil {
				return nil, err
			}
			copied := path.Join("mine", chapterDir(p.Chapter.Number), dir, path.Base(file))
			bare := slices.ContainsFunc(contracts, func(c string) bool { return strings.HasPrefix(c, "func ") })
			tasks = append(tasks, task{copied, template.HTML(strings.Join(lines, "")), bare})
		}
	}
	return tasks, nil
}

// contracts returns those of the functions that a file has, without their bodies.
func (s *source) contracts(functions []string) (found []string) {
	for _, name := range functions {
		d := s.declOf(name)
		if comment, function, ok := strings.Cut("\n"+strings.Join(s.lines[d.from:d.to], ""), "\nfunc "); ok {
			signature, _, _ := strings.Cut(function, " {") // the brace of a type in the signature follows no space
			found = append(found, strings.TrimSpace(comment+"\nfunc "+signature))
		}
	}
	return found
}
