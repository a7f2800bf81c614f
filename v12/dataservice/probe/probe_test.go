package probe

import (
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/dataservice/store"
	"gostore/chapter12/internal/fresh"
	"gostore/common/files"
	"gostore/common/metrics"
	"gostore/common/service"
)

// withDisk runs test with fake time, and with a disk that has been idle for ten seconds.
func withDisk(t *testing.T, test func(t *testing.T, d *Disk)) {
	synctest.Test(t, func(t *testing.T) {
		root := filepath.Join(t.TempDir(), "root")
		require.NoError(t, os.Mkdir(root, 0o755))
		dir, err := files.Open(root)
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, dir.Close()) })

		shards, err := store.Open(dir, time.Hour, metrics.New())
		require.NoError(t, err)
		d := NewDisk(root, dir, shards, slog.New(slog.DiscardHandler))

		background := service.NewGroup(t.Context())
		defer background.Stop()
		background.Go(d.Run)

		time.Sleep(10 * time.Second)
		test(t, d)
	})
}

// countProbes lets some time pass, and returns how often the disk was probed meanwhile.
func countProbes(d *Disk, duration time.Duration) int {
	count := 0
	for range duration / (interval / 2) {
		before := d.lastProbe.Load()
		time.Sleep(interval / 2)
		synctest.Wait()

		if d.lastProbe.Load() != before {
			count++
		}
	}
	return count
}

// serve handles a request that takes some time.
func serve(d *Disk, takes time.Duration) {
	slow := func(http.ResponseWriter, *http.Request) { time.Sleep(takes) }
	d.InUse(http.HandlerFunc(slow)).ServeHTTP(nil, nil)
}

// TestIdleDiskRests fails if an idle disk is synced more than once a minute, or counts as hung
// between two probes.
func TestIdleDiskRests(t *testing.T) {
	withDisk(t, func(t *testing.T, d *Disk) {
		require.Equal(t, 3, countProbes(d, 3*fresh.RestInterval))

		_, err := d.Free()
		require.NoError(t, err)
		require.Equal(t, 10*time.Second, d.Result().Age)
	})
}

// TestBusyDiskIsProbed fails if a disk could hang unnoticed during one long request, or does not
// rest again afterwards.
func TestBusyDiskIsProbed(t *testing.T) {
	withDisk(t, func(t *testing.T, d *Disk) {
		go serve(d, 20*time.Second+interval/4)
		require.Equal(t, 20, countProbes(d, 20*time.Second))
		require.Equal(t, 1, countProbes(d, 30*time.Second))
	})
}

// TestBusyDiskIsRarelyWalked fails if each probe visits all partitions, or if no visit follows the
// last request.
func TestBusyDiskIsRarelyWalked(t *testing.T) {
	withDisk(t, func(t *testing.T, d *Disk) {
		busyUntil := time.Now().Add(4*walkInterval - 2*interval)
		go serve(d, time.Until(busyUntil))

		walks := 0
		for time.Now().Before(busyUntil) {
			<-d.PartitionsChecked()
			walks++
		}
		require.Equal(t, 5, walks)
		require.LessOrEqual(t, time.Since(busyUntil), walkInterval)
	})
}

// TestProbeFollowsLastRequest fails if heartbeats report the free space from before a write for a
// minute, or if a lookup does not count as a use.
func TestProbeFollowsLastRequest(t *testing.T) {
	withDisk(t, func(t *testing.T, d *Disk) {
		serve(d, interval+interval/4)
		require.Equal(t, 1, countProbes(d, 10*time.Second))

		_, err := d.Has("missing")
		require.NoError(t, err)
		require.Equal(t, 1, countProbes(d, 10*time.Second))
	})
}

// TestProbeOnDemand fails if a report or a health check gets an old result, or starts a loop.
func TestProbeOnDemand(t *testing.T) {
	withDisk(t, func(t *testing.T, d *Disk) {
		d.Refresh(t.Context())
		require.Zero(t, d.Result().Age)
		require.Zero(t, countProbes(d, 10*time.Second))

		require.NoError(t, d.Ready())
		require.Zero(t, d.Result().Age)
		require.Zero(t, countProbes(d, 10*time.Second))
	})
}

// TestRootDisappears fails if an idle data service keeps sending heartbeats without its content, or
// needs a minute to notice that it is back.
func TestRootDisappears(t *testing.T) {
	withDisk(t, func(t *testing.T, d *Disk) {
		require.NoError(t, d.CheckPresent())

		require.NoError(t, os.Rename(d.root, d.root+".gone"))
		require.ErrorIs(t, d.CheckPresent(), files.ErrGone)
		require.Error(t, d.Ready())

		require.NoError(t, os.Rename(d.root+".gone", d.root))
		require.Equal(t, 1, countProbes(d, 2*interval))
		_, err := d.Free()
		require.NoError(t, err)
	})
}
