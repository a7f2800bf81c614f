package suite

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tools/cluster"
)

// sixShards checks that a PUT leaves one shard on each data service, in total 1.5 times the size of
// the object.
func sixShards(t *testing.T, s *Store) {
	s.NeedProcesses(t)
	const size = 1 << 20
	body := NewBody(size)
	name, files, contents := s.PutShards(t, body)
	locations := s.RequireLocated(t, body, Shards)

	owners := map[string]bool{}
	totalSize := 0
	for shard, file := range files {
		owner := s.OwnerOf(t, file)
		owners[owner.Name] = true
		totalSize += len(contents[shard])
		require.Equal(t, owner.Address, locations[fmt.Sprint(shard)],
			"shard %d is not located on the data service that has its file", shard)
	}
	require.Equal(t, Shards, len(owners), "the six shards are on only %d data services", len(owners))

	const maxOverhead = 1000 // bytes of headers and checksums
	require.InDelta(t, 1.5*size, totalSize, maxOverhead, "the shards do not take 1.5 times the size of the object")

	s.RequireObject(t, name, body)
	s.requireStoredOnce(t)
}

// requireStoredOnce puts some bodies twice each. The second PUT must not add shard files, except
// for one body at most: if a data service replies too late to a locate request, another one may get
// a copy of its shard.
func (s *Store) requireStoredOnce(t *testing.T) {
	t.Helper()
	copied := 0
	for range Size(3, 10) {
		body := NewBody(Stripe)
		_, before, _ := s.PutShards(t, body)

		s.Put(t, NewName(), body)
		after := s.ShardFiles(body)
		if after != before {
			copied++
		}
	}
	require.LessOrEqual(t, copied, 1, "a second PUT of the same body stores its shards again")
}

// equalContentMeetsAsShards puts the same body ten times concurrently. Only six shard files may
// remain.
func equalContentMeetsAsShards(t *testing.T, s *Store) { requireEqualContentMeets(t, s, Shards) }

// sizesAroundStripes stores and reads objects that end just before, at and just after the end of a
// block or a stripe.
func sizesAroundStripes(t *testing.T, s *Store) {
	const block = Stripe / DataShards
	sizes := []int{
		0, 1, 2, 3, 4, 5,
		block - 1, block, block + 1,
		Stripe - 1, Stripe, Stripe + 1,
		3*Stripe + 17,
	}

	for _, size := range sizes {
		name := NewName()
		body := NewBody(size)
		s.Put(t, name, body)
		s.RequireObject(t, name, body)
	}
}

// putRepairs deletes three shards of an object. A PUT of the same body must restore them.
func putRepairs(t *testing.T, s *Store) {
	s.NeedProcesses(t)
	body := NewBody(Stripe + 1)
	_, files, contents := s.PutShards(t, body)

	s.loseShards(t, files[:3])
	s.RequireLocated(t, body, 3)

	s.Put(t, NewName(), body)
	s.RequireShards(t, body, contents)
}

// loseShards deletes shard files, so that their data services no longer report them.
func (s *Store) loseShards(t *testing.T, files []string) {
	t.Helper()
	for _, file := range files {
		require.NoError(t, os.Remove(file))

		// A data service notices the loss when it is asked for the file.
		s.Send(t, http.MethodGet, s.OwnerOf(t, file).URL()+"/objects/"+filepath.Base(file), nil)
	}
}

// emptyDisksAreFilled loses both parity shards, as if two disks had been replaced. A GET needs
// neither and meets no damage, but it must start their repair.
func emptyDisksAreFilled(t *testing.T, s *Store) {
	s.NeedProcesses(t)
	body := NewBody(Wide)
	name, files, contents := s.PutShards(t, body)

	s.loseShards(t, files[DataShards:])
	s.RequireRepaired(t, name, body, contents)
}

// putRepairsCorruptShards corrupts more shards than parity can restore. A PUT of the same body must
// repair them before any GET notices.
func putRepairsCorruptShards(t *testing.T, s *Store) {
	s.NeedProcesses(t)
	body := NewBody(Wide)
	oldName, files, contents := s.PutShards(t, body)
	for _, shard := range []int{0, 1, 4} {
		flip(t, files[shard], 100)
	}

	newName := NewName()
	s.Put(t, newName, body)
	Eventually(t, recoveryTimeout, func() error { return s.checkShardFiles(body, contents) })

	s.RequireObject(t, newName, body)
	s.RequireObject(t, oldName, body)
}

// spreadAgain puts an object while two data services are down, so that others hold two shards each.
// The API service restarts and forgets the object. When both data services are back, a GET must
// spread the shards over all six.
func spreadAgain(t *testing.T, s *Store) {
	s = s.Quiet(t)
	s.Cluster.Data[0].Kill()
	s.Cluster.Data[1].Kill()

	name := NewName()
	body := NewBody(2 << 20)
	Eventually(t, 2*recoveryTimeout, func() error { return s.TryPut(t.Context(), s.API[0], name, body) })
	s.RequireLocated(t, body, Shards)

	s.restartFirstAPI(t)
	require.NoError(t, s.Cluster.Data[0].Start())
	require.NoError(t, s.Cluster.Data[1].Start())
	s.AwaitSix(t)

	s.RequireObject(t, name, body)
	Eventually(t, 10*time.Second, func() error { return s.checkOnSixServices(t.Context(), body) })
}

// spreadUnread stores 24 objects while two data services are down. They come back one after the
// other. Without any GET, the objects must be spread so that they survive the loss of two other
// data services.
func spreadUnread(t *testing.T, s *Store) {
	s = s.Quiet(t)
	s.Cluster.Data[0].Kill()
	s.Cluster.Data[1].Kill()
	s.restartFirstAPI(t)
	bodies := map[string][]byte{"first": NewBody(1000)} // refused until the API service knows all four
	Eventually(t, recoveryTimeout, func() error { return s.TryPut(t.Context(), s.API[0], "first", bodies["first"]) })
	if resuming().has(s.chapter) {
		u := s.BeginUpload(t, NewBody(9<<20)) // two pieces
		s.RequirePatch(t, s.API[0], u, 0, len(u.Body))
		bodies[u.Name] = u.Body
	}
	for len(bodies) < 24 {
		name, body := NewName(), NewBody(1000+len(bodies)*50_000) // small and large ones for chapter 9
		s.Put(t, name, body)
		bodies[name] = body
	}
	want := len(s.hashesIn(t, s.Cluster.Data[2]))
	for _, p := range s.Cluster.Data[:2] {
		require.NoError(t, p.Start())
		Eventually(t, RepairTimeout, func() error {
			if have := len(s.hashesIn(t, p)); have < want {
				return fmt.Errorf("%s has shards of %d blobs, want %d", p.Name, have, want)
			}
			return nil
		})
	}
	s.Cluster.Data[2].Kill()
	s.Cluster.Data[3].Kill()
	s.restartFirstAPI(t)
	Eventually(t, recoveryTimeout, func() error { return s.GetAll(t, bodies) })
}

// restartFirstAPI makes an API service forget the objects that it wanted to repair. It also forgets
// dead data services, so requests do not wait for them.
func (s *Store) restartFirstAPI(t *testing.T) {
	t.Helper()
	api := s.Cluster.API[0]
	require.NoError(t, api.Stop())
	require.NoError(t, api.Start())
	require.NoError(t, api.AwaitHealthy(t.Context()))
}

// hashesIn returns the hashes of the objects' blobs with six shards that have one on a data
// service.
func (s *Store) hashesIn(t *testing.T, p *cluster.Process) map[string]bool {
	t.Helper()
	hashes := map[string]bool{}
	for _, file := range s.ObjectFiles(t, p) {
		if size, err := blobSize(file); err == nil && s.shardCount(size) == Shards {
			hashes[blobOf(file)] = true
		}
	}
	return hashes
}
