package compat

import (
	"net/http"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/cluster"
)

// currentFormat is the number that a store has after an upgrade or a recovery.
const currentFormat = "3"

// storesAreUpgraded fails if "admin upgrade" does not open a store of a release, or loses any of it.
func storesAreUpgraded(t *testing.T, s *suite.Store) {
	for _, saved := range savedWith(t, "indices.json") {
		t.Log("the store", filepath.Base(saved))
		upgrade(t, s, saved)
	}
}

// upgrade runs a copy of the store in the directory saved, with its indices.
func upgrade(t *testing.T, parent *suite.Store, saved string) {
	r := readRelease(t, saved)
	elasticsearch := "ES_SERVER=" + store{parent, t}.loadIndices(filepath.Join(saved, "indices.json"))
	withoutServices(t, parent, elasticsearch).admin("upgrade")

	s := start(t, parent, unzip(t, filepath.Join(saved, "disks.zip")), elasticsearch)
	require.False(t, s.Cluster.StartedLost(), "the upgraded store asks for a recovery")
	s.confirmDate()
	s.requireAsSaved(r)

	// Whatever the collector does not understand is gone afterwards, or unexpected.
	s.collect(r.GivenUp)
	s.requireUnexpected(nil)
	s.endHurry()
	s.replay(r.exchanges)

	s.finishTus(r.Tus)
	s.continueWork(r)
	s.remove()
}

// withoutServices returns the store with none of its programs running, for the operator's command.
func withoutServices(t *testing.T, parent *suite.Store, settings ...string) store {
	stopped := parent.Another(t, func(cfg *cluster.Config) {
		cfg.DataServices = nil
		cfg.APIServices = nil
		cfg.Maintenance = ""
		cfg.S3 = nil
		cfg.DebugAddresses = nil

		cfg.Index = index
		cfg.Env = settings
	})
	return store{stopped, t}
}

// requireCurrentFormat fails unless both the index and the journal have the current number.
func (s store) requireCurrentFormat() {
	var indices map[string]savedIndex
	s.decode(s.askElasticsearch(http.MethodGet, "/"+index, ""), &indices)
	require.Len(s.t, indices, 1)
	for _, found := range indices {
		require.Equal(s.t, currentFormat, jsonFacts(s.t, found.Mappings)["._meta.format"])
	}

	s.AwaitJournal(s.t)
	status := jsonFacts(s.t, s.awaitHealthy())
	require.Equal(s.t, currentFormat, status[".details.journal.format"])
}
