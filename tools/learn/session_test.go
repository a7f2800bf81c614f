package main

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
)

const session = `$ learn
v1  A chapter (0 of 2)
      1 one, 5 minutes
      2 two, 10 minutes

You have finished 0 of 2 labs. Begin a chapter with ` + "`go run ./tools/learn start v1`" + `.
$ learn start v1
mine/v1 is a copy of v1 without the functions that you are going to write. Open it in your editor.
v1  A chapter (0 of 2)
      1 one, 5 minutes
      2 two, 10 minutes
Lab 1, one (5 minutes). Write:
    mine/v1/numbers/numbers.go: One

Write One.
  - It follows Zero.

Read first (` + "`go run ./tools/learn read`" + ` prints the parts that you need):
    common/digits/digits.go: where counting starts
Then: go run ./tools/learn test
To run ` + "`go test` or `go build`" + ` yourself, change to mine/v1 first.
$ learn test
v1  0 of 2  ✗ one
    it is still to be written
Lab 1, one (5 minutes). Write:
    mine/v1/numbers/numbers.go: One

Write One.
  - It follows Zero.

Read first (` + "`go run ./tools/learn read`" + ` prints the parts that you need):
    common/digits/digits.go: where counting starts
error: a lab is red
$ learn read
=== common/digits/digits.go: where counting starts

// Zero comes before one.
const Zero = 0

Lab 1, one (5 minutes). Write:
    mine/v1/numbers/numbers.go: One

func One() int

Write One.
  - It follows Zero.

$ learn hint
Lab 1, one (5 minutes). Write:
    mine/v1/numbers/numbers.go: One
1/2  It is less than two.
$ learn hint
Lab 1, one (5 minutes). Write:
    mine/v1/numbers/numbers.go: One
1/2  It is less than two.
2/2  Return 1.
That was the last hint. ` + "`go run ./tools/learn diff`" + ` shows our code.
$ learn solve
solved: one
$ learn -lang zh test v1
v1  1/2  ✓ 一  ✗ 二
    还没有写
实验 2，二（10 分钟）。请写：
    mine/v1/numbers/numbers.go: Two

实现 Two。

先读这些（` + "`go run ./tools/learn read`" + ` 只显示用得到的部分）：
    mine/v1/numbers/numbers.go: 你写的函数
error: a lab is red
$ learn diff 2
--- yours/numbers/numbers.go
+++ ours/numbers/numbers.go
@@ -1,4 +1,4 @@
 func Two() int {
-	panic("lab 2: two")
+	return One() + 1
 }
 
$ learn solve --all
solved: two
$ learn test
v1  2 of 2  ✓ one  ✓ two
All labs are green. mine/v1/script/startup.sh runs your own store.
Count to three.
$ learn
v1  A chapter (2 of 2)
    ✓ 1 one, 5 minutes
    ✓ 2 two, 10 minutes

You have finished 2 of 2 labs. Begin a chapter with ` + "`go run ./tools/learn start v1`" + `.
$ learn diff 3
error: v1 has 2 labs
$ learn start v1
error: mine/v1 exists: go on there with ` + "`go run ./tools/learn test v1`" + `, or remove it to begin again
`

// TestSession works through a small chapter as a reader does, from the first command to the last.
func TestSession(t *testing.T) {
	ci.Only(t) // it runs the go command many times
	u := &user{root: smallRepository(t), race: new(false)}
	u.mine = filepath.Join(u.root, "mine")
	var got bytes.Buffer
	u.out = &got

	for _, args := range [][]string{
		nil, {"start", "v1"}, {"test"}, {"read"}, {"hint"}, {"hint"}, {"solve"}, {"-lang", "zh", "test", "v1"},
		{"diff", "2"}, {"solve", "--all"}, {"test"}, nil, {"diff", "3"}, {"start", "v1"},
	} {
		got.WriteString("$ learn")
		for _, arg := range args {
			got.WriteString(" " + arg)
		}
		got.WriteString("\n")

		c, err := u.parse(args)
		require.NoError(t, err)
		if err := u.do(t.Context(), c); err != nil {
			got.WriteString("error: " + err.Error() + "\n")
		}
	}

	text := bytes.ReplaceAll(got.Bytes(), []byte(u.root+"/"), nil)
	require.Equal(t, session, string(text))
}

// TestCopyWithoutTasks checks that a copy still works if it was made before labs had tasks.
func TestCopyWithoutTasks(t *testing.T) {
	var out bytes.Buffer
	u := &user{out: &out}
	mine := &workCopy{}
	mine.Labs = []lab{{Minutes: 5}}

	require.NoError(t, u.read(mine, 0))
	require.Contains(t, out.String(), "Lab 1")
}

// TestDiffWithoutGit checks that a failed comparison does not say that the code is right.
func TestDiffWithoutGit(t *testing.T) {
	var out bytes.Buffer
	u := &user{root: smallRepository(t), mine: t.TempDir(), language: "en", out: &out}
	require.NoError(t, u.start(t.Context(), "v1"))

	t.Setenv("PATH", "")
	err := u.do(t.Context(), command{name: "diff"})
	require.ErrorIs(t, err, exec.ErrNotFound)
	require.Empty(t, out.String())
}

// TestReedSolomonSession checks that commands find the copy that is not a chapter, and do not tell
// the reader to start a store in it.
func TestReedSolomonSession(t *testing.T) {
	ci.Only(t)
	u, _ := startCopy(t, reedSolomon)
	var out bytes.Buffer
	u.out = &out

	require.NoError(t, u.do(t.Context(), command{name: "solve", all: true}))
	require.NoError(t, u.do(t.Context(), command{name: "test"}))
	require.Contains(t, out.String(), "go run -C mine/rs")
	require.NotContains(t, out.String(), "startup.sh")

	require.NoError(t, u.list())
	require.Contains(t, out.String(), "optional (3 of 3)")
}

// smallRepository creates a repository with one chapter that has no dependencies.
func smallRepository(t *testing.T) string {
	t.Setenv("GOSTORE_LANG", "")
	t.Setenv("LC_ALL", "C")
	root := t.TempDir()
	for name, content := range map[string]string{
		"v1/go.mod":               "module gostore/chapter1\n\ngo 1.27.0\n",
		"v1/script/startup.sh":    "cd \"$chapter/..\"\n",
		"v1/numbers/numbers.go":   "package numbers\n\nfunc One() int { return 1 }\n\nfunc Two() int {\n\treturn One() + 1\n}\n",
		"v1/numbers/some_test.go": testsOfNumbers,
		"common/go.mod":           "module gostore/common\n\ngo 1.27.0\n",
		"common/digits/digits.go": "package digits\n\n// Zero comes before one.\nconst Zero = 0\n\nconst Nine = 9\n",
		"tools/go.mod":            "module gostore/tools\n\ngo 1.27.0\n",
		"tests/go.mod":            "module gostore/tests\n\ngo 1.27.0\n",
		"go.work.sum":             "",
		"tools/learn/labs/v1.yaml": `
title: {en: A chapter, zh: 一章}
finish: {en: "Count to three.\n"}
labs:
  - title: {en: one, zh: 一}
    minutes: 5
    task: [{en: Write One.}, {en: It follows Zero.}]
    write: {numbers: [One]}
    read: [{file: common/digits/digits.go, names: [Zero], why: {en: where counting starts}}]
    test: {numbers: [TestOne]}
    hints: [{en: It is less than two., zh: 比二小。}, {en: Return 1., zh: 返回 1。}]
  - title: {en: two, zh: 二}
    minutes: 10
    task: [{en: Write Two., zh: 实现 Two。}]
    write: {numbers: [Two]}
    read: [{file: numbers/numbers.go, names: [One], why: {zh: 你写的函数}}]
    test: {numbers: [TestTwo]}
`,
	} {
		require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(root, name)), 0o755))
		require.NoError(t, os.WriteFile(filepath.Join(root, name), []byte(content), 0o644))
	}
	return root
}

const testsOfNumbers = `package numbers

import "testing"

func TestOne(t *testing.T) {
	if One() != 1 {
		t.Error("it is not 1")
	}
}

func TestTwo(t *testing.T) {
	if Two() != 2 {
		t.Error("it is not 2")
	}
}
`
