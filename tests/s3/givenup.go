package s3

import (
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/tests/suite"
	"gostore/tools/gate"
)

// The collector keeps an unexpected orphan for a day. So a blob that is gone within these tests was
// noted as given up.
func givenUpTests() []suite.Test {
	return []suite.Test{
		{Name: "LostRacesLeaveNoGarbage", Run: lostRacesLeaveNoGarbage, Needs: suite.OwnStore | suite.Simulated},
		{Name: "LostNumberLeavesNoGarbage", Run: lostNumberLeavesNoGarbage, Needs: suite.OwnStore | suite.Simulated},
		{Name: "TooFewShardsAreGivenUp", Run: tooFewShardsAreGivenUp, Needs: suite.OwnStore | suite.Simulated},
		{Name: "UncertainPutIsNotGivenUp", Run: uncertainPutIsNotGivenUp, Needs: suite.OwnStore | suite.Simulated},
	}
}

const (
	winner    = "the content of every winner"
	unmatched = "412 PreconditionFailed"
)

// lostRacesLeaveNoGarbage lets each kind of conditional write lose its race after it has begun.
func lostRacesLeaveNoGarbage(t *testing.T, s *suite.Store) {
	s = s.Quiet(t)
	b := NewVersionedBucket(t, s)
	u, other := b.Owner(t, 0), b.Owner(t, 1)
	native := b.nativeUser(t)

	u.Want(t, "200", "PUT /first", winner)
	completion, parts := beginWithChecksums(t, u, "/completed")
	needed := storedBlobs(t, s)

	lose := func(loser User, want, body string, header ...string) {
		key := "/" + suite.NewName()
		path := key
		if loser == native {
			path = key[1:]
		}

		finish := loser.begin(t, "PUT "+path, body, append(header, "If-None-Match", "*")...)
		other.Want(t, "200", "PUT "+key, winner)
		require.Equal(t, want, outcome(finish()), "%d bytes with %v", len(body), header)

		versions, err := s.Versions(t.Context(), s.API[0], b.Name+key)
		require.NoError(t, err)
		require.Len(t, versions, 1)
		require.Equal(t, "2", u.numberOfNext(t, key), "the note has taken a number of the key")
	}
	for _, size := range []int{100, photoSize, packSize} {
		unsigned, signed, ofNative := suite.NewBody(size), suite.NewBody(size), suite.NewBody(size)
		lose(u, unmatched, string(unsigned))
		lose(u, unmatched, string(signed), "X-Amz-Content-Sha256", hash.Of(signed).Hex())
		lose(native, "412", string(ofNative), "Digest", "SHA-256="+hash.Of(ofNative).String())
	}
	lose(u, unmatched, winner) // this blob is given up and needed

	// A completion stores one blob, with the checksums of the parts.
	other.Want(t, "200", "PUT /completed", winner)
	u.Want(t, unmatched, "POST "+completion, parts, "If-None-Match", "*")

	require.Greater(t, len(storedBlobs(t, s)), len(needed), "an API service has removed shards")
	requireCollected(t, s, needed)
	b.RequireBody(t, "first", winner)
}

// beginWithChecksums is like BeginUpload, for one part and an algorithm that the client has chosen.
func beginWithChecksums(t *testing.T, u User, path string) (upload, complete string) {
	begun := u.Want(t, "200", "POST "+path+"?uploads", "", "X-Amz-Checksum-Algorithm", "SHA256")
	upload = path + "?uploadId=" + Field(begun, "UploadId")

	part := u.Want(t, "200", "PUT "+upload+"&partNumber=1", "a part")
	complete = fmt.Sprintf("<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>%s</ETag>"+
		"<ChecksumSHA256>%s</ChecksumSHA256></Part></CompleteMultipartUpload>",
		part.Header.Get("ETag"), part.Header.Get("X-Amz-Checksum-Sha256"))
	return upload, complete
}

// numberOfNext adds a version to a key through the native API, and returns its number.
func (u User) numberOfNext(t *testing.T, key string) string {
	bucket := u.URL[strings.LastIndex(u.URL, "/")+1:]
	header := http.Header{"Digest": {"SHA-256=" + hash.Of([]byte(winner)).String()}}

	got := u.Store.SendWith(t, http.MethodPut, suite.ObjectURL(u.Store.API[0], bucket+key), header, []byte(winner))
	suite.RequireStatus(t, http.StatusOK, got)
	return got.Header.Get("X-Object-Version")
}

// lostNumberLeavesNoGarbage lets writes lose at the last moment: to a request that creates the same
// document just before them.
func lostNumberLeavesNoGarbage(t *testing.T, s *suite.Store) {
	s, set := s.Interfere(t)
	require.NoError(t, s.Cluster.Maintenance.Stop())
	b := NewBucket(t, s)
	u, other := b.Owner(t, 0), b.Owner(t, 1)

	u.Want(t, "200", "PUT /first", winner)
	needed := storedBlobs(t, s)

	// An upload in pieces has recorded its version by then.
	for _, size := range []int{100, packSize} {
		key := fmt.Sprint("/key-", size)
		set(beforeCreate(key+"_1", func() {
			got, err := other.Do(t.Context(), http.MethodPut, key, winner)
			assert.NoError(t, err)
			assert.Equal(t, "200", outcome(got))
		}))
		u.Want(t, unmatched, "PUT "+key, string(suite.NewBody(size)), "If-None-Match", "*")
	}

	// Two PATCHes at the same offset.
	resumable := b.openTus(t, "resumable", 1000, 0)
	set(beforeCreate("_1", func() {
		address := s.API[1] + resumable.ID
		got, err := s.DoWith(t.Context(), http.MethodPatch, address, suite.PatchHeader(0), []byte(winner))
		assert.NoError(t, err)
		assert.Equal(t, http.StatusNoContent, got.Status)
	}))
	suite.RequireStatus(t, http.StatusConflict, s.Patch(t, s.API[0], resumable, 0, 500))
	set(nil)

	requireCollected(t, s, needed)
}

// beforeCreate returns a fault that calls do before the first write of a document whose ID ends with
// suffix.
func beforeCreate(suffix string, do func()) gate.Fault {
	var isDone atomic.Bool
	return func(r *http.Request, _ string) (int, string) {
		matches := r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, suffix)
		if matches && isDone.CompareAndSwap(false, true) {
			do()
		}
		return 0, ""
	}
}

// tooFewShardsAreGivenUp lets half of the data services refuse the shards that the others accept.
func tooFewShardsAreGivenUp(t *testing.T, s *suite.Store) {
	s, refusing := withRefusingDisks(t, s)
	require.NoError(t, s.Cluster.Maintenance.Stop())
	u := NewBucket(t, s).Owner(t, 0)
	s.AwaitSix(t)
	needed := storedBlobs(t, s)

	refusing.Store(true)
	got, err := u.Do(t.Context(), http.MethodPut, "/key", string(suite.NewBody(100_000)))
	require.NoError(t, err)
	suite.RequireStatus(t, http.StatusInsufficientStorage, got)
	require.Len(t, storedBlobs(t, s), len(needed)+1)

	refusing.Store(false)
	requireCollected(t, s, needed)
}

// uncertainPutIsNotGivenUp loses the responses to the creation of a version, and then the version.
// Its blob is the only copy of an object that clients could read, so it must stay.
func uncertainPutIsNotGivenUp(t *testing.T, s *suite.Store) {
	s, set := s.Interfere(t)
	require.NoError(t, s.Cluster.Maintenance.Stop())
	name, body := "uncertain", suite.NewBody(1000)

	set(gate.Unacknowledged(s.Cluster.Index()))
	require.Error(t, s.TryPut(t.Context(), s.API[0], name, body))
	set(nil)
	s.RequireObject(t, name, body)
	require.NoError(t, s.Bulk(t.Context(), `{"delete":{"_id":"`+name+`_1"}}`+"\n"))

	s.Hurry(t)
	key := hash.Of(body).Hex()[:16]
	suite.Eventually(t, suite.MaintenanceTimeout, func() error {
		first, _ := s.MaintenanceDocument(t, "unexpected")["first"].(map[string]any)
		if first[key] == nil {
			return fmt.Errorf("the collector does not take %s for an unexpected orphan", key)
		}
		return nil
	})
	require.Error(t, s.CheckGone(t, body))
}

// storedBlobs returns the sorted hashes of the blobs on the disks, except those of the journal.
func storedBlobs(t *testing.T, s *suite.Store) []string {
	var hashes []string
	for _, file := range s.ObjectFiles(t, s.Cluster.Data...) {
		hexHash, _, _ := strings.Cut(filepath.Base(file), ".")
		hashes = append(hashes, hexHash)
	}

	slices.Sort(hashes)
	return slices.Compact(hashes)
}

// requireCollected starts maintenance, and waits until the disks have exactly the needed blobs.
func requireCollected(t *testing.T, s *suite.Store, needed []string) {
	t.Helper()

	s.Hurry(t)
	suite.Eventually(t, suite.MaintenanceTimeout, func() error {
		if stored := storedBlobs(t, s); !slices.Equal(stored, needed) {
			return fmt.Errorf("the disks have %d blobs, but %d are needed", len(stored), len(needed))
		}
		return nil
	})
}
