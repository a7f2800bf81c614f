package step

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// twoLayouts has a chapter v2 with moves that git does not find, and a chapter v3 that equals it.
func twoLayouts() map[string]string {
	const (
		wiring = "\nfunc run() {\n\tserve()\n}\n"
		before = "package s3\n\nimport (\n\t\"gostore/chapter1/api/map\"\n\t\"gostore/chapter1/api/mapping\"\n)\n"
		after  = "package s3\n\nimport (\n\t\"gostore/chapter2/api/mapping\"\n\t\"gostore/chapter2/cluster/map\"\n)\n"
	)
	files := map[string]string{
		MovesFile: "# A comment.\nv2\n\n" +
			"api/map/homes.go blobs/homes.go\napi/map/  cluster/map/\napi/main.go api/app/app.go\n",

		"v1/api/main.go":      "package main\n" + wiring,
		"v1/api/s3/s3.go":     before,
		"v1/api/map/same.go":  "package same\n",
		"v1/api/map/map.go":   "package old // see v1/cluster/map/map.go\n",
		"v1/api/map/gone.go":  "package gone\n",
		"v1/api/map/homes.go": "package homes\n",

		"v2/api/main.go":         "package main\n\nfunc main() { app.Run() }\n",
		"v2/api/app/app.go":      "package app\n" + wiring,
		"v2/api/s3/s3.go":        after,
		"v2/cluster/map/same.go": "package same\n",
		"v2/cluster/map/map.go":  "package rewritten\n",
		"v2/blobs/homes.go":      "package blobs\n",
	}
	for name, content := range files {
		if rest, ok := strings.CutPrefix(name, "v2/"); ok {
			files["v3/"+rest] = content
		}
	}
	return files
}

func TestListedMoves(t *testing.T) {
	s, err := Between(t.Context(), tree(t, twoLayouts()), "v1", "v2")
	require.NoError(t, err)

	require.Equal(t, []File{
		{New: "v2/api/main.go", Lines: Lines{3, 0}},
		{Old: "v1/api/main.go", New: "v2/api/app/app.go", Lines: Lines{1, 1}},
		{Old: "v1/api/map/homes.go", New: "v2/blobs/homes.go", Lines: Lines{1, 1}},
		{Old: "v1/api/map/map.go", New: "v2/cluster/map/map.go", Lines: Lines{1, 1}},
		{Old: "v1/api/map/same.go", New: "v2/cluster/map/same.go"},
		{Old: "v1/api/map/gone.go", Lines: Lines{0, 1}},
	}, withoutDiff(s))
	require.Equal(t, 6, s.Before)
	require.Equal(t, 2, s.Unchanged, "s3.go and same.go")

	changed, moved := s.Files()[3], s.Files()[4]
	require.True(t, strings.HasPrefix(changed.Diff, "diff --git v1/api/map/map.go v2/cluster/map/map.go\n"), changed.Diff)
	require.Contains(t, changed.Diff, "\n--- v1/api/map/map.go\n+++ v2/cluster/map/map.go\n@@ -1 +1 @@\n"+
		"-package old // see v1/cluster/map/map.go\n+package rewritten\n")
	require.Contains(t, moved.Diff, "\nrename from v1/api/map/same.go\nrename to v2/cluster/map/same.go\n")
}

func TestMovesApplyOnlyAcrossTheirChapter(t *testing.T) {
	root := tree(t, twoLayouts())

	s, err := Between(t.Context(), root, "v2", "v3")
	require.NoError(t, err)
	require.Empty(t, s.Files())

	s, err = Between(t.Context(), root, "v1", "v3")
	require.NoError(t, err)
	require.Contains(t, withoutDiff(s), File{Old: "v1/api/map/homes.go", New: "v3/blobs/homes.go", Lines: Lines{1, 1}})

	_, err = Between(t.Context(), root, "v2", "v1")
	require.NoError(t, err, "although the short main.go has no place in v1")
}

func TestFoldersHaveOneLayout(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, WriteFolders(t.Context(), tree(t, twoLayouts()), "v1", "v2", dir, false))

	for _, name := range []string{"api/s3/s3.go", "cluster/map/same.go"} {
		before, err := os.ReadFile(filepath.Join(dir, "v1", name))
		require.NoError(t, err)
		after, err := os.ReadFile(filepath.Join(dir, "v2", name))
		require.NoError(t, err)
		require.Equal(t, string(after), string(before))
	}
}

// TestImportsOfABrokenFile fails if a file that a reader is editing is lost.
func TestImportsOfABrokenFile(t *testing.T) {
	moved := Moves{{From: "a/", To: "b/a/"}}.Imports("x.go", []byte(`import "gostore/chapter1/a"; func {`))
	require.Equal(t, `import "gostore/chapter1/b/a"; func {`, string(moved))
}

func TestInvalidMoves(t *testing.T) {
	for list, want := range map[string]string{
		"a/ b/\n":                        `moves.txt: this is not a chapter: "a/ b/"`,
		"v2\na/\n":                       `moves.txt: this is not a move: "a/"`,
		"v2\na/ b.go\n":                  `moves.txt: this is not a move: "a/ b.go"`,
		"v2\napi/main.go api/s3/s3.go\n": "moves.txt gives the place of v1/api/s3/s3.go to another file",
	} {
		files := twoLayouts()
		files[MovesFile] = list
		_, err := Between(t.Context(), tree(t, files), "v1", "v2")
		require.ErrorContains(t, err, want)
	}
}
