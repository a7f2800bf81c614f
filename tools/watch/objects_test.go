package watch

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// versionLines returns the lines of GET /versions/ for one name.
func versionLines(name string, count int) string {
	var lines strings.Builder
	for n := range count {
		fmt.Fprintf(&lines, "{\"name\":%q,\"version\":%d}\n", name, n+1)
	}
	return lines.String()
}

// TestLongListOfVersions checks that a row never shows an old version as the newest because the page stopped reading.
func TestLongListOfVersions(t *testing.T) {
	for _, test := range []struct {
		a, b  int // versions of two names
		names int
		more  bool
	}{
		{a: maxRead - 1, b: 1, names: 2},
		{a: maxRead - 1, b: 2, names: 1, more: true},
		{a: maxRead, b: 1, names: 1, more: true},
	} {
		found, err := versionsIn(strings.NewReader(versionLines("a", test.a) + versionLines("b", test.b)))
		require.NoError(t, err)

		require.Len(t, found.Objects, test.names, test)
		require.Equal(t, test.more, found.More, test)
		require.Equal(t, test.a-maxVersions, found.Objects[0].Older, test)
	}
}

// TestBrokenListOfVersions checks that the first part of a response does not count as the whole list.
func TestBrokenListOfVersions(t *testing.T) {
	lines := versionLines("a", 2)
	_, err := versionsIn(strings.NewReader(lines[:len(lines)-5]))
	require.ErrorIs(t, err, io.ErrUnexpectedEOF)
}
