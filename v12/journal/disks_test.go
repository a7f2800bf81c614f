package journal

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/common/hash"
)

// blobOf returns the blob of segment n. Segment 0 is the zero value.
func blobOf(n int64) es.Blob {
	return es.Blob{Hash: hash.Hash{byte(n)}, Size: n}
}

func blobsOf(numbers ...int64) []es.Blob {
	var blobs []es.Blob
	for _, n := range numbers {
		blobs = append(blobs, blobOf(n))
	}
	return blobs
}

// headOf returns the head of segment n in a complete journal, or the zero value for 0.
func headOf(n int64) Head {
	if n == 0 {
		return Head{}
	}

	written := time.UnixMilli(100)
	return Head{Number: n, Blob: blobOf(n), Previous: blobOf(n - 1), Time: written, Complete: written, Checkpoint: 1}
}

// pointersTo returns the pointers of the data services "0", "1" and so on.
func pointersTo(numbers ...int64) map[string]Head {
	pointers := map[string]Head{}
	for i, n := range numbers {
		pointers[strconv.Itoa(i)] = headOf(n)
	}
	return pointers
}

// disksWithout returns disks on which all other segments can be read.
func disksWithout(lost ...int64) *Disks {
	read := func(_ context.Context, blob es.Blob) (segment, error) {
		if slices.Contains(blobsOf(lost...), blob) {
			return segment{}, errors.New("lost")
		}
		return segment{Head: headOf(blob.Size)}, nil
	}
	return &Disks{readSegment: read}
}

// TestReadNewest checks that a recovery starts as late as it can, and admits what it has skipped.
func TestReadNewest(t *testing.T) {
	for name, tt := range map[string]struct {
		pointers, lost []int64
		want           int64
		skipped        int
	}{
		"no journal":            {[]int64{0, 0, 0}, nil, 0, 0},
		"most disks are behind": {[]int64{3, 7, 0, 3}, nil, 7, 0},
		"the newest is lost":    {[]int64{7, 7, 3}, []int64{7}, 6, 1},
		"its predecessor too":   {[]int64{7, 7, 3}, []int64{7, 6}, 3, 2},
		"two pointers overlap":  {[]int64{7, 6}, []int64{7, 6}, 5, 2},
		"all are lost":          {[]int64{1, 1, 0}, []int64{1, 0}, 0, 1},
	} {
		newest, unreadable, err := disksWithout(tt.lost...).readNewest(t.Context(), pointersTo(tt.pointers...))
		require.NoError(t, err)
		require.Equal(t, tt.want, newest.Number, name)
		require.Len(t, unreadable, tt.skipped, name)
	}
}

func TestHighestPointer(t *testing.T) {
	for name, tt := range map[string]struct{ newer, older Head }{
		"the number decides": {Head{Number: 8}, Head{Number: 7, Epoch: 1000}},
		"then the epoch":     {Head{Number: 7, Epoch: 1000}, Head{Number: 7}},
	} {
		require.Negative(t, newestFirst(tt.newer, tt.older), name)
		require.Equal(t, tt.newer, highestPointer(map[string]Head{"a": tt.older, "b": tt.newer}), name)
	}
}

// TestDropUnconfirmed checks that one disk alone cannot say where the journal ends.
func TestDropUnconfirmed(t *testing.T) {
	for name, tt := range map[string]struct {
		third Head
		lost  []int64
		want  int64
		fails bool
	}{
		"two disks confirm it":    {headOf(6), []int64{7}, 7, false},
		"its segment confirms it": {headOf(8), nil, 8, false},
		"its segment is lost":     {headOf(8), []int64{8}, 7, true},
		"its number is wrong":     {Head{Number: 99, Blob: blobOf(7)}, nil, 7, false},
		"its epoch is wrong":      {Head{Number: 7, Epoch: 99, Blob: blobOf(7)}, nil, 7, false},
	} {
		pointers := pointersTo(7, 7)
		pointers["third"] = tt.third

		err := disksWithout(tt.lost...).dropUnconfirmed(t.Context(), pointers)
		require.Equal(t, tt.fails, err != nil, name)
		require.Equal(t, headOf(tt.want), highestPointer(pointers), name)
	}
}

// TestQuorumOfPointers checks that a pointer counts only if it would survive two failures.
func TestQuorumOfPointers(t *testing.T) {
	errDown := errors.New("down")
	ask := func(address string) (string, error) {
		if address == "down" {
			return "", errDown
		}
		return address, nil
	}

	for live, tt := range map[string]struct {
		want map[string]string
		err  error
	}{
		"a b down":                  {nil, errDown},
		"down a down b down c down": {map[string]string{"a": "a", "b": "b", "c": "c"}, nil},
	} {
		d := &Disks{live: func() ([]string, error) { return strings.Fields(live), nil }}
		got, err := fanOut(d, "ask", ask)
		require.ErrorIs(t, err, tt.err, live)
		require.Equal(t, tt.want, got, live)
	}
}

// TestCheckReached checks when a maintenance program counts as cut off.
func TestCheckReached(t *testing.T) {
	for live, needed := range map[int]int{4: 4, 6: 4, 7: 4, 8: 5, 9: 5, 12: 7} {
		require.NoError(t, checkReached(needed, live), "%d of %d", needed, live)
		require.Error(t, checkReached(needed-1, live), "%d of %d", needed-1, live)
	}
}
