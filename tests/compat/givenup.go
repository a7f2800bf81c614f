package compat

import (
	"fmt"
	"maps"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/gate"
)

// winner is the content of the objects that have won a race.
const winner = "the winner"

// addGivenUp lets conditional PUTs lose a race after they have stored their blobs. It returns the
// hashes of those blobs that nothing needs. setFault controls the store's way to Elasticsearch.
func (s store) addGivenUp(setFault func(gate.Fault)) []string {
	defer setFault(nil)

	small := suite.NewBody(100)    // leaves a note
	large := repetitive(twoPieces) // has recorded its version, so it ends with "notAdded"
	needed := []byte(winner)       // is given up too, but must stay

	for i, body := range [][]byte{small, large, needed} {
		name := fmt.Sprint("plain/contested-", i)
		setFault(s.overtake(name))

		loser := request{Line: "PUT /" + name, Account: owner, Header: []string{"If-None-Match", "*"}}
		suite.RequireStatus(s.t, http.StatusPreconditionFailed, s.send(loser, body))
	}
	return append(pieceHashes(small), pieceHashes(large)...)
}

// overtake returns a fault that lets the second API service create an object just before the first.
func (s store) overtake(name string) gate.Fault {
	var isDone atomic.Bool
	return func(r *http.Request, _ string) (int, string) {
		creates := r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, name+"_1")
		if creates && isDone.CompareAndSwap(false, true) {
			assert.NoError(s.t, s.TryPut(s.t.Context(), s.API[1], name, []byte(winner)))
		}
		return 0, ""
	}
}

// collect lets the collector remove orphans at once, and waits until these blobs are gone. It would
// keep them for UPLOAD_AGE unless it knew that they were given up.
func (s store) collect(givenUp []string) {
	require.Subset(s.t, s.storedBlobs(), givenUp)
	s.Hurry(s.t)

	suite.Eventually(s.t, suite.MaintenanceTimeout, func() error {
		for _, blob := range s.storedBlobs() {
			if slices.Contains(givenUp, blob) {
				return fmt.Errorf("the blob %s was given up, but is still stored", blob)
			}
		}
		return nil
	})
}

// storedBlobs returns the hash of each shard on the disks, in hexadecimal.
func (s store) storedBlobs() []string {
	var hashes []string
	for _, file := range s.ObjectFiles(s.t, s.Cluster.Data...) {
		blob, _, _ := strings.Cut(filepath.Base(file), ".")
		hashes = append(hashes, blob)
	}
	return hashes
}

// requireUnexpected waits until exactly these blobs are orphans that the collector cannot explain.
func (s store) requireUnexpected(blobs []string) {
	var want []string
	for _, blob := range blobs {
		want = append(want, blob[:16]) // as the collector abbreviates it
	}
	slices.Sort(want)

	s.AwaitPasses(s.t, 1)
	suite.Eventually(s.t, suite.MaintenanceTimeout, func() error {
		firstSeen, _ := s.MaintenanceDocument(s.t, "unexpected")["first"].(map[string]any)
		if got := slices.Sorted(maps.Keys(firstSeen)); !slices.Equal(got, want) {
			return fmt.Errorf("the collector takes %v for unexpected orphans, instead of %v", got, want)
		}
		return nil
	})
}

// endHurry restarts the store with the default ORPHAN_AGE. On a busy machine, the leases of a short
// one end before a write does.
func (s store) endHurry() {
	s.stop()
	for _, p := range s.Cluster.All() {
		p.Env = append(p.Env, "ORPHAN_AGE=1h")
	}

	require.NoError(s.t, s.Cluster.Resume(s.t.Context()))
	s.awaitAccount(owner)
	s.awaitHealthy()
}
