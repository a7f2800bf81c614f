// Package ci skips the tests that a reader does not need or cannot run. In continuous integration
// (CI=true) they all run.
package ci

import (
	"flag"
	"os"
	"runtime/debug"
	"strings"
	"testing"
)

func running() bool { return os.Getenv("CI") == "true" }

func selected() bool { return flag.Lookup("test.run").Value.String() != "" }

// Size returns the size of a simulation or of its input: large in CI and if -run selects the test, otherwise small.
func Size(small, large int) int {
	if running() || selected() {
		return large
	}
	return small
}

// Only skips a slow test that only maintainers need. The test runs in CI, and if -run selects it.
// With -short it never runs.
func Only(t *testing.T) {
	t.Helper()

	wanted := running() || selected()
	if !wanted || testing.Short() {
		t.Skipf("for maintainers and CI: go test ./%s -run %s", ownDir(), t.Name())
	}
}

// ownDir returns the directory of the running test, relative to the root of the repository.
func ownDir() string {
	info, _ := debug.ReadBuildInfo() // test binaries have one
	return strings.TrimPrefix(strings.TrimSuffix(info.Path, ".test"), "gostore/")
}

// Missing skips a test because a tool or a permission is missing. In CI it fails the test, because nobody would
// notice the skip.
func Missing(t *testing.T, format string, args ...any) {
	t.Helper()
	if running() {
		t.Fatalf(format, args...)
	}
	t.Skipf(format, args...)
}
