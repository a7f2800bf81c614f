package clients

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
)

const versitygw = "github.com/versity/versitygw/tests/integration"

// TestVersitygw runs the test suite of versitygw, another S3 server. The cases that fail must be exactly those in
// testdata/versitygw.txt, which lists them by reason.
func TestVersitygw(t *testing.T) {
	ci.Only(t)
	expected := readCases(t, "testdata/versitygw.txt")
	program := buildVersitygw(t)
	s := start(t, newest(t))
	account, err := s.Account()
	require.NoError(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, "-a", account.Key, "-s", account.Secret, "-e", "http://"+s.API[0].S3)
	cmd.Env = slices.DeleteFunc(os.Environ(), func(setting string) bool { return strings.HasPrefix(setting, "AWS_") })
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)

	results := map[string]string{} // by failed case: what it printed
	passed := 0
	for _, match := range regexp.MustCompile(`(?m)(PASS|FAIL) (?:\x1b\[0m)?(\w+)(.*)$`).FindAllSubmatch(out, -1) {
		name := string(match[2])
		if string(match[1]) == "PASS" {
			passed++
			continue
		}
		results[name] = string(match[3])
		if !expected[name] {
			t.Errorf("%s%s", name, match[3])
		}
	}
	for name := range expected {
		if _, failed := results[name]; !failed {
			t.Errorf("%s passes: remove it from testdata/versitygw.txt", name)
		}
	}
	t.Logf("%d cases passed, %d failed", passed, len(results))
}

// readCases returns the names in a file. It skips the reasons, in lines that begin with #.
func readCases(t *testing.T, file string) map[string]bool {
	content, err := os.ReadFile(file)
	require.NoError(t, err)
	names := map[string]bool{}
	for line := range strings.Lines(string(content)) {
		if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "#") {
			names[line] = true
		}
	}
	return names
}

// buildVersitygw builds only the test suite, because building all of versitygw takes many minutes. The suite expects
// versitygw's exact error messages. Ours differ, so buildVersitygw patches it to compare only codes and statuses.
func buildVersitygw(t *testing.T) (program string) {
	source, err := os.ReadFile("testdata/versitygw.go")
	require.NoError(t, err)
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "main.go"), source, 0o644))
	run := func(args ...string) {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), "go", args...)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "GOWORK=off", "GOFLAGS=-modcacherw")
		if out, err := cmd.CombinedOutput(); err != nil {
			ci.Missing(t, "go %s: %v: %.2000s", strings.Join(args, " "), err, out)
		}
	}
	run("mod", "init", "versitygw")
	run("get", versitygw+"@v1.7.0")
	run("mod", "tidy")
	run("mod", "vendor")
	file := filepath.Join(dir, "vendor", versitygw, "utils.go")
	code, err := os.ReadFile(file)
	require.NoError(t, err)
	for old, replacement := range map[string]string{
		"if ae.ErrorMessage() != apiErr.Description {":  "if false {",
		"if received.Message != apiErr.Description {":   "if false {",
		"return compareS3ApiErr(expected, received)\n}": "return nil\n}",
	} {
		require.Equal(t, 1, bytes.Count(code, []byte(old)), old)
		code = bytes.Replace(code, []byte(old), []byte(replacement), 1)
	}
	require.NoError(t, os.WriteFile(file, code, 0o644))
	program = filepath.Join(dir, "program")
	run("build", "-mod=vendor", "-trimpath", "-ldflags=-w", "-o", program, ".") // without dir in it, the cache works
	return program
}
