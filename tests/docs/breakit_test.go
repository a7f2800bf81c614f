package docs

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
)

// breakageForm is how an exercise in "Break it" begins, with ~ for a backtick. It names its test either after -run or
// after "fails in".
const breakageForm = `^\d+\. In \[(\S+)\]\(\S+\), in ~(\S+)~, ` +
	`(?:replace|remove) (the last )?~([^~]+)~(?: by ~([^~]+)~)?\. ` +
	`~go test (\S+)(?: -run '?([\w/]+)\$?'?~ fails|~ fails in ~([\w/]+)~)`

// breakage is an exercise in "Break it": a change to one declaration, and the test that notices it.
type breakage struct {
	file, declaration string
	old, new          string
	last              bool // old may occur several times; the last one is meant
	pkg, test         string
}

// TestBreakItCode checks that readers find the code of each exercise where the page says it is.
func TestBreakItCode(t *testing.T) {
	for _, chapter := range chapters(t)[oldShape:] {
		t.Run(chapter, func(t *testing.T) {
			for _, b := range breakagesOf(t, chapter) {
				b.apply(t)
			}
		})
	}
}

// TestBreakIt applies each exercise and expects the test that it names to fail.
func TestBreakIt(t *testing.T) {
	t.Parallel()
	skipOnDocker(t)
	suites := []string{"tests/suite", "tests/fault", "tests/encoding", "tests/speed", "tests/s3", "tests/growth"}
	for _, chapter := range chapters(t)[oldShape:] {
		t.Run(chapter, func(t *testing.T) {
			watch(t, append(suites, chapter, "common")...)
			for _, b := range breakagesOf(t, chapter) {
				t.Run(b.declaration, func(t *testing.T) {
					ci.Only(t, append(suites, filepath.Dir(b.file), "docs/"+chapter+".md")...)
					t.Parallel()
					out := b.runTest(t)
					require.True(t, strings.Contains(out, "--- FAIL: "+b.test+" ("), "%s passed or did not run:\n%s", b.test, out)
				})
			}
		})
	}
}

// breakagesOf reads the exercises from the English page. TestTwins compares the Chinese page with it.
func breakagesOf(t *testing.T, chapter string) (list []breakage) {
	t.Helper()
	p := page(t, "docs/"+chapter+".md")
	_, section, _ := strings.Cut(string(p.source), "\n## Break it\n")
	section, _, _ = strings.Cut(section, "\n## ")
	form := regexp.MustCompile(strings.ReplaceAll(breakageForm, "~", "`"))
	for _, item := range regexp.MustCompile(`(?m)^\d+\. .*`).FindAllString(section, -1) {
		m := form.FindStringSubmatch(item)
		require.NotNil(t, m, "%s: this exercise does not match breakageForm: %s", p.Path, item)
		list = append(list, breakage{
			file: m[1], declaration: m[2], last: m[3] != "", old: m[4], new: m[5], pkg: m[6], test: m[7] + m[8],
		})
	}
	require.NotEmpty(t, list, "%s has no exercises in Break it", p.Path)
	return list
}

// apply returns the content of the file after the change.
func (b breakage) apply(t *testing.T) string {
	t.Helper()
	lines, err := declaration(b.file, b.declaration)
	require.NoError(t, err)
	intact := strings.Join(lines, "\n")
	n, at := strings.Count(intact, b.old), strings.LastIndex(intact, b.old)
	require.True(t, n == 1 || n > 1 && b.last, "%s: %s contains `%s` %d times", b.file, b.declaration, b.old, n)
	source, err := os.ReadFile(filepath.Join(repository, b.file))
	require.NoError(t, err)
	return strings.Replace(string(source), intact, intact[:at]+b.new+intact[at+len(b.old):], 1)
}

// runTest runs the test on the broken code and returns its output. An overlay replaces the file, so the working tree
// does not change. The flag is in GOFLAGS, because the suite runs go build for the services.
func (b breakage) runTest(t *testing.T) string {
	t.Helper()
	root, err := filepath.Abs(repository)
	require.NoError(t, err)
	root, err = filepath.EvalSymlinks(root) // go compares the paths of an overlay as text
	require.NoError(t, err)
	dir := t.TempDir()
	broken, overlay := filepath.Join(dir, "broken.go"), filepath.Join(dir, "overlay.json")
	config, err := json.Marshal(map[string]map[string]string{"Replace": {filepath.Join(root, b.file): broken}})
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(broken, []byte(b.apply(t)), 0o644))
	require.NoError(t, os.WriteFile(overlay, config, 0o644))

	only := "^" + strings.ReplaceAll(b.test, "/", "$/^") + "$"
	cmd := exec.CommandContext(t.Context(), "go", "test", "-count=1", "-vet=off", "-ldflags=-w", b.pkg, "-run", only)
	cmd.Dir = root
	cmd.Env = append(ownEnvironment(cmd.Environ()), "STACK=embedded",
		"GOFLAGS="+os.Getenv("GOFLAGS")+" -overlay="+overlay)
	out, _ := cmd.CombinedOutput() // go test returns an error, because the test fails
	return string(out)
}
