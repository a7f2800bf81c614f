package names

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFromPath(t *testing.T) {
	for path, want := range map[string]string{
		"/objects/a":                    "a",
		"/objects/a%2Fb":                "a/b",
		"/objects/%E5%AF%B9":            "对",
		"/objects/a+b%20c":              "a+b c",
		"/objects/...":                  "...",
		"/objects/%252e":                "%2e",
		"/locate/.hidden":               ".hidden",
		"/objects/" + nameOfLength(500): nameOfLength(500),
	} {
		got, err := FromPath(path)
		require.NoError(t, err, path)
		require.Equal(t, want, got)
	}
}

func TestFromPathRefuses(t *testing.T) {
	for _, path := range []string{
		"/objects", "/objects/", "/objects/.", "/objects/..", "/objects/%2e%2e", "/objects/%2E.", "/objects/a/b",
		"/objects/%00", "/objects/a%00b", "/objects/%zz", "/objects/%", "/objects/%ff", "/objects/" + nameOfLength(501),
	} {
		_, err := FromPath(path)
		require.ErrorIs(t, err, ErrInvalid, path)
		require.NotContains(t, err.Error(), "\n", path)
	}
}

func TestFileRefusesWhatMakesNoFileName(t *testing.T) {
	_, err := File(nameOfLength(255))
	require.NoError(t, err)

	slashes := strings.Repeat("/", 86) // 258 bytes when escaped
	for _, name := range []string{nameOfLength(256), slashes, "..", ""} {
		_, err := File(name)
		require.ErrorIs(t, err, ErrInvalid, name)
	}
}

// FuzzNames checks that no name leads out of STORE_ROOT. A URL must preserve every valid name, and
// its file name must be a single path element.
func FuzzNames(f *testing.F) {
	for _, name := range []string{"a", "..", "a/../b", "%2e", "\x00", "对象", ".", "a\\b", "C:", nameOfLength(300)} {
		f.Add(name)
	}

	f.Fuzz(func(t *testing.T, name string) {
		if Check(name) != nil {
			return
		}

		decoded, err := FromPath("/objects/" + Segment(name))
		require.NoError(t, err)
		require.Equal(t, name, decoded)

		fileName, err := File(name)
		if err != nil {
			return // too long for a file
		}
		require.True(t, filepath.IsLocal(fileName))
		require.Equal(t, fileName, filepath.Base(fileName))
		require.LessOrEqual(t, len(fileName), 255)
	})
}

func nameOfLength(n int) string { return strings.Repeat("n", n) }
