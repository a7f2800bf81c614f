package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"go/format"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"gostore/tools/chapterdiff/step"
	"gostore/tools/locale"
)

// notes is a directory in each copy. It holds the reader's progress,
// and the labs and solutions as they were when the copy was made.
const (
	notes     = ".learn"
	labsFile  = notes + "/labs.yaml"
	stateFile = notes + "/state.json"
	labsDir   = "tools/learn/labs" // in go-store

	solutions = notes + "/solutions" // the original files of the functions to write
)

// workCopy is the reader's copy of a chapter, in mine/vN.
type workCopy struct {
	dir, chapter string
	course
	state
}

// state is the reader's progress. The page that startup.sh serves shows it too.
type state struct {
	Titles []locale.Text // of the labs
	Green  int           // number of labs that passed in the last run
	Output string        // of the lab that failed; empty if none did
	Hints  map[int]int   // number of hints shown, by index of the lab

	RaceTried bool // the reader knows that the first run with the race detector is slow
}

// openCopy returns the copy in dir.
func openCopy(dir string) (*workCopy, error) {
	c := &workCopy{dir: dir, chapter: filepath.Base(dir)}

	file := filepath.Join(dir, stateFile)
	content, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(content, &c.state); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}

	c.course, err = readCourse(filepath.Join(dir, labsFile))
	if err != nil {
		return nil, err
	}
	return c, nil
}

func (c *workCopy) save() error {
	c.Titles = nil
	for _, l := range c.Labs {
		c.Titles = append(c.Titles, l.Title)
	}

	content, err := json.Marshal(c.state)
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(c.dir, stateFile), content, 0o644)
}

// start copies a chapter and empties the functions that the reader will write.
// It fails if the copy exists.
func (u *user) start(ctx context.Context, chapter string) (err error) {
	dir := u.dirOf(chapter)
	if _, err := os.Stat(dir); err == nil {
		return errors.New(u.say("%s exists: go on there with `go run ./tools/learn test %s`, or remove it to begin again",
			"%s 已存在：用 `go run ./tools/learn test %s` 继续，或者删除它重新开始", dir, chapter))
	}
	if chapter != reedSolomon {
		if err := step.Check(u.root, chapter); err != nil {
			return err
		}
	}

	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return err
	}
	temp, err := os.MkdirTemp(filepath.Dir(dir), ".start-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(temp)) }()

	c, err := readCourse(u.courseFile(chapter))
	if err != nil {
		return err
	}
	if err := u.copyChapter(ctx, chapter, c.Common, temp); err != nil {
		return err
	}
	if err := u.emptyLabs(c, temp); err != nil {
		return err
	}

	if err := os.Chmod(temp, 0o755); err != nil {
		return err
	}
	return os.Rename(temp, dir)
}

// copyChapter copies a chapter to dir, with a workspace that uses the other modules where they are.
// If common is not empty, the copy gets that package of the module common too,
// and imports it instead of the original.
func (u *user) copyChapter(ctx context.Context, chapter, common, dir string) error {
	root, err := relative(dir, u.root)
	if err != nil {
		return err
	}
	change := changesForCopy(chapter, common, root)

	if err := copyFiles(ctx, filepath.Join(u.root, moduleOf(chapter)), dir, change); err != nil {
		return err
	}
	if common != "" {
		from := filepath.Join(u.root, "common", common)
		if err := copyFiles(ctx, from, filepath.Join(dir, common), change); err != nil {
			return err
		}
	}

	if err := u.writeWorkspace(dir, root); err != nil {
		return err
	}

	if err := copyFile(u.courseFile(chapter), filepath.Join(dir, labsFile)); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, stateFile), []byte("{}\n"), 0o644)
}

// changesForCopy returns the replacements that make a chapter's files work in the copy.
// root is the path from the copy to go-store.
func changesForCopy(chapter, common, root string) *strings.Replacer {
	changes := []string{
		"=> ../../", "=> " + root + "/", // go.mod of tools/rs
		"=> ../", "=> " + root + "/", // go.mod of a chapter
		"$chapter/..", "$chapter/" + root, // startup.sh
	}

	if common != "" {
		module := "gostore/chapter" + strings.TrimPrefix(chapter, "v")
		changes = append(changes, `"gostore/common/`+common+`"`, `"`+module+"/"+common+`"`)
	}
	return strings.NewReplacer(changes...)
}

// workspace is the go.work of a copy. Its argument is the path from the copy to go-store.
const workspace = `go 1.27.0

use (
	.
	%[1]s/common
	%[1]s/tests
	%[1]s/tools
)
`

// writeWorkspace writes go.work and go.work.sum to dir. root is the path from dir to go-store.
func (u *user) writeWorkspace(dir, root string) error {
	work := fmt.Sprintf(workspace, root)
	if err := os.WriteFile(filepath.Join(dir, "go.work"), []byte(work), 0o644); err != nil {
		return err
	}
	return copyFile(filepath.Join(u.root, "go.work.sum"), filepath.Join(dir, "go.work.sum"))
}

// relative returns the path from one existing directory to another.
func relative(from, to string) (string, error) {
	from, err := filepath.EvalSymlinks(from)
	if err != nil {
		return "", err
	}
	to, err = filepath.EvalSymlinks(to)
	if err != nil {
		return "", err
	}
	return filepath.Rel(from, to)
}

// copyFiles copies the files of a directory, and applies change to them.
func copyFiles(ctx context.Context, from, to string, change *strings.Replacer) error {
	files, err := step.List(ctx, from)
	if err != nil {
		return err
	}

	for _, file := range files {
		if step.IsReadme(file) {
			continue // its links and commands are for the original
		}

		if err := copyFile(filepath.Join(from, file), filepath.Join(to, file)); err != nil {
			return err
		}
		if err := rewrite(filepath.Join(to, file), change); err != nil {
			return err
		}
	}
	return nil
}

func copyFile(from, to string) error {
	info, err := os.Stat(from)
	if err != nil {
		return err
	}
	content, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return writeFile(to, content, info.Mode())
}

// writeFile is like os.WriteFile, but it first creates the file's directory.
func writeFile(file string, content []byte, mode fs.FileMode) error {
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	return os.WriteFile(file, content, mode)
}

func rewrite(file string, change *strings.Replacer) error {
	content, err := os.ReadFile(file)
	if err != nil {
		return err
	}

	content = []byte(change.Replace(string(content)))
	if strings.HasSuffix(file, ".go") {
		if formatted, err := format.Source(content); err == nil {
			content = formatted // sorts the imports
		}
	}
	return os.WriteFile(file, content, 0o644)
}

// emptyLabs copies the files with functions to write to the solutions,
// and then removes the bodies of these functions.
func (u *user) emptyLabs(c course, dir string) error {
	messages, err := u.panicMessages(c, dir)
	if err != nil {
		return err
	}

	for file, byFunction := range messages {
		if err := emptyFile(dir, file, byFunction); err != nil {
			return err
		}
	}
	return nil
}

// panicMessages returns the message that each empty function panics with, by file and function.
func (u *user) panicMessages(c course, dir string) (map[string]map[string]string, error) {
	messages := map[string]map[string]string{}
	for i, l := range c.Labs {
		files, err := l.files(dir)
		if err != nil {
			return nil, err
		}

		message := "lab " + strconv.Itoa(i+1) + ": " + l.Title.In(u.language)
		for file, names := range files {
			if messages[file] == nil {
				messages[file] = map[string]string{}
			}
			for _, name := range names {
				messages[file][name] = message
			}
		}
	}
	return messages, nil
}

// emptyFile saves a file of the copy in dir as a solution.
// Then it empties the functions that have a message.
func emptyFile(dir, file string, messages map[string]string) error {
	path := filepath.Join(dir, file)
	if err := copyFile(path, filepath.Join(dir, solutions, file)); err != nil {
		return err
	}

	content, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	emptied, err := empty(content, messages)
	if err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	return os.WriteFile(path, emptied, 0o644)
}
