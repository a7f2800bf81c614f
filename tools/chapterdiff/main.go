// Command chapterdiff shows what a chapter adds to its predecessor. Run it in the root:
//
//	go run ./tools/chapterdiff v4 v5         the step, part by part in reading order
//	go run ./tools/chapterdiff v4 v5 write   one part
//	go run ./tools/chapterdiff -stat v4 v5   only the parts and the sizes of their files
//	go run ./tools/chapterdiff -o DIR v4 v5  writes DIR/v4 and DIR/v5, to compare in an editor
//	go run ./tools/chapterdiff v0 v1         all of chapter 1
//	go run ./tools/chapterdiff               the sizes of all steps
//
// A step has two sizes: what there is to read, and what it only uses from common. parts.txt says what the parts
// are. Module paths are normalised and go.sum is left out: see package step.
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
	"strconv"
	"strings"

	"gostore/tools/chapterdiff/step"
	"gostore/tools/docpath"
)

// errUsage is returned for an invalid command line.
var errUsage = errors.New("usage: chapterdiff [[-stat] CHAPTER CHAPTER [PART] | -o DIR CHAPTER CHAPTER], " +
	"like chapterdiff v1 v2; -stat prints only the sizes, and -o writes two folders for an editor")

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	out, err := run(ctx, ".", os.Args[1:])
	switch {
	case errors.Is(err, errUsage):
		fmt.Fprintln(os.Stderr, err)
		os.Exit(2)
	case err != nil:
		fmt.Fprintln(os.Stderr, "error:", strings.ReplaceAll(err.Error(), "\n", "; "))
		os.Exit(1)
	}
	fmt.Print(out)
}

// run returns the output for a command line.
func run(ctx context.Context, root string, args []string) (string, error) {
	flags := flag.NewFlagSet("chapterdiff", flag.ContinueOnError)
	flags.SetOutput(io.Discard) // errUsage is the message, in one line
	stat := flags.Bool("stat", false, "")
	dir := flags.String("o", "", "")

	err := flags.Parse(args)
	if errors.Is(err, flag.ErrHelp) {
		return errUsage.Error() + "\n", nil
	}
	if err != nil {
		return "", fmt.Errorf("%w: %v", errUsage, err)
	}

	if len(args) == 0 {
		return overview(ctx, root)
	}
	if flags.NArg() != 2 && flags.NArg() != 3 {
		return "", errUsage
	}

	from := chapter(flags.Arg(0))
	to := chapter(flags.Arg(1))
	partName := flags.Arg(2)

	if *dir != "" {
		if *stat || partName != "" {
			return "", errUsage
		}
		return writeFolders(ctx, root, from, to, *dir)
	}

	s, err := step.Between(ctx, root, from, to)
	if err != nil {
		return "", err
	}
	if partName == "" {
		return walkthrough(root, s) + showAll(s, !*stat), nil
	}

	part, err := s.Part(partName)
	if err != nil {
		return "", err
	}
	return walkthrough(root, s) + show(s, part, !*stat), nil
}

// writeFolders copies two chapters into dir, and returns what to do with them.
func writeFolders(ctx context.Context, root, from, to, dir string) (string, error) {
	if err := step.WriteFolders(ctx, root, from, to, dir); err != nil {
		return "", err
	}
	return fmt.Sprintf("Compare %s with %s\n", filepath.Join(dir, from), filepath.Join(dir, to)), nil
}

// showAll describes all parts of a step, with their changes if diff is set.
func showAll(s *step.Step, diff bool) string {
	var b strings.Builder
	for i, part := range s.Parts {
		if part.Group.En != "" && (i == 0 || part.Group != s.Parts[i-1].Group) {
			fmt.Fprintf(&b, "== %s (%s) ==\n\n", part.Group.En, plusMinus(step.Total(s.Group(part.Group), step.Code)))
		}
		b.WriteString(show(s, part, diff) + "\n")
	}
	return b.String() + sizes(s)
}

// walkthrough names the pages that explain a step. It returns "" if there are none.
func walkthrough(root string, s *step.Step) string {
	page := docpath.Walkthrough(s.To)
	listed, _ := step.Listed(root, s.From, s.To) // Between has reported an error
	if _, err := os.Stat(filepath.Join(root, page)); err != nil || len(listed) == 0 {
		return ""
	}
	return fmt.Sprintf("Read the walkthrough first: %s (中文: %s)\n\n", page, docpath.In("zh", page))
}

// chapter removes the slash that a shell adds when it completes the name of a directory.
func chapter(arg string) string { return strings.TrimSuffix(arg, "/") }

// show describes a part: its files, the command that prints only this part and, if diff is set, the changes.
func show(s *step.Step, part step.Part, diff bool) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s. %s\n", part.Title.En, part.About.En)
	for _, f := range part.Files {
		if f.Kind() == step.Code {
			fmt.Fprintf(&b, "%12s  %s%s\n", plusMinus(f.Lines), f.Name(), remark(f))
		}
	}
	fmt.Fprintf(&b, "%12s  go run ./tools/chapterdiff %s %s %s\n", plusMinus(step.Total(part.Files, step.Code)), s.From,
		s.To, part.Name)
	for _, f := range part.Files {
		if diff {
			b.WriteString("\n" + f.Diff)
		}
	}
	return b.String()
}

func sizes(s *step.Step) string {
	var b strings.Builder
	files := s.Taught()
	fmt.Fprintf(&b, "%12s  to read in %s → %s, Go without tests\n", plusMinus(step.Total(files, step.Code)), s.From, s.To)
	fmt.Fprintf(&b, "%12d  only used from common\n", step.Total(s.Used(), step.Code).Added)
	fmt.Fprintf(&b, "%12s  tests\n", plusMinus(step.Total(files, step.Test)))
	fmt.Fprintf(&b, "%12s  other files\n", plusMinus(step.Total(files, step.Other)))
	fmt.Fprintf(&b, "%d of the %d files of %s are unchanged\n", s.Unchanged, s.Before, s.From)
	return b.String()
}

func plusMinus(l step.Lines) string { return fmt.Sprintf("+%d −%d", l.Added, l.Removed) }

func remark(f step.File) string {
	switch {
	case f.Old == "":
		return " (new)"
	case f.New == "":
		return " (gone)"
	case f.Moved():
		return " (was " + f.Old + ")"
	}
	return ""
}

const row = "%-13s  %11s  %9s  %11s  %11s"

// overview returns the table of all steps with their parts.
func overview(ctx context.Context, root string) (string, error) {
	steps, err := step.All(ctx, root)
	if err != nil {
		return "", err
	}
	var b strings.Builder
	fmt.Fprintf(&b, row+"  unchanged files\n", "step", "Go to read", "only used", step.Test, step.Other)
	for _, s := range steps {
		used := strconv.Itoa(step.Total(s.Used(), step.Code).Added)
		fmt.Fprintf(&b, "%s  %d of %d\n", totals(s.From+" → "+s.To, s.Taught(), used), s.Unchanged, s.Before)
		for _, part := range s.Parts {
			if part.Name != step.Used {
				fmt.Fprintln(&b, totals("  "+part.Name, part.Files, ""))
			}
		}
	}
	return b.String(), nil
}

func totals(name string, files []step.File, used string) string {
	return fmt.Sprintf(row, name, plusMinus(step.Total(files, step.Code)), used,
		plusMinus(step.Total(files, step.Test)), plusMinus(step.Total(files, step.Other)))
}
