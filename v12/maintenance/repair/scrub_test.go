package repair

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/rs"
)

// TestScanStartsRepair checks that a corrupt file is repaired right after the scan that finds it,
// even if another file of the blob cannot be checked.
func TestScanStartsRepair(t *testing.T) {
	withStore(t, func(t *testing.T, s *fakeStore) {
		s.files[at(2, 2)] = corrupt
		s.faults["scrub 0"] = errFault
		go s.repairer.Run(t.Context())
		synctest.Wait()

		scrubber := NewScrubber(ScrubConfig{Interval: time.Hour, Rate: testRate}, s.repairer)
		go scrubber.Run(t.Context())
		time.Sleep(5 * time.Second)

		require.Equal(t, intact, s.content(at(2, 2)))
		require.EqualValues(t, 1, s.state.Get().Scans)
		require.EqualValues(t, 2, s.state.Get().Unchecked, "by the scan, and by closeGap")
	})
}

// TestScanStoppedInLastBlob checks that such a scan does not count as complete. Otherwise the rest
// of the blob would stay unread until the next scan.
func TestScanStoppedInLastBlob(t *testing.T) {
	withStore(t, func(t *testing.T, s *fakeStore) {
		scrubber := NewScrubber(ScrubConfig{Interval: time.Hour, Rate: 1}, s.repairer)
		require.NoError(t, scrubber.RunOnce(t.Context())) // uses up the rate, so the next scan is slow
		time.Sleep(2 * time.Hour)

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		require.ErrorIs(t, scrubber.RunOnce(ctx), context.DeadlineExceeded)
		require.EqualValues(t, 1, s.state.Get().Scans)
	})
}

func TestInterruptedScanContinues(t *testing.T) {
	withStore(t, func(t *testing.T, s *fakeStore) {
		scrubber := NewScrubber(ScrubConfig{Interval: time.Hour, Rate: testRate}, s.repairer)
		s.faults["search"] = errFault
		require.ErrorIs(t, scrubber.RunOnce(t.Context()), errFault)

		clear(s.faults)
		require.NoError(t, scrubber.RunOnce(t.Context()))
		require.EqualValues(t, rs.Shards, s.state.Get().Shards)
	})
}
