package step

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// Diff runs git diff on two directories in dir. It ignores the user's git configuration,
// since the output is parsed and quoted in the docs.
func Diff(ctx context.Context, dir string, args ...string) (string, error) {
	env := []string{"GIT_CONFIG_NOSYSTEM=1", "GIT_CONFIG_GLOBAL=" + os.DevNull}
	command := []string{
		"-c", "core.quotePath=false",
		"diff", "--no-index", "--no-color", "--no-ext-diff", "-M",
	}
	command = append(command, args...)

	out, err := gitEnv(ctx, dir, env, command...)
	var exit *exec.ExitError
	if errors.As(err, &exit) && exit.ExitCode() == 1 { // the directories differ
		return out, nil
	}
	return out, err
}

// Git runs git in dir and returns its standard output. An error includes standard error and wraps
// *exec.ExitError if git exited with another status than 0.
func Git(ctx context.Context, dir string, args ...string) (string, error) {
	return gitEnv(ctx, dir, nil, args...)
}

func gitEnv(ctx context.Context, dir string, env []string, args ...string) (string, error) {
	var stdout, stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, "git", args...)
	cmd.Dir = dir
	cmd.Env = slices.Concat(os.Environ(), []string{"LC_ALL=C"}, env)
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr
	if err := cmd.Run(); err != nil {
		return stdout.String(), fmt.Errorf("git: %w: %s", err, strings.TrimSpace(stderr.String()))
	}
	return stdout.String(), nil
}

// List returns the files below dir that git does not ignore, as paths relative to dir.
// Without git or a repository, it returns all.
func List(ctx context.Context, dir string) ([]string, error) {
	paths, err := listWithGit(ctx, dir)
	if lacksGit(err) {
		paths, err = walk(dir)
	}
	if err != nil {
		return nil, err
	}

	isDeleted := func(path string) bool { // git lists such a file while it is in the index
		_, err := os.Stat(filepath.Join(dir, path))
		return errors.Is(err, fs.ErrNotExist)
	}
	return slices.DeleteFunc(paths, isDeleted), nil
}

func listWithGit(ctx context.Context, dir string) ([]string, error) {
	out, err := Git(ctx, dir, "ls-files", "-z", "--cached", "--others", "--exclude-standard")
	if err != nil {
		return nil, err
	}
	return strings.FieldsFunc(out, func(r rune) bool { return r == 0 }), nil
}

// lacksGit reports whether err means that git is not installed, or that there is no repository.
func lacksGit(err error) bool {
	if err == nil {
		return false
	}
	return errors.Is(err, exec.ErrNotFound) || strings.Contains(err.Error(), "not a git repository")
}

// walk returns all files below dir, as paths relative to dir.
func walk(dir string) (paths []string, err error) {
	err = fs.WalkDir(os.DirFS(dir), ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if !entry.IsDir() {
			paths = append(paths, path)
		}
		return nil
	})
	return paths, err
}

// parseNumstat returns the files in the output of git diff --numstat -z, without their Diff. When
// git compares directories, it writes three fields for each file, as for a rename: the numbers of
// lines, the old path and the new path. A missing side is /dev/null.
func parseNumstat(numstat string) []File {
	var files []File
	fields := strings.Split(numstat, "\x00")
	for len(fields) >= 3 {
		files = append(files, File{
			Lines: parseLines(fields[0]),
			Old:   notNull(fields[1]),
			New:   notNull(fields[2]),
		})
		fields = fields[3:]
	}
	return files
}

// parseLines reads "ADDED\tREMOVED\t". For a binary file git writes "-", which counts as 0.
func parseLines(field string) Lines {
	added, removed, _ := strings.Cut(strings.TrimSuffix(field, "\t"), "\t")

	var lines Lines
	lines.Added, _ = strconv.Atoi(added)
	lines.Removed, _ = strconv.Atoi(removed)
	return lines
}

func notNull(path string) string {
	if path == "/dev/null" {
		return ""
	}
	return path
}
