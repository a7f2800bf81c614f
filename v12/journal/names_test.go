package journal

import (
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
)

// TestReplaces checks that the journal gives up no segment that a recovery may need.
func TestReplaces(t *testing.T) {
	old := segment{Head: headOf(4), Earlier: blobsOf(1, 3), Absorbed: blobsOf(2)}

	for name, tt := range map[string]struct {
		newest  segment
		dropped []es.Blob
		ok      bool
	}{
		"itself":                  {old, nil, false},
		"another writer is ahead": {segment{Head: headOf(3)}, nil, false},
		"a successor":             {segment{Head: headOf(5), Earlier: blobsOf(1, 3, 4)}, nil, true},
		"absorbed ones stay":      {segment{Head: headOf(5), Earlier: blobsOf(1), Absorbed: blobsOf(3, 4)}, nil, true},
		"a long checkpoint":       {segment{Head: headOf(5), Earlier: blobsOf(4)}, blobsOf(1, 3), true},
		"a short checkpoint":      {segment{Head: headOf(5)}, blobsOf(1, 3, 4), true},
	} {
		dropped, ok := tt.newest.replaces(old)
		require.Equal(t, tt.ok, ok, name)
		require.ElementsMatch(t, tt.dropped, dropped, name)
	}
}

// TestCheckpointDropsSegments checks that only a complete checkpoint replaces earlier segments.
func TestCheckpointDropsSegments(t *testing.T) {
	for name, tt := range map[string]struct {
		checkpoint   int // 0: the journal has none
		mayCopy      bool
		old, changed int // pages of documents, of which four fill a segment

		earlier        []es.Blob
		wantCheckpoint int
		isComplete     bool
	}{
		"it ends":                   {1, true, 1, 1, blobsOf(3), 2, true},
		"old documents are left":    {1, true, 3, 0, blobsOf(1, 2, 3), 1, true},
		"changes are left":          {1, true, 1, 4, blobsOf(1, 2, 3), 1, false},
		"it waits for space":        {1, false, 1, 1, blobsOf(1, 2, 3), 1, true},
		"the first ends":            {0, true, 1, 0, blobsOf(3), 2, true},
		"the first waits for space": {0, false, 1, 1, blobsOf(1, 2, 3), 0, false},
		"the first has not ended":   {0, true, 3, 0, blobsOf(1, 2, 3), 0, false},
	} {
		synctest.Test(t, func(t *testing.T) { // so that copyTime never passes
			x := &index{padding: make([]byte, maxBytes/8)}
			for i := range 2 * (tt.old + tt.changed) {
				x.put(0, strconv.Itoa(i))
			}

			lastOld := int64(2*tt.old - 1)
			s := segment{Earlier: blobsOf(1, 2, 3)}
			s.Head = Head{Time: time.Now(), Checkpoint: tt.checkpoint, Cursors: []int64{lastOld}}
			s.Copy = &Copy{First: 2, Cursors: []int64{-1}, Ends: []int64{lastOld}}

			hasChanges, err := s.fill(t.Context(), x, x.settled(), tt.mayCopy)
			require.NoError(t, err, name)
			require.True(t, hasChanges, name)
			require.Equal(t, tt.earlier, s.Earlier, name)
			require.Equal(t, tt.wantCheckpoint, s.Checkpoint, name)
			require.Equal(t, tt.isComplete, s.Complete.Equal(s.Time), name)
		})
	}
}

// TestFirstCheckpoint checks that even an empty index gets one, and then no further segment.
func TestFirstCheckpoint(t *testing.T) {
	x := &index{}
	s := segment{Head: Head{Cursors: x.settled()}}

	for _, want := range []bool{true, false} {
		s = s.next(time.Now())
		hasChanges, err := s.fill(t.Context(), x, x.settled(), true)
		require.NoError(t, err)
		require.Equal(t, want, hasChanges)
		require.Equal(t, 1, s.Checkpoint)
	}
}

// TestReadOrGiveUp checks that the writer does not give up a segment whose disks may return.
func TestReadOrGiveUp(t *testing.T) {
	for name, tt := range map[string]struct {
		pointers, lost []int64
		failures       int
		want           []es.Blob
	}{
		"readable":              {[]int64{7, 7, 7}, nil, 0, blobsOf(7)},
		"lost":                  {[]int64{7, 7, 7, 7}, []int64{7}, readAttempts - 1, blobsOf(6, 7)},
		"too few disks to tell": {[]int64{7, 7, 7}, []int64{7}, 3 * readAttempts, nil},
	} {
		w := &Writer{Disks: disksWithout(tt.lost...)}
		for range tt.failures {
			_, err := w.readOrGiveUp(t.Context(), pointersTo(tt.pointers...), headOf(7))
			require.Error(t, err, name)
		}

		s, err := w.readOrGiveUp(t.Context(), pointersTo(tt.pointers...), headOf(7))
		require.Equal(t, tt.want == nil, err != nil, name)
		require.Equal(t, tt.want, s.all(), name)
		require.Equal(t, tt.lost != nil, s.Complete.IsZero(), name)
	}
}

// TestNoteLost checks that a journal with a hole does not claim to be complete, and that a
// checkpoint with a hole replaces nothing.
func TestNoteLost(t *testing.T) {
	for name, tt := range map[string]struct {
		lost                  int64
		isComplete, keepsCopy bool
	}{
		"another blob":          {9, true, true},
		"before the copy":       {1, false, true},
		"the first of the copy": {2, false, false},
		"an absorbed one":       {3, false, true},
		"the newest":            {4, false, false},
	} {
		newest := segment{Head: headOf(4), Earlier: blobsOf(1, 2), Absorbed: blobsOf(3)}
		newest.Copy = &Copy{First: 1}

		w := &Writer{}
		w.updateStatus(newest)
		w.NoteLost(blobOf(tt.lost).Hash)
		w.updateStatus(newest)
		require.Equal(t, tt.isComplete, !w.Status().Complete.IsZero(), name)

		next := newest.next(time.Now())
		w.applyLosses(&next)
		require.Equal(t, tt.isComplete, next.Checkpoint > 0, name)
		require.Equal(t, tt.keepsCopy, next.Copy != nil, name)

		w.updateStatus(segment{Head: headOf(5)})
		require.NotZero(t, w.Status().Complete, "%s: a checkpoint has replaced it", name)
	}
}

func TestHasFork(t *testing.T) {
	pointers := pointersTo(0, 6, 7)
	require.False(t, hasFork(pointers, headOf(7)))

	pointers["was down"] = Head{Number: 7, Blob: blobOf(99)}
	require.True(t, hasFork(pointers, headOf(7)))
}

// TestParseNamed checks that the writer does not continue from a damaged list of segments.
func TestParseNamed(t *testing.T) {
	for _, tt := range []struct {
		fields, absorbed string
		earlier          []es.Blob // nil: damaged
	}{
		{`"checkpoint":3`, "", blobsOf(1, 2)},
		{`"checkpoint":2`, "1", blobsOf(2)},
		{`"checkpoint":0`, "0", blobsOf(1, 2)},
		{`"checkpoint":3,"copy":{"first":3}`, "0", blobsOf(1, 2)},
		{`"checkpoint":3`, "1", nil},
		{`"checkpoint":1`, "3", nil},
		{`"checkpoint":1`, "-1", nil},
		{`"checkpoint":-1`, "0", nil},
		{`"checkpoint":"x"`, "0", nil},
		{`"checkpoint":2,"copy":{"first":1}`, "0", nil},
		{`"copy":{"first":4}`, "0", nil},
		{`"cursors":[1],"copy":{"cursors":[1]}`, "0", nil},
		{`"cursors":[1],"copy":{"ends":[1]}`, "0", nil},
	} {
		meta := map[string]string{"head": `{"number":3,` + tt.fields + "}", "absorbed": tt.absorbed}
		s, ok := parseNamed(es.Metadata{Meta: meta}, blobsOf(1, 2, 3))
		require.Equal(t, tt.earlier != nil, ok, meta)

		if ok {
			require.Equal(t, tt.earlier, s.Earlier, meta)
			require.Equal(t, blobsOf(1, 2), s.named()[:2], meta)
		}
	}
}
