// Command port carries a fix from chapter to chapter. Run it in the root, after the fix was made
// in the first chapter and before it is committed:
//
//	go run ./tools/port v2 v3 v4 v5
//	go run ./tools/port -base HEAD~1 v2 v3 v4 v5   a fix that is the last commit
//
// Every file of v2 that differs from its version in HEAD, or in the revision that -base gives, is
// merged three-way (git merge-file) into the file of the same path in v3. Then everything that differs
// in v3 is merged into v4, and so on. Import paths are adjusted. go.sum is left to go mod tidy,
// and each chapter keeps its README.
//
// The chapters may be in either order. Into chapter 12 and out of it, files and import paths follow
// tools/chapterdiff/moves.txt.
//
// For each file the command prints what it did:
//
//	merged    the change is in the file now
//	unchanged the file had the change already
//	conflict  both differ in the same place, which is marked in the file; or a deleted file differs
//	missing   the chapter has no such file, or no such directory for a new file
//
// It stops after the first chapter with a conflict, prints the command that continues from there, and
// exits with status 1. Later chapters get the resolved version, so they do not repeat the conflict.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"

	"gostore/tools/chapterdiff/step"
)

// errUsage is returned for an invalid command line.
var errUsage = errors.New("usage: port [-base REVISION] CHAPTER CHAPTER…, " +
	"like port v2 v3 v4 v5: from each to the next")

// errConflicts is returned if a change could not be carried to every chapter.
var errConflicts = errors.New("resolve the conflicts")

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	err := run(ctx, ".", os.Args[1:], os.Stdout)
	switch {
	case errors.Is(err, errUsage):
		fmt.Fprintln(os.Stderr, err)
		os.Exit(2)
	case err != nil:
		fmt.Fprintln(os.Stderr, "error:", strings.ReplaceAll(err.Error(), "\n", "; "))
		os.Exit(1)
	}
}

// run carries out a command line in the repository at root and writes one line per file to w.
func run(ctx context.Context, root string, args []string, w io.Writer) error {
	flags := flag.NewFlagSet("port", flag.ContinueOnError)
	flags.SetOutput(io.Discard) // errUsage is the message, in one line
	base := flags.String("base", "HEAD", "")
	if err := flags.Parse(args); err != nil {
		return errUsage
	}
	if flags.NArg() < 2 {
		return errUsage
	}
	var chapters []string
	for _, arg := range flags.Args() {
		chapter := strings.TrimSuffix(arg, "/") // as the shell completes it
		if err := step.Check(root, chapter); err != nil {
			return err
		}
		chapters = append(chapters, chapter)
	}
	return port(ctx, root, *base, chapters, w)
}

// port carries the changes of each chapter to the next one, until a chapter has a conflict.
func port(ctx context.Context, root, base string, chapters []string, w io.Writer) error {
	for i, to := range chapters[1:] {
		changes, err := source{root: root, chapter: chapters[i], base: base}.changes(ctx)
		if err != nil {
			return err
		}
		if i == 0 && len(changes) == 0 {
			return fmt.Errorf("%s has no change against %s", chapters[0], base)
		}
		moves, err := step.MovesBetween(root, chapters[i], to)
		if err != nil {
			return err
		}
		err = applyAll(ctx, changes, target{root: root, chapter: to, moves: moves}, w)
		if rest := chapters[i+1:]; errors.Is(err, errConflicts) && len(rest) > 1 {
			return fmt.Errorf("%w, then run: %s", err, command(base, rest))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// applyAll applies every change to a chapter, even after a conflict: the next run takes the whole fix from there.
func applyAll(ctx context.Context, changes []change, to target, w io.Writer) error {
	var conflicts error
	for _, c := range changes {
		result, err := c.apply(ctx, to)
		if err != nil {
			return fmt.Errorf("port %s to %s: %w", c.path, to.chapter, err)
		}
		if result == conflict {
			conflicts = fmt.Errorf("%w in %s", errConflicts, to.chapter)
		}
		moved, _ := to.moves.Follow(c.path)
		if _, err := fmt.Fprintf(w, "%-9s %s/%s\n", result, to.chapter, moved); err != nil {
			return err
		}
	}
	return conflicts
}

// command returns the command line that ports a fix through chapters.
func command(base string, chapters []string) string {
	line := "go run ./tools/port "
	if base != "HEAD" {
		line += "-base " + base + " "
	}
	return line + strings.Join(chapters, " ")
}
