package main

import (
	"errors"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
)

// TestScale checks that the store takes the loaded documents and the simulated shards for real, and
// that each pass can be told from the others. With one size there is no ratio that depends on timing.
func TestScale(t *testing.T) {
	ci.Only(t)
	t.Setenv("STACK", "embedded")
	o := optionsFor(t, "-scale", "2000", "-rounds", "1", "-limit", "2m", "../../v12")

	var printed strings.Builder
	require.NoError(t, run(t.Context(), o, &printed))

	for _, name := range []string{"small store", "keys, middle", "folders, end", "in a folder"} {
		require.Contains(t, printed.String(), "| "+name+", ms/page")
	}
	for _, name := range []string{"count", "checkpoint", "collector", "sweep"} {
		require.Equal(t, 2, strings.Count(printed.String(), "| "+name+", µs/blob"), "%s, for small and pieces", name)
	}
	for _, name := range []string{"small folders", "large folders", "keys after deleted", "one key after deleted"} {
		require.Contains(t, printed.String(), "| "+name+", ms/page")
	}
	requireEmpty(t, o.dir)
}

func passFinding(size int, total, background float64) finding {
	return finding{
		name:       "count",
		size:       size,
		blobs:      size,
		total:      reading{server: total},
		background: reading{server: background},
	}
}

// TestRatios checks that the background neither hides a growth nor makes one up.
func TestRatios(t *testing.T) {
	judge := func(findings ...finding) error { return writeFindings(io.Discard, findings) }

	require.NoError(t, judge(passFinding(1000, 1, 0), passFinding(10000, 29, 0)))
	require.ErrorContains(t, judge(passFinding(1000, 1, 0), passFinding(10000, 31, 0)), "3.10 times")
	require.ErrorContains(t, judge(passFinding(1000, 3, 2), passFinding(10000, 42, 2)), "4.00 times")
	require.NoError(t, judge(passFinding(1000, 1, 0), passFinding(10000, 40, 30)))
	require.NoError(t, judge(passFinding(1000, 1.001, 1), passFinding(10000, 2, 1)), "the first is only noise")
}

// TestFailedPassIsReported checks that a pass does not look cheap because it has given up.
func TestFailedPassIsReported(t *testing.T) {
	failed := passFinding(10000, 1, 0)
	failed.err = errors.New("timed out")

	var printed strings.Builder
	require.ErrorIs(t, writeFindings(&printed, []finding{passFinding(1000, 1, 0), failed}), failed.err)
	require.Regexp(t, `> 100 .* FAILED`, printed.String())
}

// TestSimulatedList checks that a list is sorted, and can be continued like a real one.
func TestSimulatedList(t *testing.T) {
	var s simulation
	s.hold(100)
	list := func(after string, stored ...string) []string {
		var lines strings.Builder
		require.NoError(t, s.list(&lines, 0, after, stored))
		return strings.Fields(lines.String())
	}

	merged := list("0", "00", "80", "fz")
	require.Len(t, merged, 103)
	require.True(t, slices.IsSorted(merged))

	all := list("0")
	require.Equal(t, all[51:], list(all[50]))
	require.Equal(t, all[50:], list(all[50][:64]), "a hash sorts before its shards")
}
