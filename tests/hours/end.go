package hours

import (
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/tests/suite"
	"gostore/tools/cluster"
)

// minAnswers is how many requests of each kind must succeed, and how many blobs must be deleted.
const minAnswers = 50

// requireEnoughWork fails if the clients have done too little to show anything.
func (r *run) requireEnoughWork() {
	keptBy, failed := r.writers.Counts()
	r.event("objects kept in each way: %v; %d failed writes; answers for the files: %v", keptBy, failed, r.files.answered)

	require.NotContains(r.t, keptBy, 0, "one way has stored no object")
	require.Positive(r.t, failed, "no fault has hit a write")
	for _, request := range []string{http.MethodPut, http.MethodDelete, http.MethodGet, "listing"} {
		require.GreaterOrEqual(r.t, r.files.answered[request], minAnswers, "too few answers to a %s", request)
	}
}

// requireSwept lets a pass run. It must leave no replaced version of a file in the index. Otherwise
// that would keep its blob until the next full sweep, which may be a week away.
func (r *run) requireSwept() {
	r.awaitPass(r.restartMaintenance())

	isStored := map[string]bool{}
	for _, version := range r.StoredVersions(r.t) {
		name, _, _ := strings.Cut(version, " ")
		if strings.HasPrefix(name, r.files.bucket+"/") {
			require.False(r.t, isStored[name], "the sweep has left a replaced version of %s", name)
			isStored[name] = true
		}
	}
	require.NotEmpty(r.t, isStored)
}

// requireDeletedGone waits until the disks have no shard of what clients have deleted or replaced.
func (r *run) requireDeletedGone() {
	deleted := r.removeUnkept()

	_, bodies := r.files.sortContents()
	require.GreaterOrEqual(r.t, len(bodies), minAnswers, "too few files were deleted")
	for _, body := range bodies {
		deleted = append(deleted, hash.Of(body))
	}

	// The collector needs no other programs, and an hour without them takes less real time.
	active := r.active()
	isActive := func(p *cluster.Process) bool { return p == active }
	idle := slices.DeleteFunc(slices.Concat(r.Cluster.API, r.maintenance), isActive)
	for _, p := range idle {
		r.event("stop %s", p.Name)
		require.NoError(r.t, p.Stop())
	}

	// The next pass comes within ORPHAN_AGE. A blob that has just moved needs one more.
	r.await("the collector", 2*orphanAge+patience, func() error {
		holders := r.holders()

		var left []string
		for _, blob := range deleted {
			if len(holders[blob.Hex()]) > 0 {
				left = append(left, blob.Hex())
			}
		}
		if len(left) > 0 {
			return fmt.Errorf("%d of %d deleted blobs are left, such as %s", len(left), len(deleted), left[0])
		}
		return nil
	})
	r.event("all %d deleted blobs are gone", len(deleted))

	for _, p := range idle {
		r.start(p)
	}
}

// removeUnkept removes the versions of the objects that the writers have deleted, because a native
// DELETE only hides them. It returns the hashes that the collector must remove.
func (r *run) removeUnkept() []hash.Hash {
	var removed []hash.Hash
	for _, object := range r.writers.Written() {
		if object.IsKept || r.losses.MayInclude(object.Stored) {
			continue
		}

		versions, err := r.Versions(r.t.Context(), r.API[0], object.Name)
		require.NoError(r.t, err)
		require.NotEmpty(r.t, versions, "%s is lost; it was stored at %v", object.Name, object.Stored.Ended)

		for _, version := range versions {
			if version.Hash == "" {
				continue // a delete marker
			}
			url := fmt.Sprint(suite.ObjectURL(r.API[0], object.Name), "?version=", version.Version)
			suite.RequireStatus(r.t, http.StatusNoContent, r.Send(r.t, http.MethodDelete, url, nil), "DELETE", url)
		}

		// The records of a resumable upload keep its pieces for UPLOAD_AGE, even after it is complete.
		if object.Way != suite.UploadWay {
			removed = append(removed, object.Hash)
		}
	}
	return removed
}

// holders returns the data services that have a shard of each blob, by its hash in hex.
func (r *run) holders() map[string]map[*cluster.Process]bool {
	holders := map[string]map[*cluster.Process]bool{}
	for _, p := range r.disks() {
		stored, err := suite.StoredFiles(p.Root)
		require.NoError(r.t, err)

		for _, file := range stored {
			blob, _, _ := strings.Cut(filepath.Base(file), ".")
			if holders[blob] == nil {
				holders[blob] = map[*cluster.Process]bool{}
			}
			holders[blob][p] = true
		}
	}
	return holders
}

// requireRedundant checks the report and the disks. Then it reads all that clients have kept, while
// two data services are down.
func (r *run) requireRedundant() {
	r.awaitCalm()

	holders := r.holders()
	needed, _ := r.files.sortContents()
	require.NotEmpty(r.t, needed)
	for _, body := range needed {
		blob := hash.Of(body).Hex()
		require.GreaterOrEqual(r.t, len(holders[blob]), r.ShardCount(body), "too few disks have a shard of %s", blob)
	}

	disks := r.disks()
	for _, i := range r.random.Perm(len(disks))[:2] {
		r.kill(disks[i])
	}

	require.NoError(r.t, r.files.checkChangedSince(r.t.Context(), time.Time{}))
	r.locks.RequireUnbroken(r.t)
	for _, object := range r.writers.Written() {
		if object.IsKept {
			r.requireReadable(object)
		}
	}
}

// requireReadable reads an object. Only one that a recovery may have lost can be missing.
func (r *run) requireReadable(object suite.Written) {
	got := r.Get(r.t, object.Name)
	if got.Status == http.StatusNotFound && r.losses.MayInclude(object.Stored) {
		return
	}

	stored := object.Stored.Ended.Format(timeFormat)
	suite.RequireStatus(r.t, http.StatusOK, got, "the GET of", object.Name, "from", stored)
	require.Equal(r.t, object.Hash, hash.Of(got.Body), "%s has other bytes than were put at %s", object.Name, stored)
}
