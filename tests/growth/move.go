package growth

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/cluster"
)

// heavy is the weight of a data service that gets a shard of every object, if the others have weight 1.
const heavy = "WEIGHT=1000000000"

// withObjects starts six data services of weight 1, which remove old copies after six seconds, and stores n objects.
func withObjects(t *testing.T, s *suite.Store, n int, env ...string) (*suite.Store, map[string][]byte) {
	t.Helper()
	s = s.Maintained(t, append([]string{"WEIGHT=1", "ORPHAN_AGE=6s"}, env...)...)
	objects := map[string][]byte{}
	for range n {
		name, body := suite.NewName(), suite.NewBody(suite.Wide)
		s.PutSix(t, name, body)
		objects[name] = body
	}
	settle(t, s, 6)
	return s, objects
}

// settle waits for a pass that begins after the call and finds all shards at home.
func settle(t *testing.T, s *suite.Store, n int) report {
	t.Helper()
	restartWith(t, s.Cluster.Maintenance)
	return awaitHome(t, s, n)
}

// stopProtecting restarts data services and maintenance with an ORPHAN_AGE that is over when they are ready.
func stopProtecting(t *testing.T, s *suite.Store) {
	t.Helper()
	require.NoError(t, s.Cluster.Maintenance.Stop())
	for _, p := range s.Cluster.Data {
		require.NoError(t, p.Stop())
		p.Env = append(p.Env, "ORPHAN_AGE=1s")
	}
	s.RestartMaintenance(t, "ORPHAN_AGE=1s")
}

// logged returns when a process has logged the lines that match a pattern, by the pattern's first group.
func logged(t *testing.T, p *cluster.Process, pattern string) map[string]time.Time {
	t.Helper()
	log, err := os.ReadFile(p.LogFile())
	require.NoError(t, err)
	times := map[string]time.Time{}
	for _, found := range regexp.MustCompile(`time=(\S+) .*`+pattern).FindAllStringSubmatch(string(log), -1) {
		times[found[2]], err = time.Parse(time.RFC3339, found[1])
		require.NoError(t, err)
	}
	return times
}

// onlyWhatMustMoves adds a seventh data service. It must get copies of the files, at most one of each object, and
// nothing else may move. Each old copy must stay longer than a search takes.
func onlyWhatMustMoves(t *testing.T, s *suite.Store) {
	s, objects := withObjects(t, s, suite.Size(20, 40))
	stopProtecting(t, s)
	before, repaired := holders(t, s), awaitHome(t, s, 6).Repaired
	seventh := add(t, s)
	require.Equal(t, repaired, awaitHome(t, s, 7).Repaired, "shards were rebuilt instead of copied")
	arrived, blobs := logged(t, seventh, `PUT path=/maintenance/(\S+) status=200`), map[string]bool{}
	after := holders(t, s)
	require.Len(t, after, len(before))
	for file, now := range after {
		if slices.Equal(now, before[file]) {
			continue
		}
		require.Equal(t, []int{6}, now, "%s has moved, but not only to the new data service", file)
		require.False(t, blobs[file[:64]], "two shards of one object have moved")
		blobs[file[:64]] = true
		removed := logged(t, s.Cluster.Data[before[file][0]], `msg=removed name=(\S+)`)
		require.Contains(t, arrived, file)
		require.Greater(t, removed[file].Sub(arrived[file]), time.Second, "the old copy was removed too early")
	}
	require.Greater(t, len(blobs), len(objects)/suite.Size(4, 2), "too few shards have moved") // six of seven, on average
	require.NoError(t, s.GetAll(t, objects))
}

// corruptShardsMove corrupts a new copy before the old one is removed, and an old copy before it has moved. In the end
// all shards must be intact.
func corruptShardsMove(t *testing.T, s *suite.Store) {
	s, _ = withObjects(t, s, 0, forKills(s, "ORPHAN_AGE=1h")...)
	body := suite.NewBody(suite.Stripe + 1000)
	_, _, contents := s.PutShards(t, body)
	before, seventh := holders(t, s), add(t, s, heavy)
	await(t, s, "a copy", func(r report) bool { return r.holds(t, s, seventh, 1) })
	s.Cluster.Maintenance.Kill() // in the middle of the move
	files := s.ObjectFiles(t, seventh)
	require.NoError(t, suite.Flip(files[0], 1000))
	stopProtecting(t, s)
	awaitHome(t, s, 7)
	require.NoError(t, s.CheckShards(t.Context(), body, contents),
		"the old copy was removed, although the new one is corrupt")

	require.NoError(t, suite.Flip(files[0], 1000))
	restartWith(t, seventh, "WEIGHT=0")
	await(t, s, "an empty disk", func(r report) bool { return r.DataServices[seventh.Address].State == "empty" })
	require.NoError(t, s.CheckShards(t.Context(), body, contents), "a corrupt shard was copied to its home")
	require.Equal(t, before, holders(t, s), "the shard is not back where it was")
}

// retiringIsCanceled retires one of six data services, which cannot work. The report must say so, the data service
// must serve reads only, and nothing may move when it gets its weight back.
func retiringIsCanceled(t *testing.T, s *suite.Store) {
	s, objects := withObjects(t, s, 10)
	before, p := holders(t, s), s.Cluster.Data[0]
	restartWith(t, p, "WEIGHT=0", "ORPHAN_AGE=1h")
	restartWith(t, s.Cluster.Maintenance, "ORPHAN_AGE=1h")
	r := await(t, s, "the retirement", func(r report) bool { return r.DataServices[p.Address].State == "retiring" })
	require.Contains(t, r.Blocked, "six shards need six homes")
	require.False(t, r.AtHome)
	for _, body := range objects {
		file := filepath.Base(s.ShardFile("", body, 0))
		header := http.Header{"Size": {"1"}}
		suite.RequireError(t, http.StatusInsufficientStorage, s.SendWith(t, http.MethodPost, p.URL()+"/temp/"+file, header, nil))
	}
	s.Cluster.Data[1].Kill()
	s.Cluster.Data[2].Kill()
	suite.Eventually(t, suite.RepairTimeout, func() error { return s.GetAll(t, objects) })
	require.NoError(t, s.Cluster.Resume(t.Context()))
	restartWith(t, p, "WEIGHT=1")
	awaitHome(t, s, 6)
	require.Equal(t, before, holders(t, s))
}

// diskKeepsItsSlots moves a disk to another address, and then empties the map, like an old snapshot. No shard may move.
func diskKeepsItsSlots(t *testing.T, s *suite.Store) {
	s, objects := withObjects(t, s, 10)
	add(t, s)
	awaitHome(t, s, 7)
	before, p := holders(t, s), s.Cluster.Data[0]
	p.Kill()
	p.Address = s.NewAddress(t)
	t.Cleanup(p.Kill)
	restartWith(t, p, "LISTEN_ADDRESS="+p.Address)
	await(t, s, "the new address", func(r report) bool { return r.AtHome && r.DataServices[p.Address].Shards > 0 })
	header := http.Header{"Content-Type": {"application/json"}}
	require.Equal(t, http.StatusOK, s.SendWith(t, http.MethodPut, s.IndexURL()+"/_doc/map", header, []byte("{}")).Status)
	suite.Eventually(t, suite.RepairTimeout, func() error {
		if got := s.Send(t, http.MethodGet, s.IndexURL()+"/_doc/map", nil); bytes.Count(got.Body, []byte(`"id"`)) != 7 {
			return errors.New("the map is " + string(got.Body))
		}
		return nil
	})
	settle(t, s, 7)
	require.Equal(t, before, holders(t, s))
	require.NoError(t, s.GetAll(t, objects))
}

// racksAreNamed names the racks of a store that already has objects on nine data services.
func racksAreNamed(t *testing.T, s *suite.Store) {
	s, objects := withObjects(t, s, 30)
	for range 3 {
		add(t, s)
	}
	awaitHome(t, s, 9)
	for i, p := range s.Cluster.Data {
		require.NoError(t, p.Stop())
		p.Env = append(p.Env, rack(i))
	}
	require.NoError(t, s.Cluster.Resume(t.Context()))
	settle(t, s, 9)
	requireInRacks(t, s, objects)
}

// moveRate checks that a shard is copied no faster than MOVE_RATE allows a data service.
func moveRate(t *testing.T, s *suite.Store) {
	s, _ = withObjects(t, s, 0, "MOVE_RATE=131072")
	s.PutSix(t, suite.NewName(), suite.NewBody(2<<20))
	resume := s.HoldEstimates(t)
	seventh := add(t, s, heavy)
	await(t, s, "an estimate", func(r report) bool {
		return s.IsCount(t, r.Moving, 1, 1) && s.IsCount(t, r.MoveSeconds, 5, 1) // just over 512 KiB
	})

	start := resume()
	await(t, s, "a copy", func(r report) bool { return r.Moved > 0 && len(s.ObjectFiles(t, seventh)) > 0 })
	require.Greater(t, time.Since(start), 3*time.Second) // the first 128 KiB need not wait
}

// downloadDuringMove begins a GET, and continues it after all shards have moved, and a data service that it was
// reading from has been switched off.
func downloadDuringMove(t *testing.T, s *suite.Store) {
	s, _ = withObjects(t, s, 0, "MOVE_RATE=1000000000")
	name, body := suite.NewName(), suite.NewBody(48<<20) // more than all buffers on the way
	s.PutSix(t, name, body)
	files := s.ShardFiles(body)
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, suite.ObjectURL(s.API[0], name), nil)
	require.NoError(t, err)
	response, err := s.HTTP.Do(request)
	require.NoError(t, err)
	defer response.Body.Close()
	for range suite.Shards {
		add(t, s, heavy)
	}
	awaitHome(t, s, 12)
	s.OwnerOf(t, files[0]).Kill()
	got, err := io.ReadAll(response.Body)
	require.NoError(t, err)
	require.True(t, bytes.Equal(body, got))
}

// oldCopyHidesNoLoss kills a home while another shard of the blob has two copies. There are six files then, but the
// report must count five shards.
func oldCopyHidesNoLoss(t *testing.T, s *suite.Store) {
	s, objects := withObjects(t, s, 1, "ORPHAN_AGE=1h")
	seventh := add(t, s, heavy)
	await(t, s, "a copy", func(r report) bool { return r.holds(t, s, seventh, 1) })
	for _, body := range objects {
		files := s.ShardFiles(body)
		i := slices.IndexFunc(files[:], func(file string) bool { return s.OwnerOf(t, file) != seventh })
		s.OwnerOf(t, files[i]).Kill()
	}
	restartWith(t, s.Cluster.Maintenance)
	r := await(t, s, "a home that is down", func(r report) bool { return strings.Contains(r.Blocked, "is down") })
	require.False(t, r.Redundant)
	require.True(t, s.IsCount(t, r.OnFive, 1, 1), "%d blobs are on five data services", r.OnFive)
}

// putsWhileTheMapIsOld adds three racks to a store that has only one. An API service that hears them, but cannot read
// the map, must not demand that its PUTs use them. The other one must find those shards, although they are not at home.
func putsWhileTheMapIsOld(t *testing.T, s *suite.Store) {
	s, _ = withObjects(t, s, 0, "FAILURE_DOMAIN=first")
	hideMap(t, s, s.Cluster.API[0])
	for i := range 3 {
		add(t, s, rack(i))
	}
	// With such small racks, a tiny segment of the journal may be safer away from its homes, and never go there.
	await(t, s, "three new racks in the map", func(r report) bool { return len(r.Domains) == 4 })
	require.NoError(t, s.Cluster.Maintenance.Stop()) // it would move them
	restartWith(t, s.Cluster.API[1])                 // now it has the new map
	for _, size := range []int{suite.Wide, 2 << 20} {
		name, body := suite.NewName(), suite.NewBody(size)
		s.Put(t, name, body)
		require.NoError(t, s.TryGet(t.Context(), s.API[1], name, body))
	}
}

// surplusGoesWithoutHomes grows a store from four data services to five. Not all shards have a home, but the copies
// that spreading leaves must go anyway.
func surplusGoesWithoutHomes(t *testing.T, s *suite.Store) {
	s = s.Another(t, func(cfg *cluster.Config) {
		cfg.DataServices, cfg.DebugAddresses, cfg.Env = cfg.DataServices[:4], nil, append(cfg.Env, "ORPHAN_AGE=6s")
	})
	const objects = 10
	for range objects {
		s.PutInTime(t, suite.NewName(), suite.NewBody(suite.Wide))
	}
	add(t, s)
	await(t, s, "no surplus", func(r report) bool {
		total := int64(0)
		for _, u := range r.DataServices {
			total += u.Shards
		}
		return s.IsCount(t, r.OnFive, objects, 1) && s.IsCount(t, total, objects*suite.Shards, suite.Shards) &&
			len(s.ObjectFiles(t, s.Cluster.Data...)) == objects*suite.Shards
	})
}

func badGrowthSettings(t *testing.T, s *suite.Store) {
	for setting, want := range map[string]string{
		"WEIGHT=-1": "WEIGHT=\"-1\" is not a whole number", "WEIGHT=4TB": "is not a whole number",
		"FAILURE_DOMAIN=rack 1": "FAILURE_DOMAIN=\"rack 1\" is not a name",
	} {
		p := s.Cluster.Data[0].Second(s.NewAddress(t))
		p.Env = append(p.Env, "STORE_ROOT="+t.TempDir(), setting)
		require.NoError(t, p.Start())
		require.ErrorContains(t, p.AwaitHealthy(t.Context()), want)
	}
}
