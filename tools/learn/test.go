package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// pollInterval is how often test -watch looks for changed files.
const pollInterval = 300 * time.Millisecond

// test runs the tests of the labs in order, up to the first failure, and prints the result.
func (u *user) test(ctx context.Context, mine *workCopy) error {
	mine.Green, mine.Output = 0, ""
	var line string
	for _, l := range mine.Labs {
		passed, out, err := mine.run(ctx, l)
		if err != nil {
			return err
		}
		if !passed {
			line += "  ✗ " + l.Title.In(u.language)
			mine.Output = u.explain(mine, l, out)
			if !mine.written(mine.Green) {
				mine.Output = u.say("    it is still to be written\n", "    还没有写\n")
			}
			break
		}
		line += "  ✓ " + l.Title.In(u.language)
		mine.Green++
	}
	u.print(u.say("%s  %d of %d", "%s  %d/%d", mine.chapter, mine.Green, len(mine.Labs)), line, "\n")
	if err := mine.save(); err != nil {
		return err
	}
	if mine.Green < len(mine.Labs) {
		u.print(mine.Output)
		u.task(mine, mine.Green)
		if !mine.written(mine.Green) {
			u.listReadings(mine, mine.Green)
		}
		return errRed
	}
	u.print(u.say("All labs are green. mine/%s/script/startup.sh runs your own store.\n",
		"全部通过。mine/%s/script/startup.sh 运行你自己的存储系统。\n", mine.chapter), mine.Finish.In(u.language))
	return nil
}

// written reports whether the user has written all functions of a lab.
func (c *workCopy) written(lab int) bool {
	files, err := c.Labs[lab].files(c.dir)
	if err != nil {
		return true // a function is missing, so the user has renamed it
	}
	for file := range files {
		content, err := os.ReadFile(filepath.Join(c.dir, file))
		if err == nil && strings.Contains(string(content), fmt.Sprintf(`panic("lab %d: `, lab+1)) {
			return false
		}
	}
	return true
}

// run runs the tests of a lab, one directory after the other, and returns their output. It stops after a directory
// whose tests have failed.
func (c *workCopy) run(ctx context.Context, l lab) (passed bool, output string, err error) {
	for _, dir := range l.testDirs() {
		passed, out, err := c.runTests(ctx, dir, l.Test[dir])
		if output += out; !passed {
			return false, output, err
		}
	}
	return true, output, nil
}

func (c *workCopy) runTests(ctx context.Context, dir string, names []string) (passed bool, output string, err error) {
	const timeout = "-timeout=1m" // in case the code does not return
	pattern := "^" + strings.ReplaceAll(strings.Join(names, "$|^"), "/", "$/^") + "$"
	cmd := exec.CommandContext(ctx, "go", "test", "-v", "-vet=off", timeout, "-run", pattern, "./"+dir)
	cmd.Dir = c.dir
	if os.Getenv("STACK") == "" {
		cmd.Env = append(os.Environ(), "STACK=embedded") // starts much faster than containers
	}
	out, err := cmd.CombinedOutput()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) || ctx.Err() != nil {
		return false, "", errors.Join(ctx.Err(), err)
	}
	for _, name := range names {
		if err == nil && !strings.Contains(string(out), "--- PASS: "+name+" ") &&
			!strings.Contains(string(out), "--- SKIP: "+name+" ") {
			return false, "", fmt.Errorf("%s did not run: %s", name, out)
		}
	}
	return err == nil, string(out), nil
}

// watch runs the tests again whenever a file has changed.
func (u *user) watch(ctx context.Context, mine *workCopy) error {
	var seen time.Time
	for ctx.Err() == nil {
		changed, err := lastChange(mine.dir)
		if err != nil {
			return err
		}
		if changed.After(seen) {
			seen = changed
			u.print("\n", time.Now().Format(time.TimeOnly), "\n")
			if err := u.test(ctx, mine); err != nil && !errors.Is(err, errRed) {
				return err
			}
		}
		select {
		case <-ctx.Done():
		case <-time.After(pollInterval):
		}
	}
	return nil
}

// lastChange returns when a Go file below dir last changed.
func lastChange(dir string) (last time.Time, err error) {
	err = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") {
			return err
		}
		info, err := entry.Info()
		if errors.Is(err, os.ErrNotExist) { // an editor replaced it
			return nil
		}
		if err == nil && info.ModTime().After(last) {
			last = info.ModTime()
		}
		return err
	})
	return last, err
}
