package journal

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/chapter12/internal/fresh"
	"gostore/common/hash"
)

// stateAt returns the state of an index with so many writes.
func stateAt(writes int64) es.State {
	return es.State{Name: "metadata", GlobalCheckpoints: []int64{writes}, Highest: []int64{writes}}
}

// withFollower runs test with a writer whose journal has had all of stateAt(7) for ten seconds. Its
// rounds do nothing, and newRounds returns how many have run since then.
func withFollower(t *testing.T, test func(t *testing.T, w *Writer, newRounds func() int)) {
	synctest.Test(t, func(t *testing.T) {
		w := &Writer{status: Status{Complete: time.Now(), isCurrent: true}}
		w.noteCovered(stateAt(7))

		rounds := 0
		count := func(context.Context) error {
			rounds++
			return nil
		}
		w.setUp.Do(func() { w.check = fresh.NewCheck(count, interval) })
		go w.Run(t.Context())
		time.Sleep(10 * time.Second)

		test(t, w, func() int {
			synctest.Wait()
			return rounds - 1
		})
	})
}

// TestUnchangedIndexNeedsNoRound fails if an idle store runs a round for each poll, or if its
// journal seems to fall behind.
func TestUnchangedIndexNeedsNoRound(t *testing.T) {
	withFollower(t, func(t *testing.T, w *Writer, newRounds func() int) {
		asked := time.Now().Add(-time.Second)
		w.Follow(stateAt(7), asked)
		w.Follow(stateAt(7), asked.Add(-time.Second))

		require.Zero(t, newRounds())
		require.Equal(t, asked, w.Status().Complete)
	})
}

// TestDoubtStartsRound fails if the journal calls itself complete without evidence, or follows a
// change only after a minute.
func TestDoubtStartsRound(t *testing.T) {
	for name, change := range map[string]func(w *Writer, index *es.State){
		"a write":               func(_ *Writer, index *es.State) { index.Highest[0]++ },
		"a write is replicated": func(_ *Writer, index *es.State) { index.GlobalCheckpoints[0]++ },
		"a restored snapshot":   func(_ *Writer, index *es.State) { index.Histories = []string{"new"} },
		"a recovery":            func(_ *Writer, index *es.State) { index.Epoch++ },
		"another index":         func(_ *Writer, index *es.State) { index.Name = "recovered" },
		"the poll has failed":   func(_ *Writer, index *es.State) { *index = es.State{} },

		"the round has failed":  func(w *Writer, _ *es.State) { w.recordResult(errors.New("no space")) },
		"another one was first": func(w *Writer, _ *es.State) { w.recordResult(es.ErrConflict) },
		"a round is running":    func(w *Writer, _ *es.State) { w.writing.Lock() },
	} {
		withFollower(t, func(t *testing.T, w *Writer, newRounds func() int) {
			before := w.Status().Complete
			index := stateAt(7)
			change(w, &index)

			w.Follow(index, time.Now())
			require.Equal(t, 1, newRounds(), name)
			require.Equal(t, before, w.Status().Complete, name)
		})
	}
}

// TestLostSegmentStartsRound fails if an idle store waits a minute before it replaces a lost
// segment.
func TestLostSegmentStartsRound(t *testing.T) {
	withFollower(t, func(t *testing.T, w *Writer, newRounds func() int) {
		w.segments = []es.Blob{{Hash: hash.Hash{1}}}
		w.NoteLost(hash.Hash{1})
		require.Equal(t, 1, newRounds())
	})
}
