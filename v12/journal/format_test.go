package journal

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
)

// TestSegmentsFollowFormat checks that earlier releases can read the journal until the operator raises
// the format. That must cause a segment even in an idle store, and only one.
func TestSegmentsFollowFormat(t *testing.T) {
	var last segment
	for i, step := range []struct {
		index, want int
		isChange    bool
	}{
		{0, 1, false},
		{1, 1, false},
		{2, 2, true},
		{2, 2, false},
		{1, 2, false}, // or a recovery would let earlier releases in again
	} {
		last = last.next(time.Now())
		hasChanged := last.followFormat(es.State{IndexMeta: es.IndexMeta{Format: step.index}})

		require.Equal(t, step.want, last.Format, "step %d", i)
		require.Equal(t, step.isChange, hasChanged, "step %d", i)
	}
}

// TestFormatRisesDuringRound checks that the round begins again, without an error in the report. Its
// segment would have format 1, but may have a lock.
func TestFormatRisesDuringRound(t *testing.T) {
	w := newWriter(t)
	w.Raise = func(context.Context) error { return nil }
	before, err := w.Metadata.Indices().State(t.Context())
	require.NoError(t, err)
	before.Format = 0

	err = w.checkIndex(t.Context(), before, true)
	require.Error(t, err)

	status := w.recordResult(err)
	require.Empty(t, status.Stopped)
	require.False(t, status.isCurrent)
}

// TestOnePointerRaisesFormat checks that a recovery does not lose the format with some disks.
func TestOnePointerRaisesFormat(t *testing.T) {
	pointers := pointersTo(7, 7, 0)
	require.Equal(t, es.FirstFormat, highestFormat(pointers))

	pointers["3"] = Head{Number: 8, Format: es.LockFormat}
	require.Equal(t, es.LockFormat, highestFormat(pointers))
}
