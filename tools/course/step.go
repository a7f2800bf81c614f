package course

import (
	"context"
	"fmt"
	"html/template"
	"slices"
	"strings"

	"gostore/tools/chapterdiff/step"
)

// linesPerMinute is how fast somebody reads unfamiliar code with its comments.
const linesPerMinute = 20

// part is a part of a step, as the template shows it.
type part struct {
	Name, Title, About string
	Group              string // set in the first part of a group
	Number, Minutes    int
	Lines              step.Lines
	Files              []change
	Elsewhere          bool          // the other page of the step, code or tests, has this part too
	Text               template.HTML // its section of the walkthrough, if there is one
	Anchors            []string      // of that section's heading
}

// change is a file in a step.
type change struct {
	step.File
	Page string // of the whole file; "" if it was removed
	Code template.HTML
}

// step shows the step that leads to a chapter: either its tests, or everything else.
func (p *page) step(chapter int, tests bool) error {
	s, err := p.site.step(chapter)
	if err != nil {
		return err
	}
	p.Kind, p.Title, p.Chapter = "step", p.stepTitle(chapter, tests), p.Contents.chapter(chapter)
	where := p.definitionAmong(filesOf(s.Files(), tests))
	var parts []*part
	var group string
	for _, from := range s.Parts {
		files := filesOf(from.Files, tests)
		if len(files) == 0 {
			continue
		}
		next := &part{
			Name: from.Name, Title: from.Title.In(p.Language), About: from.About.In(p.Language),
			Number: len(parts) + 1, Minutes: minutes(files), Lines: total(files), Elsewhere: len(files) < len(from.Files),
		}
		if title := from.Group.In(p.Language); title != group {
			group, next.Group = title, title
		}
		if next.Files, err = p.changes(files, where); err != nil {
			return err
		}
		parts, p.Sections = append(parts, next), append(p.Sections, link{next.Title, "#" + next.Name})
	}
	var intro template.HTML
	if src := p.Chapter.Walkthrough; src != nil && !tests {
		p.Title = src.title()
		if intro, err = p.explain(src, parts); err != nil {
			return err
		}
	}
	p.Body, err = p.execute("step", map[string]any{
		"Intro": intro, "Parts": parts, "Tests": tests, "Other": stepPage(chapter, !tests), "All": directoryPage(s.To),
		"Lines": total(filesOf(s.Taught(), tests)), "Used": total(filesOf(s.Used(), tests)).Added,
		"Duration": p.duration(s, tests),
	})
	return err
}

func (p *page) changes(files []step.File, where func(*definition) string) (changes []change, err error) {
	for _, f := range files {
		c := change{File: f}
		if f.New != "" {
			c.Page = nameOf(f.New)
		}
		if c.Code, err = p.diff(f, where); err != nil {
			return nil, err
		}
		changes = append(changes, c)
	}
	return changes, nil
}

func (p *page) stepTitle(chapter int, tests bool) string {
	key := "step_code"
	if tests {
		key = "step_tests"
	}
	if chapter == 1 {
		return p.T(key, 1)
	}
	return p.T(key, fmt.Sprint(chapter-1, " → ", chapter))
}

// readStep measures the step that leads to a chapter, without the files that the site does not publish.
func (s *Site) readStep(ctx context.Context, chapter int) (*step.Step, error) {
	changed, err := step.Between(ctx, s.root, chapterDir(chapter-1), chapterDir(chapter))
	if err != nil {
		return nil, err
	}
	for i, part := range changed.Parts {
		changed.Parts[i].Files = slices.DeleteFunc(part.Files, func(f step.File) bool { return !s.publishes(f.Name()) })
	}
	return changed, nil
}

// definitionAmong returns where a page with these files finds a definition: in itself, or on the page of another file.
func (p *page) definitionAmong(files []step.File) func(*definition) string {
	return func(d *definition) string {
		if slices.ContainsFunc(files, func(f step.File) bool { return f.New == d.file }) {
			return "#" + idInStep(d.file, d.decl)
		}
		return p.toFile(d.file) + "#" + d.decl
	}
}

// idInStep returns the ID of a declaration on the page of a step, or that of its file if name is empty.
func idInStep(file, name string) string { return strings.TrimSuffix(file+":"+name, ":") }

// place returns the name of the page that shows a declaration, and its ID there. That page is the step that adds or
// changes the file, if there is one.
func (s *Site) place(file, decl string) (name, id string, err error) {
	first, last := chapterOf(file), chapterOf(file)
	if strings.HasPrefix(file, "common/") {
		chapters, err := s.chapters()
		if err != nil {
			return "", "", err
		}
		first, last = 1, len(chapters)
	}
	for chapter := max(first, 1); chapter <= last; chapter++ {
		changed, err := s.step(chapter)
		if err != nil {
			return "", "", err
		}
		for _, f := range changed.Files() {
			if f.New == file {
				return stepPage(chapter, f.Kind() == step.Test), idInStep(file, decl), nil
			}
		}
	}
	return nameOf(file), decl, nil
}

// filesOf returns either the tests or the other files.
func filesOf(files []step.File, tests bool) []step.File {
	return slices.DeleteFunc(slices.Clone(files), func(f step.File) bool { return (f.Kind() == step.Test) != tests })
}

func total(files []step.File) (sum step.Lines) {
	for _, f := range files {
		sum.Added += f.Lines.Added
		sum.Removed += f.Lines.Removed
	}
	return sum
}

// minutes returns the reading time, rounded up.
func minutes(files []step.File) int {
	lines := total(files)
	return (lines.Added + lines.Removed + linesPerMinute - 1) / linesPerMinute
}

// duration returns the sum of the times that the page shows for its parts. Groups after the first are optional, and so
// is the code that the step only uses.
func (p *page) duration(s *step.Step, tests bool) string {
	var needed, optional int
	for _, part := range s.Parts {
		if part.Name != step.Used && (part.Group.En == "" || part.Group == s.Parts[0].Group) {
			needed += minutes(filesOf(part.Files, tests))
		} else {
			optional += minutes(filesOf(part.Files, tests))
		}
	}
	if optional == 0 {
		return p.T("minutes", needed)
	}
	return p.T("minutes_optional", needed, optional)
}
