// Command chapterdiff shows what a chapter adds to its predecessor. Run it in the root:
//
//	go run ./tools/chapterdiff v4 v5         the step, part by part in reading order
//	go run ./tools/chapterdiff v4 v5 write   one part
//	go run ./tools/chapterdiff -tests v4 v5  with the tests, which are otherwise left out
//	go run ./tools/chapterdiff -all v11 v12  with the later groups, which are otherwise only named
//	go run ./tools/chapterdiff -stat v4 v5   only the parts and the sizes of their files
//	go run ./tools/chapterdiff -o DIR v4 v5  writes DIR/v4 and DIR/v5, to compare in an editor
//	go run ./tools/chapterdiff v0 v1         all of chapter 1
//	go run ./tools/chapterdiff               the sizes of all steps
//
// Titles and summaries are in the language of the locale; -lang en or -lang zh selects one.
//
// A step has two sizes: what there is to read, and what it only uses from common. parts.txt says
// what the parts are, and moves.txt where chapter 12 has moved files. Import paths are normalised and
// go.sum is left out: see package step.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"gostore/tools/chapterdiff/step"
	"gostore/tools/docpath"
	"gostore/tools/locale"
)

// errUsage is returned for an invalid command line.
var errUsage = errors.New("usage: chapterdiff [-all] [-tests] [-lang en|zh] [-stat | -o DIR] CHAPTER CHAPTER [PART], " +
	"like chapterdiff v1 v2; -all prints every group of parts, -tests adds the tests, -stat prints only the sizes, " +
	"and -o writes two folders for an editor")

// view says what to show of a step.
type view struct {
	stat     bool // only the sizes, no changes
	all      bool // also the changes in the groups after the first
	tests    bool
	language string // en or zh
}

// say formats the text that is in the reader's language.
func (v view) say(en, zh string, args ...any) string {
	return fmt.Sprintf(locale.Text{En: en, Zh: zh}.In(v.language), args...)
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()

	out, err := run(ctx, ".", os.Args[1:])
	if errors.Is(err, errUsage) {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(2)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "error:", strings.ReplaceAll(err.Error(), "\n", "; "))
		os.Exit(1)
	}

	fmt.Print(out)
}

// command is a parsed command line.
type command struct {
	view     view
	overview bool   // print the sizes of all steps; then the fields below are empty
	from, to string // chapters
	part     string // empty for all parts
	dir      string // of -o; empty to print the step
}

// parse reads a command line. It returns flag.ErrHelp for -h, and errUsage for invalid arguments.
func parse(args []string) (command, error) {
	var c command
	flags := flag.NewFlagSet("chapterdiff", flag.ContinueOnError)
	flags.SetOutput(io.Discard) // errUsage is the message, in one line
	flags.BoolVar(&c.view.stat, "stat", false, "")
	flags.BoolVar(&c.view.all, "all", false, "")
	flags.BoolVar(&c.view.tests, "tests", false, "")
	flags.StringVar(&c.view.language, "lang", locale.Language(), "")
	flags.StringVar(&c.dir, "o", "", "")

	err := flags.Parse(args)
	if errors.Is(err, flag.ErrHelp) {
		return command{}, err
	}
	if err != nil {
		return command{}, fmt.Errorf("%w: %v", errUsage, err)
	}
	if c.view.language != "en" && c.view.language != "zh" {
		return command{}, errUsage
	}

	c.overview = flags.NArg() == 0 && !c.view.stat && c.dir == ""
	if c.overview {
		return c, nil
	}

	if flags.NArg() != 2 && flags.NArg() != 3 {
		return command{}, errUsage
	}
	c.from = chapter(flags.Arg(0))
	c.to = chapter(flags.Arg(1))
	c.part = flags.Arg(2)

	if c.dir != "" && (c.view.stat || c.part != "") {
		return command{}, errUsage
	}
	return c, nil
}

// run returns the output for a command line.
func run(ctx context.Context, root string, args []string) (string, error) {
	c, err := parse(args)
	if errors.Is(err, flag.ErrHelp) {
		return errUsage.Error() + "\n", nil
	}
	if err != nil {
		return "", err
	}

	switch {
	case c.overview:
		return c.view.overview(ctx, root)
	case c.dir != "":
		return c.view.writeFolders(ctx, root, c.from, c.to, c.dir)
	default:
		return c.view.showStep(ctx, root, c.from, c.to, c.part)
	}
}

// showStep describes one part of a step, or all parts if partName is empty.
func (v view) showStep(ctx context.Context, root, from, to, partName string) (string, error) {
	s, err := step.Between(ctx, root, from, to)
	if err != nil {
		return "", err
	}
	if partName == "" {
		return v.walkthrough(root, s) + v.showAll(s), nil
	}

	part, err := s.Part(partName)
	if err != nil {
		return "", err
	}
	return v.walkthrough(root, s) + v.show(s, part), nil
}

// writeFolders copies two chapters into dir, and returns what to do with them.
func (v view) writeFolders(ctx context.Context, root, from, to, dir string) (string, error) {
	if err := step.WriteFolders(ctx, root, from, to, dir, v.tests); err != nil {
		return "", err
	}

	before := filepath.Join(dir, from)
	after := filepath.Join(dir, to)
	return v.say("Compare %s with %s\n", "请比较 %s 和 %s\n", before, after), nil
}

// showAll describes all parts of a step. By default it only names those after the first group.
func (v view) showAll(s *step.Step) string {
	var b strings.Builder
	hasSkipped := false
	for i, part := range s.Parts {
		isNewGroup := i == 0 || part.Group != s.Parts[i-1].Group
		if isNewGroup && part.Group.En != "" {
			size := step.Total(s.Group(part.Group), step.Code)
			fmt.Fprintf(&b, "== %s (%s) ==\n\n", part.Group.In(v.language), plusMinus(size))
		}
		if len(v.filesOf(part)) == 0 {
			continue
		}

		inFirstGroup := part.Group == s.Parts[0].Group
		if v.all || v.stat || inFirstGroup {
			b.WriteString(v.show(s, part) + "\n")
		} else {
			fmt.Fprintf(&b, "%s\n%s\n", part.Title.In(v.language), commandLine(s, part))
			hasSkipped = true
		}
	}

	if hasSkipped {
		b.WriteString(v.say("To print all groups: ", "显示所有分组："))
		fmt.Fprintf(&b, "go run ./tools/chapterdiff -all %s %s\n\n", s.From, s.To)
	}
	return b.String() + v.sizes(s)
}

// walkthrough names the page that explains a step. It returns "" if there is none.
func (v view) walkthrough(root string, s *step.Step) string {
	listed, _ := step.Listed(root, s.From, s.To) // Between would have reported an error
	if len(listed) == 0 {
		return ""
	}

	page := docpath.Walkthrough(s.To)
	if _, err := os.Stat(filepath.Join(root, page)); err != nil {
		return ""
	}
	return v.say("Read the walkthrough first: %s (中文: %s)\n\n", "请先读导读：%[2]s\n\n",
		page, docpath.In("zh", page))
}

// chapter removes the slash that a shell adds when it completes the name of a directory.
func chapter(arg string) string { return strings.TrimSuffix(arg, "/") }

// show describes a part: its files, the command that prints only this part, and the changes.
func (v view) show(s *step.Step, part step.Part) string {
	var b strings.Builder
	b.WriteString(v.say("%s. %s\n", "%s。%s\n", part.Title.In(v.language), part.About.In(v.language)))

	files := v.filesOf(part)
	for _, f := range files {
		b.WriteString(sizeLine(plusMinus(f.Lines), f.Name()+v.remark(f)))
	}
	b.WriteString(commandLine(s, part))

	if !v.stat {
		for _, f := range files {
			b.WriteString("\n" + f.Diff)
		}
	}
	return b.String()
}

// commandLine returns a line with the size of a part, and the command that prints only this part.
func commandLine(s *step.Step, part step.Part) string {
	command := fmt.Sprintf("go run ./tools/chapterdiff %s %s %s", s.From, s.To, part.Name)
	return sizeLine(plusMinus(step.Total(part.Files, step.Code)), command)
}

// filesOf returns the files of a part that the view shows.
func (v view) filesOf(part step.Part) []step.File {
	if v.tests {
		return part.Files
	}

	isTest := func(f step.File) bool { return f.Kind() == step.Test }
	return slices.DeleteFunc(slices.Clone(part.Files), isTest)
}

func (v view) sizes(s *step.Step) string {
	files := s.Taught()
	code := plusMinus(step.Total(files, step.Code))
	used := strconv.Itoa(step.Total(s.Used(), step.Code).Added)
	tests := plusMinus(step.Total(files, step.Test))
	other := plusMinus(step.Total(files, step.Other))

	text := sizeLine(code, v.say("to read in %s → %s, Go without tests",
		"%s → %s 要读的 Go 代码，不含测试", s.From, s.To))
	text += sizeLine(used, v.say("only used from common", "只是用到的 common 代码"))
	text += sizeLine(tests, v.say("tests, which -tests shows", "测试，加上 -tests 才显示"))
	text += sizeLine(other, v.say("other files", "其他文件"))
	text += v.say("%d of the %d files of %s are unchanged\n",
		"%[3]s 的 %[2]d 个文件中，有 %[1]d 个没有改动\n", s.Unchanged, s.Before, s.From)
	return text
}

func sizeLine(size, what string) string { return fmt.Sprintf("%12s  %s\n", size, what) }

func plusMinus(l step.Lines) string { return fmt.Sprintf("+%d −%d", l.Added, l.Removed) }

func (v view) remark(f step.File) string {
	switch {
	case f.Old == "":
		return v.say(" (new)", "（新增）")
	case f.New == "":
		return v.say(" (gone)", "（删除）")
	case f.Moved():
		return v.say(" (was %s)", "（原为 %s）", f.Old)
	}
	return ""
}

const row = "%-13s  %11s  %9s  %11s  %11s"

// overview returns the table of all steps with their parts.
func (v view) overview(ctx context.Context, root string) (string, error) {
	steps, err := step.All(ctx, root)
	if err != nil {
		return "", err
	}

	var b strings.Builder
	b.WriteString(v.say( // aligned by hand, because a Chinese character takes two columns
		"step            Go to read  only used      test Go        other  unchanged files\n",
		"步骤            要读的代码   只是用到         测试         其他  未改动的文件\n"))

	for _, s := range steps {
		used := strconv.Itoa(step.Total(s.Used(), step.Code).Added)
		b.WriteString(totals(s.From+" → "+s.To, s.Taught(), used))
		b.WriteString(v.say("  %d of %d\n", "  %d/%d\n", s.Unchanged, s.Before))

		for _, part := range s.Parts {
			if part.Name != step.Used {
				fmt.Fprintln(&b, totals("  "+part.Name, part.Files, ""))
			}
		}
	}
	return b.String(), nil
}

// totals returns a row of the overview.
func totals(name string, files []step.File, used string) string {
	code := plusMinus(step.Total(files, step.Code))
	tests := plusMinus(step.Total(files, step.Test))
	other := plusMinus(step.Total(files, step.Other))
	return fmt.Sprintf(row, name, code, used, tests, other)
}
