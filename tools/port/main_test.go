package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tools/chapterdiff/step"
)

// get is a file with a bug in its last function.
const get = "package objects\n\nimport \"gostore/chapter1/names\"\n\nfunc get() string {\n\treturn names.Of(1)\n}\n\n" +
	"func size() int {\n\treturn 1\n}\n"

func fixed(source string) string { return strings.ReplaceAll(source, "return 1\n", "return 2\n") }

func in(chapter, source string) string {
	return string(step.WithModule([]byte(source), chapter))
}

// repository creates a repository with three chapters. v2 has its own version of get, and v3 also of size.
func repository(t *testing.T) string {
	t.Helper()
	t.Setenv("GIT_CONFIG_NOSYSTEM", "1")
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	root := t.TempDir()
	write(t, root, map[string]string{
		"v1/objects/get.go": get,
		"v2/objects/get.go": in("2", strings.ReplaceAll(get, "Of(1)", "Escaped(1)")),
		"v3/objects/get.go": in("3", strings.ReplaceAll(get, "return 1\n", "return 1 + 1\n")),
		"v1/objects/old.go": get, "v2/objects/old.go": in("2", get), "v3/objects/old.go": "package objects\n",
		"v1/main.go": "package main\n", "v2/main.go": "package main\n", "v3/read.me": "no main.go\n",
	})
	commit(t, root)
	return root
}

func commit(t *testing.T, root string) {
	t.Helper()
	author := []string{"-c", "user.name=a", "-c", "user.email=a@example.org"}
	for _, args := range [][]string{{"init", "-q"}, {"add", "."}, append(author, "commit", "-q", "-m", "all")} {
		_, err := step.Git(t.Context(), root, args...)
		require.NoError(t, err)
	}
}

func write(t *testing.T, root string, files map[string]string) {
	t.Helper()
	for path, content := range files {
		full := filepath.Join(root, path)
		require.NoError(t, os.MkdirAll(filepath.Dir(full), 0o755))
		require.NoError(t, os.WriteFile(full, []byte(content), 0o644))
	}
}

func requireFile(t *testing.T, root, path, content string) {
	t.Helper()
	got, err := os.ReadFile(filepath.Join(root, path))
	require.NoError(t, err)
	require.Equal(t, content, string(got))
}

func ported(t *testing.T, root string, args ...string) (string, error) {
	var out bytes.Buffer
	err := run(t.Context(), root, args, &out)
	return out.String(), err
}

func TestChangeIsMerged(t *testing.T) {
	root := repository(t)
	write(t, root, map[string]string{"v1/objects/get.go": fixed(get)})
	out, err := ported(t, root, "v1", "v2/")
	require.NoError(t, err)
	require.Equal(t, "merged    v2/objects/get.go\n", out)
	requireFile(t, root, "v2/objects/get.go", in("2", fixed(strings.ReplaceAll(get, "Of(1)", "Escaped(1)"))))
	out, err = ported(t, root, "v1", "v2")
	require.NoError(t, err)
	require.Equal(t, "unchanged v2/objects/get.go\n", out, "a second time")
}

func TestCommittedChange(t *testing.T) {
	root := repository(t)
	write(t, root, map[string]string{"v1/objects/get.go": fixed(get), "v2/main.go": "package main // of v2\n"})
	commit(t, root)
	_, err := ported(t, root, "v1", "v2")
	require.ErrorContains(t, err, "v1 has no change against HEAD")
	out, err := ported(t, root, "-base", "HEAD~1", "v1", "v2")
	require.NoError(t, err)
	require.Equal(t, "merged    v2/objects/get.go\n", out)
}

func TestConflictIsMarked(t *testing.T) {
	root := repository(t)
	write(t, root, map[string]string{"v1/objects/get.go": fixed(get)})
	out, err := ported(t, root, "v1", "v2", "v3")
	require.ErrorIs(t, err, errConflicts)
	require.Equal(t, "merged    v2/objects/get.go\nconflict  v3/objects/get.go\n", out, "v2 is written all the same")
	marked := "<<<<<<< this chapter\n\treturn 1 + 1\n=======\n\treturn 2\n>>>>>>> the fix\n"
	requireFile(t, root, "v3/objects/get.go", in("3", strings.ReplaceAll(get, "\treturn 1\n", marked)))
}

// TestConflictIsResolvedOnce checks that chapters after a conflict get its resolution instead of the same conflict.
func TestConflictIsResolvedOnce(t *testing.T) {
	root := repository(t)
	later := strings.ReplaceAll(get, "return 1\n", "return 1 + 1\n")
	write(t, root, map[string]string{"v4/objects/get.go": in("4", later)})
	commit(t, root)
	write(t, root, map[string]string{"v1/objects/get.go": fixed(get), "v1/objects/new.go": get})
	_, err := ported(t, root, "-base", "@", "v1", "v2", "v3", "v4")
	require.EqualError(t, err, "resolve the conflicts in v3, then run: go run ./tools/port -base @ v3 v4")
	_, err = ported(t, root, "v3", "v4")
	require.EqualError(t, err, "resolve the conflicts in v3/objects/get.go")
	requireFile(t, root, "v4/objects/get.go", in("4", later))

	resolved := strings.ReplaceAll(later, "1 + 1", "2 + 1")
	write(t, root, map[string]string{"v3/objects/get.go": in("3", resolved)})
	out, err := ported(t, root, "v3", "v4")
	require.NoError(t, err)
	require.Equal(t, "merged    v4/objects/get.go\nmerged    v4/objects/new.go\n", out)
	requireFile(t, root, "v4/objects/get.go", in("4", resolved))
}

func TestFileThatAChapterDoesNotHave(t *testing.T) {
	root := repository(t)
	write(t, root, map[string]string{"v1/main.go": "package main // fixed\n"})
	out, err := ported(t, root, "v1", "v2", "v3")
	require.NoError(t, err)
	require.Equal(t, "merged    v2/main.go\nmissing   v3/main.go\n", out)
	require.NoFileExists(t, filepath.Join(root, "v3/main.go"))
}

func TestNewFile(t *testing.T) {
	root := repository(t)
	write(t, root, map[string]string{"v1/objects/new.go": get, "v1/new/new.go": get, "v1/go.sum": "a sum\n"})
	out, err := ported(t, root, "v1", "v2")
	require.NoError(t, err)
	require.Equal(t, "missing   v2/new/new.go\nmerged    v2/objects/new.go\n", out)
	requireFile(t, root, "v2/objects/new.go", in("2", get))
	out, err = ported(t, root, "v1", "v2")
	require.NoError(t, err)
	require.Equal(t, "missing   v2/new/new.go\nunchanged v2/objects/new.go\n", out)
}

func TestDeletedFile(t *testing.T) {
	root := repository(t)
	require.NoError(t, os.Remove(filepath.Join(root, "v1/objects/old.go")))
	out, err := ported(t, root, "v1", "v2", "v3")
	require.ErrorIs(t, err, errConflicts)
	require.Equal(t, "merged    v2/objects/old.go\nconflict  v3/objects/old.go\n", out)
	require.NoFileExists(t, filepath.Join(root, "v2/objects/old.go"))
	requireFile(t, root, "v3/objects/old.go", "package objects\n")
}

// twoLayouts creates a repository in which v2 has moved a package, a single file, and the wiring.
func twoLayouts(t *testing.T) string {
	t.Helper()
	root := repository(t)
	write(t, root, map[string]string{
		step.MovesFile: "v2\nnames/ tenants/names/\nobjects/size.go blobs/size.go\nmain.go app/app.go\n",

		"v1/names/names.go": "package names\n", "v2/tenants/names/names.go": "package names\n",
		"v1/objects/size.go": get, "v2/blobs/size.go": inBlobs(get),
		"v2/app/app.go": "package main\n",
	})
	commit(t, root)
	return root
}

// inBlobs returns a file of v1/objects as it is in v2/blobs.
func inBlobs(source string) string {
	moves := strings.NewReplacer("package objects", "package blobs", "chapter1/names", "chapter2/tenants/names")
	return moves.Replace(source)
}

// TestMovesAreFollowed ports the same fix into the new layout, and out of it.
func TestMovesAreFollowed(t *testing.T) {
	fixes := map[string]map[string]string{
		"v1": {
			"v1/main.go":         "package main // fixed\n",
			"v1/names/new.go":    "package names\n\nimport (\n\t\"gostore/chapter1/names\"\n\t\"gostore/chapter1/rs\"\n)\n",
			"v1/objects/size.go": fixed(get),
		},
		"v2": {
			"v2/app/app.go": "package main // fixed\n",
			"v2/tenants/names/new.go": "package names\n\n" +
				"import (\n\t\"gostore/chapter2/rs\"\n\t\"gostore/chapter2/tenants/names\"\n)\n",
			"v2/blobs/size.go": inBlobs(fixed(get)),
		},
	}

	for from, to := range map[string]string{"v1": "v2", "v2": "v1"} {
		root := twoLayouts(t)
		write(t, root, fixes[from])
		out, err := ported(t, root, from, to)
		require.NoError(t, err)

		for path, content := range fixes[to] {
			require.Contains(t, out, "merged    "+path+"\n")
			requireFile(t, root, path, content)
		}
		requireFile(t, root, "v2/main.go", "package main\n")
	}
}

// TestFileInTheOldPlaceIsNotPortedBack fails if a change of the short main.go lands in the wiring.
func TestFileInTheOldPlaceIsNotPortedBack(t *testing.T) {
	root := twoLayouts(t)
	write(t, root, map[string]string{"v2/main.go": "package main // fixed\n"})
	out, err := ported(t, root, "v2", "v1")
	require.NoError(t, err)
	require.Equal(t, "missing   v1/main.go\n", out)
	requireFile(t, root, "v1/main.go", "package main\n")
}

func TestUsage(t *testing.T) {
	root := repository(t)
	for _, args := range [][]string{nil, {"v1"}, {"-colour", "v1", "v2"}} {
		_, err := ported(t, root, args...)
		require.ErrorIs(t, err, errUsage, args)
	}
	_, err := ported(t, root, "v1", "v4")
	require.ErrorContains(t, err, `there is no chapter "v4"`)
	_, err = ported(t, root, "-base", "nowhere", "v1", "v2")
	require.ErrorContains(t, err, "nowhere")
}
