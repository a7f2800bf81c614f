package main

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tools/chapterdiff/step"
	"gostore/tools/ci"
)

// repository is a symbolic link to the root.
// It is inside this module, so the go command runs the tests again after a chapter has changed.
const repository = "testdata/repository"

func rootOfRepository(t *testing.T) string {
	root, err := filepath.Abs(repository)
	require.NoError(t, err)
	root, err = filepath.EvalSymlinks(root)
	require.NoError(t, err)
	return root
}

// eachCourse runs a test for each chapter that has labs.
func eachCourse(t *testing.T, test func(t *testing.T, chapter string, c course)) {
	chapters, err := courseNames(repository)
	require.NoError(t, err)
	for _, chapter := range chapters {
		c, err := readCourse(filepath.Join(repository, labsDir, chapter+".yaml"))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		require.NoError(t, err)

		t.Run(chapter, func(t *testing.T) { test(t, chapter, c) })
	}
}

// startCopy starts a chapter as a reader does, but in a temporary directory.
func startCopy(t *testing.T, chapter string) (*user, *workCopy) {
	u := &user{root: rootOfRepository(t), mine: t.TempDir(), language: "en", out: io.Discard}
	require.NoError(t, u.start(t.Context(), chapter))
	mine, err := openCopy(u.dirOf(chapter))
	require.NoError(t, err)
	return u, mine
}

// TestLabs solves the labs of each chapter one by one, as a reader does. The tests of each lab must
// fail before it is solved, and pass afterwards, while the later ones are still empty. In the end
// all files must be the same as in the chapter.
func TestLabs(t *testing.T) {
	t.Setenv("GOFLAGS", "-trimpath") // so that the copies share compiled packages
	eachCourse(t, func(t *testing.T, chapter string, c course) {
		ci.Only(t)
		t.Parallel()

		u, mine := startCopy(t, chapter)
		for _, l := range mine.Labs {
			requireRun(t, u, mine, l, false)
			require.NoError(t, mine.solve(l))
			requireRun(t, u, mine, l, true)
		}
		requireSolved(t, mine)
	})
}

func requireRun(t *testing.T, u *user, mine *workCopy, l lab, want bool) {
	t.Helper()
	passed, out, err := u.runLab(t.Context(), mine, l)
	require.NoError(t, err)
	require.Equal(t, want, passed, "lab %q: %s", l.Title.En, out)
	require.NotContains(t, out, "[build failed]", "lab %q", l.Title.En)
}

func requireSolved(t *testing.T, mine *workCopy) {
	t.Helper()
	files, err := step.List(t.Context(), filepath.Join(mine.dir, solutions))
	require.NoError(t, err)

	for _, file := range files {
		want, err := os.ReadFile(filepath.Join(mine.dir, solutions, file))
		require.NoError(t, err)
		got, err := os.ReadFile(filepath.Join(mine.dir, file))
		require.NoError(t, err)
		assert.True(t, bytes.Equal(want, got), file)
	}
}

const solution = `package a

import (
	"errors"
	text "fmt"
	"os"
)

// F has a contract.
func F() error { return errors.Join(os.Remove("x"), g()) }

func (t *T) M() string { return text.Sprint(t) }

func g() error { return errors.New("x") }
`

const toWrite = `package a

import (
	"errors"
	"fmt"
	text "fmt"
	"os"
)

// F has a contract.
func F() error {
	panic("lab 1: \"F\"")
}

func (t *T) M() string {
	panic("lab 2")
}

func g() error { return errors.New("x") }

// This line lets the file compile whether or not your code uses these imports.
var _ = []any{fmt.Errorf, new(os.Remove), new(text.Sprint)}
`

func TestEmptyAndRestore(t *testing.T) {
	got, err := empty([]byte(solution), map[string]string{"F": `lab 1: "F"`, "T.M": "lab 2"})
	require.NoError(t, err)
	require.Equal(t, toWrite, string(got))

	got, err = restore(got, []byte(solution), []string{"F"})
	require.NoError(t, err)
	require.Contains(t, string(got), "var _ = []any{fmt.Errorf, new(text.Sprint)}\n")

	got, err = restore(got, []byte(solution), []string{"T.M"})
	require.NoError(t, err)
	require.Equal(t, solution, string(got))

	_, err = empty([]byte(solution), map[string]string{"H": ""})
	require.EqualError(t, err, "there is no function H")
}

// TestRestoreAfterEdits restores functions in a file whose imports the reader has changed.
// One of the functions is gone.
func TestRestoreAfterEdits(t *testing.T) {
	got, err := restore([]byte("package a\n\nimport \"time\"\n\nfunc F() error { time.Now(); return nil }\n"),
		[]byte(solution), []string{"F", "g"})
	require.NoError(t, err)
	s, err := parseSource(got)
	require.NoError(t, err, "%s", got)

	var imports []string
	for _, spec := range s.file.Imports {
		imports = append(imports, importName(spec)+" "+spec.Path.Value)
	}
	require.ElementsMatch(t, []string{`errors "errors"`, `os "os"`, `text "fmt"`}, imports)
	require.NotNil(t, s.function("g"))
}
