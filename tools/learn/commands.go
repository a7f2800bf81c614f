package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"gostore/tools/chapterdiff/step"
)

// list prints the labs of all chapters with the user's progress.
func (u *user) list() error {
	chapters, err := courseNames(u.root)
	if err != nil {
		return err
	}

	var green, all int
	for _, chapter := range chapters {
		mine, err := u.progressIn(chapter)
		if errors.Is(err, fs.ErrNotExist) {
			continue // a chapter without labs
		}
		if err != nil {
			return err
		}

		u.listLabs(mine)
		green += mine.Green
		all += len(mine.Labs)
	}

	u.print(u.say("\nYou have finished %d of %d labs. Begin a chapter with `go run ./tools/learn start v1`.\n",
		"\n已完成 %d 个实验，共 %d 个。用 `go run ./tools/learn start v1` 开始一章。\n", green, all))
	return nil
}

// progressIn returns the user's copy of a chapter.
// If there is none yet, the result has only the chapter's labs.
func (u *user) progressIn(chapter string) (*workCopy, error) {
	mine, err := openCopy(u.dirOf(chapter))
	if !errors.Is(err, fs.ErrNotExist) {
		return mine, err
	}

	c, err := readCourse(u.courseFile(chapter))
	if err != nil {
		return nil, err
	}
	return &workCopy{chapter: chapter, course: c}, nil
}

func (u *user) listLabs(mine *workCopy) {
	u.print(u.say("%s  %s (%d of %d)\n", "%s  %s（%d/%d）\n",
		mine.chapter, mine.Title.In(u.language), mine.Green, len(mine.Labs)))

	for i, l := range mine.Labs {
		mark := " "
		if i < mine.Green {
			mark = "✓"
		}
		u.print(u.say("    %s %d %s, %d minutes\n", "    %s %d %s，%d 分钟\n",
			mark, i+1, l.Title.In(u.language), l.Minutes))
	}
}

// begin creates the user's copy of a chapter, and introduces its first lab.
func (u *user) begin(ctx context.Context, chapter string) error {
	if err := u.start(ctx, chapter); err != nil {
		return err
	}
	mine, err := openCopy(u.dirOf(chapter))
	if err != nil {
		return err
	}

	u.print(u.say("mine/%s is a copy of %s without the functions that you are going to write. Open it in your editor.\n",
		"mine/%s 是 %s 的副本，其中要由你来写的函数是空的。用编辑器打开它。\n", chapter, moduleOf(chapter)))
	u.listLabs(mine)
	u.listFunctions(mine, 0)
	u.printTask(mine, 0)
	u.listReadings(mine, 0)
	u.print(u.say("Then: go run ./tools/learn test\nTo run `go test` or `go build` yourself, change to mine/%s first.\n",
		"写好以后运行：go run ./tools/learn test\n要自己运行 `go test` 或 `go build`，先进入 mine/%s。\n", chapter))
	return mine.save()
}

// open returns the user's copy of a chapter.
// Without a chapter it returns the copy that was tested last.
func (u *user) open(chapter string) (*workCopy, error) {
	if chapter == "" {
		last, err := u.lastTested()
		if err != nil {
			return nil, err
		}
		chapter = last
	}

	mine, err := openCopy(u.dirOf(chapter))
	if chapter == "" || errors.Is(err, fs.ErrNotExist) {
		return nil, errors.New(u.say("you have not started a chapter yet: run `go run ./tools/learn start v1`",
			"还没有开始：先运行 `go run ./tools/learn start v1`"))
	}
	return mine, err
}

// lastTested returns the chapter whose progress was saved last, or "" if the user has no copy.
func (u *user) lastTested() (chapter string, err error) {
	files, err := filepath.Glob(filepath.Join(u.mine, "[^.]*", stateFile)) // not an unfinished copy
	if err != nil {
		return "", err
	}

	var last time.Time
	for _, file := range files {
		info, err := os.Stat(file)
		if err != nil {
			return "", err
		}
		if info.ModTime().After(last) {
			last = info.ModTime()
			chapter = filepath.Base(strings.TrimSuffix(file, stateFile))
		}
	}
	return chapter, nil
}

// choose returns the index of the lab with this number.
// 0 stands for the first lab that is not green.
func (c *workCopy) choose(number int) int {
	if number > 0 {
		return number - 1
	}
	return min(c.Green, len(c.Labs)-1)
}

// listFunctions lists the functions to write in a lab.
func (u *user) listFunctions(mine *workCopy, lab int) {
	l := mine.Labs[lab]
	u.print(u.say("Lab %d, %s (%d minutes). Write:\n", "实验 %d，%s（%d 分钟）。请写：\n",
		lab+1, l.Title.In(u.language), l.Minutes))

	files, err := l.files(mine.dir)
	if err != nil { // the user renamed a function
		u.print("    ", err.Error(), "\n")
	}
	for _, file := range sortedKeys(files) {
		u.print("    mine/", mine.chapter, "/", file, ": ", strings.Join(files[file], ", "), "\n")
	}
}

// printTask prints what to write in a lab, and the rules that its tests check.
func (u *user) printTask(mine *workCopy, lab int) {
	task := mine.Labs[lab].Task
	if len(task) == 0 {
		return // the copy was made before labs had tasks
	}

	u.print("\n", strings.TrimSpace(task[0].In(u.language)), "\n")
	for _, rule := range task[1:] {
		u.print("  - ", strings.TrimSpace(rule.In(u.language)), "\n")
	}
	u.print("\n")
}

// listReadings lists the files to read before a lab.
func (u *user) listReadings(mine *workCopy, lab int) {
	u.print(u.say("Read first (`go run ./tools/learn read` prints the parts that you need):\n",
		"先读这些（`go run ./tools/learn read` 只显示用得到的部分）：\n"))
	for _, r := range mine.Labs[lab].Read {
		u.print("    ", u.shown(u.pathOf(mine, r)), ": ", r.Why.In(u.language), "\n")
	}
}

// pathOf returns the path of a file to read.
func (u *user) pathOf(mine *workCopy, r reading) string {
	if strings.HasPrefix(r.File, "common/") {
		return filepath.Join(u.root, r.File)
	}
	return filepath.Join(mine.dir, r.File)
}

// shown returns a path as the user sees it, from the root of go-store.
func (u *user) shown(path string) string { return strings.TrimPrefix(path, u.root+"/") }

// read prints the declarations to read before a lab, and then its task.
func (u *user) read(mine *workCopy, lab int) error {
	for _, r := range mine.Labs[lab].Read {
		if err := u.printReading(mine, r); err != nil {
			return err
		}
	}

	u.listFunctions(mine, lab)
	if err := u.printContracts(mine, lab); err != nil {
		return err
	}
	u.printTask(mine, lab)
	return nil
}

// printReading prints the declarations to read in one file.
func (u *user) printReading(mine *workCopy, r reading) error {
	file := u.pathOf(mine, r)
	s, err := readSource(file)
	if err != nil {
		return err
	}

	u.print("=== ", u.shown(file), ": ", r.Why.In(u.language), "\n\n")
	for _, name := range r.Names {
		code := s.declaration(name)
		if code == "" {
			return fmt.Errorf("%s does not declare %s", u.shown(file), name)
		}
		u.print(code, "\n\n")
	}
	return nil
}

// printContracts prints the comments and the signatures of the functions to write.
func (u *user) printContracts(mine *workCopy, lab int) error {
	write := mine.Labs[lab].Write
	for _, dir := range sortedKeys(write) {
		for _, name := range write[dir] {
			file, err := fileOf(mine.dir, dir, name)
			if err != nil {
				return err
			}
			s, err := readSource(filepath.Join(mine.dir, file))
			if err != nil {
				return err
			}

			contract, _, _ := strings.Cut(s.declaration(name), " {\n")
			u.print("\n", contract, "\n")
		}
	}
	return nil
}

// hint prints one more hint for a lab, after those that were shown before.
func (u *user) hint(mine *workCopy, lab int) error {
	hints := mine.Labs[lab].Hints
	count := min(mine.Hints[lab]+1, len(hints))

	u.listFunctions(mine, lab)
	for i, hint := range hints[:count] {
		u.print(fmt.Sprintf("%d/%d  %s\n", i+1, len(hints), strings.TrimSpace(hint.In(u.language))))
	}
	if count == len(hints) {
		u.print(u.say("That was the last hint. `go run ./tools/learn diff` shows our code.\n",
			"提示只有这些。`go run ./tools/learn diff` 可以显示我们的代码。\n"))
	}

	if mine.Hints == nil {
		mine.Hints = map[int]int{}
	}
	mine.Hints[lab] = count
	return mine.save()
}

// diff compares the user's functions in a lab with ours.
func (u *user) diff(ctx context.Context, mine *workCopy, lab int) (err error) {
	temp, err := os.MkdirTemp("", "learn-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(temp)) }()

	if err := mine.writeBothSides(mine.Labs[lab], temp); err != nil {
		return err
	}

	out, err := step.Diff(ctx, temp, "--no-prefix", "--function-context", "yours", "ours")
	if err != nil {
		return err
	}
	if out == "" {
		u.print(u.say("Your code is the same as ours.\n", "你的代码和我们的一样。\n"))
		return nil
	}

	headers := regexp.MustCompile(`(?m)^(diff|index) .*\n`)
	u.print(headers.ReplaceAllString(out, ""))
	return nil
}

// writeBothSides writes the user's functions of a lab to dir/yours, and our solutions to dir/ours.
func (c *workCopy) writeBothSides(l lab, dir string) error {
	files, err := l.files(filepath.Join(c.dir, solutions))
	if err != nil {
		return err
	}

	for file, names := range files {
		yours := filepath.Join(c.dir, file)
		if err := writeFunctions(yours, names, filepath.Join(dir, "yours", file)); err != nil {
			return err
		}

		ours := filepath.Join(c.dir, solutions, file)
		if err := writeFunctions(ours, names, filepath.Join(dir, "ours", file)); err != nil {
			return err
		}
	}
	return nil
}

// writeFunctions copies functions from one file to another.
func writeFunctions(from string, names []string, to string) error {
	s, err := readSource(from)
	if err != nil {
		return err
	}

	var code string
	for _, name := range names {
		code += s.code(name) + "\n\n"
	}
	return writeFile(to, []byte(code), 0o644)
}

// solve writes our code for a lab, or for all labs that are not green.
func (u *user) solve(mine *workCopy, lab int, all bool) error {
	labs := mine.Labs[lab : lab+1]
	if all {
		labs = mine.Labs[mine.Green:]
	}

	for _, l := range labs {
		if err := mine.solve(l); err != nil {
			return err
		}
		u.print(u.say("solved: %s\n", "已写好：%s\n", l.Title.In(u.language)))
	}
	return nil
}

// solve replaces the user's functions of a lab with ours.
func (c *workCopy) solve(l lab) error {
	files, err := l.files(filepath.Join(c.dir, solutions))
	if err != nil {
		return err
	}

	for file, names := range files {
		if err := c.solveFile(file, names); err != nil {
			return err
		}
	}
	return nil
}

func (c *workCopy) solveFile(file string, functions []string) error {
	original, err := os.ReadFile(filepath.Join(c.dir, solutions, file))
	if err != nil {
		return err
	}
	mine, err := os.ReadFile(filepath.Join(c.dir, file))
	if err != nil {
		return err
	}

	solved, err := restore(mine, original, functions)
	if err != nil {
		return fmt.Errorf("%s:%w", file, err)
	}
	return os.WriteFile(filepath.Join(c.dir, file), solved, 0o644)
}

func sortedKeys[V any](m map[string]V) (keys []string) {
	for key := range m {
		keys = append(keys, key)
	}
	slices.Sort(keys)
	return keys
}
