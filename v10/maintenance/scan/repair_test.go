package scan

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter10/rs"
)

// TestRepairRestoresMissingAndCorruptShards checks a repair and its totals in the report.
func TestRepairRestoresMissingAndCorruptShards(t *testing.T) {
	store := newFakeStore()
	store.put("intact")
	blobHash := store.put("damaged")
	store.remove(blobHash, 0)
	store.write(blobHash, 5, corrupt)
	scanner := store.start(t)

	report := count(t, scanner)
	require.Equal(t, rs.Shards, store.numValid(blobHash), "the blob was not repaired")
	require.Equal(t, []int64{1, 1, 2}, []int64{report.Missing, report.Corrupt, report.Repaired},
		"the report has wrong totals of missing, corrupt and repaired shards")

	require.True(t, count(t, scanner).Redundant, "the store is not redundant after the repair")
	require.Equal(t, 1, store.repairs, "an intact blob was repaired")
}

// TestRepairIsCheckedOnTheDisks has a disk refuse its shard, although Repair succeeds.
func TestRepairIsCheckedOnTheDisks(t *testing.T) {
	store := newFakeStore()
	store.remove(store.put("a"), 0, 1)
	store.disks["0"].readOnly = true
	scanner := store.start(t)
	require.False(t, count(t, scanner).Redundant, "Repair has returned nil, but a shard is still missing")

	store.disks["0"].readOnly = false
	require.True(t, count(t, scanner).Redundant, "the count does not see that its repair has worked")
}

// TestRepairEndsTheLastPromise checks that the report does not say redundant during a repair.
func TestRepairEndsTheLastPromise(t *testing.T) {
	store := newFakeStore()
	blobHash := store.put("a")
	scanner := store.start(t)
	require.True(t, count(t, scanner).Redundant)

	store.remove(blobHash, 0)
	store.beforeRepair = func() {
		require.False(t, scanner.Report(t.Context()).Redundant, "the report says redundant during a repair")
	}
	count(t, scanner)
	require.Equal(t, 1, store.repairs, "the blob was not repaired")
}

// TestRepairLeavesAPutAlone lets the missing shards arrive after the files were listed.
func TestRepairLeavesAPutAlone(t *testing.T) {
	store := newFakeStore()
	store.remove(store.put("a"), 0, 1)
	store.beforeBlob = func() { store.put("a") }

	report := count(t, store.start(t))
	require.True(t, report.Redundant, "shards that have arrived since the listing count as missing")
	require.Zero(t, store.repairs, "a blob was repaired whose shards had all arrived since the listing")
}

// Corrupt files may be damaged in different stripes, so they are worth a try. Three files are not.
func TestRepairNeedsFourFiles(t *testing.T) {
	store := newFakeStore()
	blobHash := store.put("a")
	store.remove(blobHash, 0, 1, 2)
	scanner := store.start(t)
	count(t, scanner)
	require.Zero(t, store.repairs, "a repair was tried with three shards")

	store.write(blobHash, 2, corrupt)
	count(t, scanner)
	require.Equal(t, 1, store.repairs, "no repair was tried with four shards, one of them corrupt")
}

func TestNoRepairWithoutADiskForTheShard(t *testing.T) {
	store := newFakeStore()
	store.remove(store.put("a"), 1)
	store.disks["1"].readOnly = true
	store.stop("0")

	report := count(t, store.start(t))
	require.False(t, report.Redundant)
	require.Zero(t, store.repairs, "every count would rewrite the whole store")
	require.Zero(t, report.Shards, "every count would read the whole store")
}
