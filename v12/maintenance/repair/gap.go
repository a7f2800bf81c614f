package repair

import (
	"context"
	"time"

	"gostore/chapter12/health/status"
)

// A scan takes days, so a machine may reboot meanwhile. The scan skips its shards, but
// they must not stay unread for another month. So it notes the gap, and comes back after its end.

// gapPause is the pause after an attempt that has left shards unread again.
const gapPause = time.Minute

// closeGap scans again where shards were left unread. It does nothing while a data service is away
// that may come back, or while a partition in the gap is unreadable.
func (s *Scrubber) closeGap(ctx context.Context) error {
	for s.state.Get().ScanGap.IsOpen() && time.Since(s.gapFailed) >= gapPause {
		cluster, err := s.observer.observe(ctx)
		if err != nil {
			return err
		}
		if !cluster.isEveryone(cluster.responding()) {
			return nil
		}

		gap := s.state.Get().ScanGap
		if cluster.awaitsPartitionIn(gap.From, gap.To) {
			return nil
		}

		from := gap.From
		if _, err := s.scanPage(ctx, from); err != nil {
			return err
		}
		s.state.Update(func(r *status.Report) { r.ScanStopped = "" })

		if s.state.Get().ScanGap.From == from {
			s.gapFailed = time.Now()
		}
	}

	if !s.state.Get().ScanGap.IsOpen() {
		s.table = nil // until then, each attempt would read the whole index
	}
	return nil
}

// isEveryone reports whether addresses, which were up, are all data services that are not dead.
func (c *clusterState) isEveryone(addresses []string) bool {
	return len(addresses) == len(c.upOrExpected())
}
