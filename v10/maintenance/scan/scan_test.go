package scan

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter10/maintenance/status"
	"gostore/chapter10/rs"
)

func TestScanNotesCorruptFiles(t *testing.T) {
	store := newFakeStore()
	blobHash := store.put("a")
	store.write(blobHash, 0, otherEncoding)
	store.write(blobHash, 3, corrupt)
	store.disks["5"].readErr = errors.New("timed out")

	orphan := store.put("orphan")
	store.write(orphan, 1, corrupt)
	delete(store.objects, orphan)

	scanner := store.start(t)
	require.NoError(t, scanner.Scan(t.Context()))

	report := scanner.state.Get()
	want := status.Damaged{blobHash.Hex(): {{Shard: 0, Address: "0"}, {Shard: 3, Address: "3"}}}
	require.Equal(t, want, report.Damaged)
	require.EqualValues(t, 1, report.Unchecked)
}

func TestScanKeepsItsRateAndResumes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newFakeStore()
		for i := range 10 {
			store.put(fmt.Sprint(i))
		}
		scanner := store.start(t)
		scanner.cfg.Interval = time.Hour
		scanner.cfg.Rate = minFileSize // one small file a second

		ctx, cancel := context.WithTimeout(t.Context(), 3500*time.Millisecond)
		defer cancel()
		require.Error(t, scanner.Scan(ctx))
		require.EqualValues(t, 4*rs.Shards, scanner.state.Get().Shards)

		require.NoError(t, scanner.Scan(t.Context()))
		require.EqualValues(t, 11*rs.Shards, scanner.state.Get().Shards, "only the fourth blob is read twice")

		require.NoError(t, scanner.Scan(t.Context()))
		require.EqualValues(t, 1, scanner.state.Get().Scans, "the next scan is not due")
	})
}

func TestScanWaitsIfTooMuchIsCorrupt(t *testing.T) {
	store := newFakeStore()
	store.put("a")
	scanner := store.start(t)

	damaged := status.Damaged{}
	for i := range maxDamaged {
		damaged[fmt.Sprint(i)] = []status.File{{}}
	}
	scanner.state.Update(func(r *status.Report) { r.Damaged = damaged })

	require.ErrorIs(t, scanner.Scan(t.Context()), errDamaged)
}
