package repair

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestScanClosesGap hides a corrupt file from a scan. It must be found before the next one.
func TestScanClosesGap(t *testing.T) {
	for _, request := range []string{"clock 2", "list 2", "scrub 2"} {
		withStore(t, func(t *testing.T, s *fakeStore) {
			require.NoError(t, s.repairer.RunOnce(t.Context()))
			s.setContent(at(2, 2), corrupt)
			s.faults[request] = errFault

			scrubber := NewScrubber(ScrubConfig{Interval: time.Hour, Rate: testRate}, s.repairer)
			for range 2 {
				require.NoError(t, scrubber.RunOnce(t.Context()))
				require.True(t, s.state.Get().ScanGap.IsOpen(), request)
			}

			delete(s.faults, request)
			time.Sleep(gapPause) // fake time
			require.NoError(t, scrubber.RunOnce(t.Context()))

			report := s.state.Get()
			require.False(t, report.ScanGap.IsOpen(), request)
			require.EqualValues(t, 1, report.Corrupt, request)
			require.EqualValues(t, 1, report.Scans, request)
			require.Empty(t, report.Cursor, request)
		})
	}
}
