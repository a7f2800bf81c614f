package scan

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter9/rs"
)

// newDamagedStore returns a store in which a scan has found a corrupt file on the read-only disk "0".
func newDamagedStore(t *testing.T) (*fakeStore, *Scanner) {
	store := newFakeStore()
	store.write(store.put("a"), 0, corrupt)
	store.disks["0"].readOnly = true

	scanner := store.start(t)
	require.NoError(t, scanner.Scan(t.Context()))
	return store, scanner
}

func TestDamageSurvivesACrash(t *testing.T) {
	store, _ := newDamagedStore(t)

	restarted := store.start(t)
	for range 2 {
		report := count(t, restarted)
		require.False(t, report.Redundant, "the corrupt file counts as a shard")
		require.EqualValues(t, 1, report.Corrupt)
	}

	store.disks["0"].readOnly = false
	require.True(t, count(t, restarted).Redundant)
	require.Empty(t, restarted.state.Get().Damaged)
}

func TestDamageSurvivesAnOutageOfItsDisk(t *testing.T) {
	store, scanner := newDamagedStore(t)
	scanner.cfg.DeadAge = 0

	store.disks["0"].readErr = errors.New("timed out")
	require.False(t, count(t, scanner).Redundant)

	disk := store.stop("0")
	require.False(t, count(t, scanner).Redundant)

	store.disks["0"] = disk
	require.False(t, count(t, scanner).Redundant, "the corrupt file counts as a shard again")
}

func TestDamageIsForgottenWithItsFile(t *testing.T) {
	store, scanner := newDamagedStore(t)

	clear(store.objects)
	require.True(t, count(t, scanner).Redundant)
	require.NotEmpty(t, scanner.state.Get().Damaged, "a PUT may use the orphan again")

	clear(store.disks["0"].files)
	count(t, scanner)
	require.Empty(t, scanner.state.Get().Damaged)
}

func TestCorruptSurplusCopyNeverCounts(t *testing.T) {
	store := newFakeStore()
	name := rs.Name(store.put("a"), 0)
	store.disks["spare"] = &fakeDisk{files: map[string]string{name: corrupt}}
	scanner := store.start(t)
	require.NoError(t, scanner.Scan(t.Context()))
	require.True(t, count(t, scanner).Redundant)

	store.stop("0")
	require.False(t, count(t, scanner).Redundant)
}
