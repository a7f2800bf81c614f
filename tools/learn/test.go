package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"gostore/tools/stack"
)

// pollInterval is how often test -watch looks for changed files.
const pollInterval = 300 * time.Millisecond

// test runs the tests of the labs in order, up to the first failure, and prints the result.
func (u *user) test(ctx context.Context, mine *workCopy) error {
	if err := u.runLabs(ctx, mine); err != nil {
		return err
	}

	u.printProgress(mine)
	if err := mine.save(); err != nil {
		return err
	}

	if mine.Green < len(mine.Labs) {
		u.printRedLab(mine)
		return errRed
	}
	u.printFinish(mine)
	return nil
}

// runLabs tests the labs up to the first red one.
// It records the result in mine.Green and mine.Output.
func (u *user) runLabs(ctx context.Context, mine *workCopy) error {
	mine.Green = 0
	mine.Output = ""

	for i, l := range mine.Labs {
		passed, output, err := u.runLab(ctx, mine, l)
		if err != nil {
			return err
		}
		if passed {
			mine.Green++
			continue
		}

		if mine.written(i) {
			mine.Output = u.explain(mine, l, output)
		} else {
			mine.Output = u.say("    it is still to be written\n", "    还没有写\n")
		}
		return nil
	}
	return nil
}

// printProgress prints one line with the green labs and the first red one.
func (u *user) printProgress(mine *workCopy) {
	line := u.say("%s  %d of %d", "%s  %d/%d", mine.chapter, mine.Green, len(mine.Labs))
	for _, l := range mine.Labs[:mine.Green] {
		line += "  ✓ " + l.Title.In(u.language)
	}
	if mine.Green < len(mine.Labs) {
		line += "  ✗ " + mine.Labs[mine.Green].Title.In(u.language)
	}
	u.print(line, "\n")
}

// printRedLab says why the first red lab has failed, and what to write in it.
func (u *user) printRedLab(mine *workCopy) {
	red := mine.Green
	u.print(mine.Output)
	u.listFunctions(mine, red)

	if !mine.written(red) {
		u.printTask(mine, red)
		u.listReadings(mine, red)
	}
}

// printFinish says what to try now that all labs are green.
func (u *user) printFinish(mine *workCopy) {
	u.print(u.say("All labs are green. ", "全部通过。"))
	if mine.chapter != reedSolomon {
		u.print(u.say("mine/%s/script/startup.sh runs your own store.\n",
			"mine/%s/script/startup.sh 运行你自己的存储系统。\n", mine.chapter))
	}
	u.print(mine.Finish.In(u.language))
}

// written reports whether the user has written all functions of a lab.
func (c *workCopy) written(lab int) bool {
	files, err := c.Labs[lab].files(c.dir)
	if err != nil {
		return true // a function is missing, so the user has renamed it
	}

	emptyBody := fmt.Sprintf(`panic("lab %d: `, lab+1)
	for file := range files {
		content, err := os.ReadFile(filepath.Join(c.dir, file))
		if err == nil && strings.Contains(string(content), emptyBody) {
			return false
		}
	}
	return true
}

// runLab runs the tests of a lab and returns their output. If they pass, it repeats the unit tests
// with the race detector. So a wrong result is reported without waiting for a second build. The
// tests in the chapter's own directory are not repeated: they would build all services again.
func (u *user) runLab(ctx context.Context, mine *workCopy, l lab) (passed bool, output string, err error) {
	passed, output, err = mine.run(ctx, l, l.testDirs(), false)
	if err != nil {
		return false, "", err
	}

	// If a map has noticed a race, the detector can show both lines.
	needsDetector := passed || strings.Contains(output, concurrentMap)
	unitDirs := slices.DeleteFunc(l.testDirs(), func(dir string) bool { return dir == "." })
	if !needsDetector || len(unitDirs) == 0 {
		return passed, output, nil
	}
	if !u.detectsRaces(ctx, mine) {
		return passed, output, nil
	}

	raceFree, report, err := mine.run(ctx, l, unitDirs, true)
	if err != nil {
		return false, "", err
	}
	if !raceFree {
		return false, racePass + report, nil
	}
	return passed, output, nil
}

// detectsRaces reports whether the race detector works on this machine.
// It tries once, and tells the user if not.
func (u *user) detectsRaces(ctx context.Context, mine *workCopy) bool {
	if u.race != nil {
		return *u.race
	}

	if !mine.RaceTried {
		u.print(u.say("Looking for data races too. The first time, Go needs a minute or two to compile for that.\n",
			"接下来检查数据竞争。第一次检查时，Go 要花一两分钟编译。\n"))
		mine.RaceTried = true
	}

	err := exec.CommandContext(ctx, "go", "test", "-race", "-vet=off", "-run=^$", "errors").Run()
	works := err == nil
	u.race = &works

	if !works && ctx.Err() == nil {
		u.print(u.say("Data races are not checked: `go test -race` does not work here. It needs cgo and a C compiler.\n",
			"没有检查数据竞争：这台机器上不能运行 `go test -race`，它需要 cgo 和 C 编译器。\n"))
	}
	return works
}

// run runs the tests of a lab in dirs, one after the other, and returns their output. It stops
// after a directory whose tests have failed.
func (c *workCopy) run(ctx context.Context, l lab, dirs []string, race bool) (passed bool, output string, err error) {
	for _, dir := range dirs {
		passed, out, err := c.runTests(ctx, dir, l.Test[dir], race)
		if err != nil {
			return false, "", err
		}

		output += out
		if !passed {
			return false, output, nil
		}
	}
	return true, output, nil
}

// runTests runs some tests in one directory. A failed test is not an error, but a missing one is.
func (c *workCopy) runTests(ctx context.Context, dir string, names []string,
	race bool) (passed bool, output string, err error) {
	out, err := c.testCommand(ctx, dir, names, race).CombinedOutput()
	if ctx.Err() != nil {
		return false, "", errors.Join(ctx.Err(), err)
	}
	output = string(out)

	var exit *exec.ExitError
	if errors.As(err, &exit) {
		return false, output, nil
	}
	if err != nil {
		return false, "", err
	}

	for _, name := range names {
		if !hasResult(output, "PASS", name) && !hasResult(output, "SKIP", name) {
			return false, "", fmt.Errorf("%s did not run: %s", name, output)
		}
	}
	return true, output, nil
}

// testCommand returns the go command that runs these tests in a directory of the copy.
func (c *workCopy) testCommand(ctx context.Context, dir string, names []string, race bool) *exec.Cmd {
	args := []string{"test", "-v", "-vet=off"}
	if race {
		args = append(args, "-timeout=5m", "-race")
	} else {
		args = append(args, "-timeout=1m") // in case the code does not return; compiling does not count
	}
	args = append(args, "-run", runPattern(names), "./"+dir)

	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir = c.dir
	cmd.Env = append(os.Environ(), "GORACE=atexit_sleep_ms=0") // or each run ends with a pause of a second
	if stack.Forced() == "" {
		cmd.Env = append(cmd.Env, "STACK=embedded") // starts much faster than containers
	}
	return cmd
}

// runPattern returns the value of -run that selects exactly these tests: ^A$|^B$/^c$ for A and B/c.
func runPattern(names []string) string {
	pattern := strings.Join(names, "$|^")
	pattern = strings.ReplaceAll(pattern, "/", "$/^")
	return "^" + pattern + "$"
}

// hasResult reports whether the output of go test -v has this result for a test, such as PASS.
func hasResult(output, result, test string) bool {
	return strings.Contains(output, "--- "+result+": "+test+" ")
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
			err := u.test(ctx, mine)
			if err != nil && !errors.Is(err, errRed) {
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
		if err != nil {
			return err
		}
		if !strings.HasSuffix(path, ".go") {
			return nil
		}

		info, err := entry.Info()
		if errors.Is(err, os.ErrNotExist) { // an editor replaced it
			return nil
		}
		if err != nil {
			return err
		}

		if info.ModTime().After(last) {
			last = info.ModTime()
		}
		return nil
	})
	return last, err
}
