package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tools/chapterdiff/step"
)

const wantSizes = `Read the walkthrough first: docs/walkthroughs/02-scaling.md (中文: docs/zh/walkthroughs/02-scaling.md)

Data services. They store.
       +0 −0  v2/data/moved.go (was v1/moved.go)
       +0 −0  go run ./tools/chapterdiff v1 v2 data

The rest. What follows from the parts above.
       +1 −0  v2/new.go (new)
       +3 −0  v2/start.sh (new)
       +1 −1  v2/a.go
       +0 −2  v1/old.go (gone)
       +2 −3  go run ./tools/chapterdiff v1 v2 rest

Only used from common. The chapter calls this code, but you can skip it.
       +1 −0  common/hash/hash.go (new)
       +1 −0  go run ./tools/chapterdiff v1 v2 common

       +2 −3  to read in v1 → v2, Go without tests
           1  only used from common
       +2 −1  tests, which -tests shows
       +3 −0  other files
2 of the 5 files of v1 are unchanged
`

const wantTable = `step            Go to read  only used      test Go        other  unchanged files
v0 → v1              +6 −0          0        +1 −0        +1 −0  0 of 0
  rest               +6 −0                   +1 −0        +1 −0
v1 → v2              +2 −3          1        +2 −1        +3 −0  2 of 5
  data               +0 −0                   +0 −0        +0 −0
  rest               +2 −3                   +2 −1        +3 −0
`

func TestOutput(t *testing.T) {
	t.Setenv("GOSTORE_LANG", "")
	t.Setenv("LC_ALL", "C")
	root := chapters(t)

	for _, args := range [][]string{{"-stat", "v1", "v2"}, {"-stat", "v1/", "v2/"}} {
		out, err := run(t.Context(), root, args)
		require.NoError(t, err)
		require.Equal(t, wantSizes, out)
	}

	out, err := run(t.Context(), root, []string{"v1", "v2"})
	require.NoError(t, err)
	require.Regexp(t,
		`(?s)\nData services.*\ndiff --git .*\nThe rest.*\n\+package v2.*\n-// removed\n.* are unchanged\n$`, out)

	out, err = run(t.Context(), root, []string{"v1", "v2", "data"})
	require.NoError(t, err)
	require.Contains(t, out, "\nrename to v2/data/moved.go\n")
	require.NotContains(t, out, "new.go")

	out, err = run(t.Context(), root, nil)
	require.NoError(t, err)
	require.Equal(t, wantTable, out)
}

const twoGroups = `v1 v2: The lesson | 课程

v1 v2 data: Data services | 数据服务
They store.
它们负责存储。
data/

v1 v2: For later | 以后再读

v1 v2 extra: An extra | 附加功能
It can wait.
可以先跳过。
new.go
`

// TestLaterGroupsAreOnlyNamed checks that a reader gets the lesson's code, and learns how to get
// the rest.
func TestLaterGroupsAreOnlyNamed(t *testing.T) {
	t.Setenv("GOSTORE_LANG", "")
	t.Setenv("LC_ALL", "C")
	root := chapters(t)
	require.NoError(t, os.WriteFile(filepath.Join(root, step.PartsFile), []byte(twoGroups), 0o644))

	out, err := run(t.Context(), root, []string{"v1", "v2"})
	require.NoError(t, err)
	require.Contains(t, out, "\nrename to v2/data/moved.go\n")
	require.Contains(t, out, "== For later (+1 −0) ==\n\nAn extra\n")
	require.Contains(t, out, "chapterdiff v1 v2 extra\n")
	require.Contains(t, out, "chapterdiff -all v1 v2\n")
	require.NotContains(t, out, "new.go")

	for _, args := range [][]string{{"-all", "v1", "v2"}, {"-stat", "v1", "v2"}, {"v1", "v2", "extra"}} {
		out, err := run(t.Context(), root, args)
		require.NoError(t, err)
		require.Contains(t, out, "new.go", args)
		require.NotContains(t, out, "-all", args)
	}
}

func TestTestsNeedAFlag(t *testing.T) {
	root := chapters(t)
	for _, args := range [][]string{{"v1", "v2"}, {"v1", "v2", "rest"}, {"-stat", "v1", "v2"}} {
		out, err := run(t.Context(), root, args)
		require.NoError(t, err)
		require.NotContains(t, out, "a_test.go")

		out, err = run(t.Context(), root, append([]string{"-tests"}, args...))
		require.NoError(t, err)
		require.Contains(t, out, "a_test.go")
	}

	dir := t.TempDir()
	_, err := run(t.Context(), root, []string{"-tests", "-o", dir, "v1", "v2"})
	require.NoError(t, err)
	require.FileExists(t, filepath.Join(dir, "v2", "a_test.go"))
}

func TestChinese(t *testing.T) {
	t.Setenv("GOSTORE_LANG", "")
	t.Setenv("LC_ALL", "zh_CN.UTF-8")

	out, err := run(t.Context(), chapters(t), []string{"-stat", "v1", "v2"})
	require.NoError(t, err)
	require.Contains(t, out, "请先读导读：docs/zh/walkthroughs/02-scaling.md\n\n数据服务。它们负责存储。\n")
	require.Contains(t, out, "v1 的 5 个文件中，有 2 个没有改动\n")
	require.NotContains(t, out, "%!")

	out, err = run(t.Context(), chapters(t), []string{"-lang", "en", "-stat", "v1", "v2"})
	require.NoError(t, err)
	require.Equal(t, wantSizes, out)
}

// TestFolders checks that the folders for an editor show the step, and no noise.
func TestFolders(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "new")
	_, err := run(t.Context(), chapters(t), []string{"-o", dir, "v1", "v2"})
	require.NoError(t, err)

	diff, err := step.Diff(t.Context(), dir, "v1", "v2")
	require.NoError(t, err)
	require.Contains(t, diff, "+package v2")
	require.NotContains(t, diff, "gostore/chapter")
	require.NotContains(t, diff, "README")
	require.NotContains(t, diff, "_test.go")
}

// TestFoldersOverwriteNothing checks that "-o ." does not destroy the chapters.
func TestFoldersOverwriteNothing(t *testing.T) {
	root := chapters(t)
	_, err := run(t.Context(), root, []string{"-o", root, "v1", "v2"})
	require.ErrorContains(t, err, "exists")

	module, err := os.ReadFile(filepath.Join(root, "v1", "go.mod"))
	require.NoError(t, err)
	require.Equal(t, "module gostore/chapter1\n", string(module))
}

func TestUsage(t *testing.T) {
	for _, args := range [][]string{
		{"v1"}, {"v1", "v2", "data", "more"}, {"-stat"}, {"-colour", "v1", "v2"}, {"-lang", "fr", "v1", "v2"},
		{"-o", t.TempDir()}, {"-o", t.TempDir(), "v1", "v2", "data"},
	} {
		_, err := run(t.Context(), chapters(t), args)
		require.ErrorIs(t, err, errUsage, args)
		require.NotContains(t, err.Error(), "\n")
	}

	out, err := run(t.Context(), ".", []string{"-h"})
	require.NoError(t, err)
	require.Contains(t, out, "usage: chapterdiff")
}

func chapters(t *testing.T) string {
	t.Helper()
	root := t.TempDir()
	files := map[string]string{
		"v1/README.md": "one\n",
		"v1/a.go":      "package a\n",
		"v1/a_test.go": "package a\n",
		"v1/go.mod":    "module gostore/chapter1\n",
		"v1/moved.go":  "package moved\n\nconst length = 100\n",
		"v1/old.go":    "package old\n// removed\n",

		"v2/README.md":     "two\n",
		"v2/a.go":          "package b\n",
		"v2/a_test.go":     "package b\n\n",
		"v2/data/moved.go": "package moved\n\nconst length = 100\n",
		"v2/go.mod":        "module gostore/chapter2\n",
		"v2/new.go":        "package v2; import _ \"gostore/common/hash\"\n",
		"v2/start.sh":      "one\ntwo\nthree\n",

		"common/hash/hash.go":             "package hash\n",
		"docs/walkthroughs/02-scaling.md": "",
		step.PartsFile:                    "v1 v2 data: Data services | 数据服务\nThey store.\n它们负责存储。\ndata/\n",
	}

	for path, content := range files {
		full := filepath.Join(root, path)
		require.NoError(t, os.MkdirAll(filepath.Dir(full), 0o755))
		require.NoError(t, os.WriteFile(full, []byte(content), 0o644))
	}
	return root
}
