package docs

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
	"gostore/tools/console"
	"gostore/tools/gosource"
)

// bug is a change to one line, and a command that shows a test failing because of it.
type bug struct {
	change Block
	run    console.Step
}

// bugsOf returns the bugs on a page.
func bugsOf(t *testing.T, p *Page) (bugs []bug) {
	t.Helper()
	blocks := slices.DeleteFunc(p.Blocks("diff", "console"), func(b Block) bool {
		return b.Language == "console" && b.Of != console.Broken
	})
	for pair := range slices.Chunk(blocks, 2) {
		require.True(t, len(pair) == 2 && pair[0].Language == "diff" && pair[1].Language == "console",
			"%s:%d: a bug is a diff and a broken console", p.Path, pair[0].Line)
		steps := console.Steps("", pair[1].Line, pair[1].Lines)
		require.True(t, len(steps) == 1 && strings.HasPrefix(steps[0].Command, "go test ") && len(steps[0].Want) > 0,
			"%s:%d: show one go test command, and its message", p.Path, pair[1].Line)
		bugs = append(bugs, bug{pair[0], steps[0]})
	}
	return bugs
}

// TestBugsFitTheCode checks that readers find the line of each bug where the page says it is.
func TestBugsFitTheCode(t *testing.T) {
	for _, p := range pages(t) {
		for _, b := range bugsOf(t, p) {
			_, err := b.apply()
			assert.NoError(t, err, "%s:%d", p.Path, b.change.Line)
		}
	}
}

// TestBugs puts each bug back, and expects its test to fail with the message that the page shows.
func TestBugs(t *testing.T) {
	t.Parallel()
	skipOnDocker(t)
	suites := []string{
		"tests/suite", "tests/fault", "tests/encoding", "tests/speed", "tests/s3", "tests/growth", "tests/journal",
	}
	watch(t, slices.Concat(suites, chapters(t), []string{"common"})...)
	for _, p := range pages(t) {
		if isChinese(p.Path) { // TestTwins compares it
			continue
		}
		for _, b := range bugsOf(t, p) {
			_, name, _ := b.change.Source()
			t.Run(strings.TrimSuffix(path.Base(p.Path), ".md")+"/"+name, func(t *testing.T) {
				ci.Only(t)
				t.Parallel()
				test, filter, _ := strings.Cut(b.run.Command, " | ")
				out := shell(t, test, b.overlay(t), "")
				require.Contains(t, out, "--- FAIL: ", "%s:%d: no test fails", p.Path, b.run.Line)
				shown := shell(t, cmp.Or(filter, "cat"), "", out)
				require.True(t, console.Names{}.Learn(b.run.Want, shown, false),
					"%s:%d: the command prints\n%s\nof\n%s", p.Path, b.run.Line, shown, out)
			})
		}
	}
}

// apply returns the content of the file with the bug.
func (b bug) apply() (string, error) {
	file, name, _ := b.change.Source()
	lines, err := declaration(file, name)
	if err != nil {
		return "", err
	}
	before, after := b.side("+"), b.side("-")
	changed := strings.Join(b.change.Lines, "\n")
	if strings.Count("\n"+changed, "\n-") != 1 || len(after) > len(before) {
		return "", fmt.Errorf("a bug changes or removes one line, not\n%s", changed)
	}
	var found []int
	for i := range len(lines) - len(before) + 1 {
		if slices.EqualFunc(lines[i:i+len(before)], before, func(a, b string) bool { return gosource.Code(a) == b }) {
			found = append(found, i)
		}
	}
	if len(found) != 1 {
		return "", fmt.Errorf("%s in %s has these lines %d times:\n%s", name, file, len(found),
			strings.Join(before, "\n"))
	}
	source, err := os.ReadFile(filepath.Join(repository, file))
	broken := slices.Concat(lines[:found[0]], after, lines[found[0]+len(before):])
	return strings.Replace(string(source), strings.Join(lines, "\n"), strings.Join(broken, "\n"), 1), err
}

// side returns the code on one side of the diff: the lines that do not begin with the other side's sign.
func (b bug) side(other string) (code []string) {
	for _, line := range b.change.Lines {
		if !strings.HasPrefix(line, other) {
			code = append(code, gosource.Code(line[min(1, len(line)):]))
		}
	}
	return code
}

// overlay returns a flag that makes the go command see the bug, so that the working tree does not change.
func (b bug) overlay(t *testing.T) string {
	t.Helper()
	content, err := b.apply()
	require.NoError(t, err)
	file, _, _ := b.change.Source()
	dir := t.TempDir()
	broken, overlay := filepath.Join(dir, "broken.go"), filepath.Join(dir, "overlay.json")
	config, err := json.Marshal(map[string]map[string]string{"Replace": {filepath.Join(root(t), file): broken}})
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(broken, []byte(content), 0o644))
	require.NoError(t, os.WriteFile(overlay, config, 0o644))
	return "-overlay=" + overlay
}

// shell runs a command in the root, and returns its output whether or not it fails. goFlag goes into GOFLAGS, because
// the suite runs go build for the services.
func shell(t *testing.T, command, goFlag, input string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "bash", "-c", command)
	cmd.Dir, cmd.Stdin = root(t), strings.NewReader(input)
	cmd.Env = append(ownEnvironment(cmd.Environ()), "STACK=embedded",
		"GOFLAGS=-vet=off -ldflags=-w "+os.Getenv("GOFLAGS")+" "+goFlag)
	out, _ := cmd.CombinedOutput()
	return string(out)
}

// root returns the path of the repository without symbolic links: go compares the paths of an overlay as text.
func root(t *testing.T) string {
	t.Helper()
	dir, err := filepath.Abs(repository)
	require.NoError(t, err)
	dir, err = filepath.EvalSymlinks(dir)
	require.NoError(t, err)
	return dir
}
