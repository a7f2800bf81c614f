// Package compat tests that what a release has stored opens, whole, in every later one. Each
// directory in testdata is a small store that a release wrote:
//
//	disks.zip       the six STORE_ROOTs, with the journal
//	indices.json    its indices in Elasticsearch, with their mappings, aliases and documents
//	responses.json  requests that read everything or are refused, and how that release responded
//	settings.json   the settings and flags of its services, with their defaults
//	pending.json    its unfinished uploads, the blobs that it has given up, and the times of a rewind
//
// StoresOfReleases recovers each store from its disks alone. StoresAreUpgraded loads the indices too,
// and runs "admin upgrade". The directories 1.0 and 1.2 have neither indices.json nor pending.json.
//
// Never change these files: if a test fails, the code has broken a promise. If a release stores
// something new, add that to fill.go, and save a store of that release beside the others:
//
//	SAVE_STORE=2.0 go test ./v12 -run TestChapter/SampleStore -processes
//
// The directories RELEASE-server have a directory of "gostore server" instead. Package server opens
// them, and saves another:
//
//	SAVE_STORE=2.0 go test ./tests/server -run TestSampleDirectory
package compat

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/cluster"
)

// testdata is relative to the chapter, in whose directory the tests run.
const testdata = "../tests/compat/testdata"

// The saved stores depend on these values. The keys protect nothing else.
const (
	index       = "compat"
	accountsKey = "7e577e577e577e577e577e577e577e577e577e577e577e577e577e577e577e57"
	secret      = "only-for-tests" // of both accounts
	owner       = "owner"          // administers all buckets
	guest       = "guest"          // reads one bucket, and writes another
	anonymous   = ""
)

// Tests lists the tests. They need their own servers, because the disks dictate the index's name.
func Tests() []suite.Test {
	const needs = suite.OwnServers | suite.OwnStore | suite.Simulated

	return suite.Since(12, []suite.Test{
		{Name: "StoresOfReleases", Run: storesOfReleases, Needs: needs},
		{Name: "StoresAreUpgraded", Run: storesAreUpgraded, Needs: needs},
		{Name: "SampleStore", Run: sampleStore, Needs: needs},
	})
}

// store is a running store, and the test that fails if one of its methods does.
type store struct {
	*suite.Store
	t *testing.T
}

// start runs a store on the disks in dir until the end of the test.
func start(t *testing.T, s *suite.Store, dir string, settings ...string) store {
	t.Cleanup(store{s, t}.deleteMetadata)

	started := s.Another(t, func(cfg *cluster.Config) {
		cfg.Dir = dir
		cfg.Index = index
		cfg.AccountsKey = accountsKey
		cfg.MayBeLost = true
		cfg.Env = append(cfg.Env,
			"WEIGHT=100",         // by default, it depends on the machine's disk
			"UPLOAD_AGE=400000h", // so that the open upload does not expire
		)
		cfg.Env = append(cfg.Env, settings...)
		for _, domain := range []string{"a", "a", "b", "b", "c", "c"} {
			cfg.DataEnv = append(cfg.DataEnv, []string{"FAILURE_DOMAIN=" + domain})
		}
	})
	return store{started, t}
}

// stop stops all services, the data services last.
func (s store) stop() {
	for _, p := range slices.Backward(s.Cluster.All()) {
		require.NoError(s.t, p.Stop())
	}
}

// remove makes way for the next store, whose index has the same name.
func (s store) remove() {
	s.stop()
	s.deleteMetadata()
}

func (s store) deleteMetadata() {
	s.DeleteIndices(s.t, index)
}
