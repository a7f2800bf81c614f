package stack_test

import (
	"crypto/rand"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
	"gostore/tools/stack"
)

const cached = "(cached)"

// TestCacheSeesSettings runs tests as a reader does, with the cache of results. A result from the
// stand-ins must not count for other servers.
func TestCacheSeesSettings(t *testing.T) {
	ci.Only(t)
	for dir, test := range map[string]string{"v5": "TestChapter/shared/Head$", "v5/es": "^TestAddAndRead$"} {
		t.Run(dir, func(t *testing.T) {
			requireCached(t, dir, test)

			for _, name := range stack.Settings() {
				out, _ := goTest(t, dir, test, name+"="+rand.Text()) // it fails for a wrong STACK
				require.NotContains(t, out, cached, "after a change of %s", name)
			}
		})
	}
}

// TestNoPassWithoutDocker asks for Docker where there is none, after a run on the stand-ins. Each
// package that uses servers must fail, and give the cause in a few lines.
func TestNoPassWithoutDocker(t *testing.T) {
	ci.Only(t)
	noDaemon := "DOCKER_HOST=unix://" + filepath.Join(t.TempDir(), "none")

	tests := map[string]string{"v2": "TestChapter/shared/Head$", "v12": "TestChapter/shared/Head$"}
	packages, err := filepath.Glob("../../v*/es")
	require.NoError(t, err)
	require.NotEmpty(t, packages)
	for _, path := range packages {
		tests[filepath.Base(filepath.Dir(path))+"/es"] = "^TestAddAndRead$"
	}

	for dir, test := range tests {
		t.Run(dir, func(t *testing.T) {
			requireCached(t, dir, test, noDaemon)

			out, err := goTest(t, dir, test, noDaemon, "STACK=docker")
			require.Error(t, err, out)
			require.Regexp(t, `^(.*\n){0,2}.*(no Docker daemon|no docker command).*unset STACK.*\n(.*\n){0,4}$`, out)
		})
	}
}

// requireCached runs a test on the stand-ins, and checks that the go command keeps its result.
func requireCached(t *testing.T, dir, test string, env ...string) {
	t.Helper()
	out, err := goTest(t, dir, test, env...)
	require.NoError(t, err, out)
	require.NotContains(t, out, "no tests to run")

	out, err = goTest(t, dir, test, env...)
	require.NoError(t, err, out)
	require.Contains(t, out, cached)
}

// goTest runs a test of the package in dir. It uses the stand-ins, unless env says otherwise.
func goTest(t *testing.T, dir, test string, env ...string) (string, error) {
	cmd := exec.CommandContext(t.Context(), "go", "test", "-vet=off", "./"+dir, "-run", test)
	cmd.Dir = "../.."
	cmd.Env = slices.Concat(os.Environ(), []string{"STACK=embedded"}, env)

	out, err := cmd.CombinedOutput()
	return string(out), err
}
