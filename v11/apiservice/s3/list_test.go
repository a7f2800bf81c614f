package s3

import (
	"math"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter11/es"
)

// TestFolders lists a bucket and one of its folders. A listing may read only one key of each folder, because a folder
// may have millions.
func TestFolders(t *testing.T) {
	keys := []string{"a", "a/1", "a/2", "a/b/3", "a0", "b/", "b/1", "c", "猫/1", "猫/2", "🐈"}
	require.True(t, slices.IsSorted(keys))
	for prefix, want := range map[string][]string{
		"":   {"a", "a/", "a0", "b/", "c", "猫/", "🐈"},
		"a":  {"a", "a/", "a0"},
		"a/": {"a/1", "a/2", "a/b/"},
		"b/": {"b/", "b/1"},
	} {
		l := listing{bucket: "photos", prefix: prefix, delimiter: "/"}
		var got []string
		for i := 0; i < len(keys); i++ {
			if len(keys[i]) < len(prefix) || keys[i][:len(prefix)] != prefix {
				continue
			}
			folder := l.folderOf(keys[i])
			if folder == "" {
				got = append(got, keys[i])
				continue
			}
			got = append(got, folder)
			next := l.afterFolder(folder)
			require.EqualValues(t, math.MaxInt64, next.Version, "the position after a folder skips versions of the next name")
			i, _ = slices.BinarySearch(keys, next.Name[len("photos/"):])
			i--
		}
		require.Equal(t, want, got, "the listing of the prefix %q has the wrong keys or folders", prefix)
	}
	require.Empty(t, listing{}.folderOf("a/1"), "without a delimiter there are no folders")
}

// TestOtherDelimiters checks that a delimiter may be any text, and counts only if all of it comes after the prefix.
func TestOtherDelimiters(t *testing.T) {
	for _, test := range []struct{ prefix, delimiter, key, want string }{
		{"", "/", "/a", "/"}, {"a/", "/", "a//b", "a//"}, {"ab", "/", "abba/c", "abba/"}, {"a/", "/", "a/a/b", "a/a/"},
		{"", "--", "a-b--c--d", "a-b--"}, {"", "->", "a-b>c", ""}, {"a-", "--", "a--b", ""}, {"", "-", "a/b-c", "a/b-"},
		{"a", "", "a/b", ""},
	} {
		require.Equal(t, test.want, listing{prefix: test.prefix, delimiter: test.delimiter}.folderOf(test.key),
			"with the prefix %q and the delimiter %q, the folder of %q is %q", test.prefix, test.delimiter, test.key, test.want)
	}
}

// TestPositions checks where a listing continues. After a key it must not skip the longer keys that begin with it.
func TestPositions(t *testing.T) {
	l := listing{bucket: "photos", prefix: "a", delimiter: "/"}
	for _, key := range []string{"a", "a/", "a//../b"} {
		require.Equal(t, es.Position{Name: "photos/" + key}, l.afterKey(key),
			"the position after the key %q is not its own name with version 0", key)
	}
	require.Equal(t, es.Position{Name: "photos/a/0", Version: math.MaxInt64}, l.afterFolder("a//"),
		"the position after the folder a// is not before the newest version of photos/a/0")
}

// TestDelimiterOfSeveralBytes checks the position after folders whose last character has several bytes. Elasticsearch
// gets the position as JSON, so it must be valid UTF-8.
func TestDelimiterOfSeveralBytes(t *testing.T) {
	for delimiter, want := range map[string]string{"é": "photos/aê", "ÿ": "photos/aĀ"} {
		l := listing{bucket: "photos", delimiter: delimiter}
		got := l.afterFolder(l.folderOf("a" + delimiter + "1")).Name
		require.Equal(t, want, got, "after the folder a%s the listing continues at %q instead of %q", delimiter, got, want)
	}
}
