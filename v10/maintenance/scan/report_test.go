package scan

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter10/maintenance/status"
)

// TestChangeEndsRedundant changes the store after a count has checked a blob, but before it ends.
// An operator who believed that count would replace a disk that is needed.
func TestChangeEndsRedundant(t *testing.T) {
	changes := map[string]func(*fakeStore, *Scanner){
		"a data service stops":    func(store *fakeStore, _ *Scanner) { store.stop("0") },
		"a data service restarts": func(store *fakeStore, _ *Scanner) { store.disks["0"].restarts++ },
		"a scan finds a corrupt file": func(store *fakeStore, scanner *Scanner) {
			store.write(store.put("a"), 0, corrupt)
			require.NoError(t, scanner.Scan(t.Context()))
		},
		"the metadata goes back": func(_ *fakeStore, scanner *Scanner) {
			scanner.state.Update(func(r *status.Report) { r.RolledBack = "yes" })
		},
	}
	for name, change := range changes {
		store := newFakeStore()
		store.put("a")
		scanner := store.start(t)
		require.True(t, count(t, scanner).Redundant)

		store.afterBlob = func() { change(store, scanner) }
		require.False(t, count(t, scanner).Redundant, "the report says redundant although %s", name)
	}
}
