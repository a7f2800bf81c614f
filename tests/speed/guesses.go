package speed

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/tests/encoding"
	"gostore/tests/suite"
	"gostore/tools/cluster"
	"gostore/tools/gate"
)

// largeSize is more than a small object, and less than a piece.
const largeSize = 3 << 20

// guessTests lists the tests of what a GET of a large object guesses and remembers.
func guessTests() []suite.Test {
	const simulated = suite.OwnStore | suite.Simulated

	return []suite.Test{
		{Name: "LargeGetGoesHome", Run: largeGetGoesHome, Needs: simulated},
		{Name: "LargeGetOfNewEncoding", Run: largeGetOfNewEncoding, Needs: simulated},
		{Name: "LargeGetOfMovedShards", Run: largeGetOfMovedShards, Needs: simulated},
		{Name: "LargeGetStillRepairs", Run: largeGetStillRepairs, Needs: simulated},
		{Name: "LargeGetTwoDown", Run: largeGetTwoDown, Needs: simulated},
		{Name: "RangesShareAList", Run: rangesShareAList, Needs: simulated},
		{Name: "ListOfAnotherVersion", Run: listOfAnotherVersion, Needs: simulated},
	}
}

// largeGetGoesHome counts requests. The first GET reads six tables and four shards, and the next
// one only the shards. Neither locates.
func largeGetGoesHome(t *testing.T, s *suite.Store) {
	s = s.Quiet(t)
	s.AwaitSix(t)

	retryIfSlow(t, s, func() error {
		body := suite.NewBody(largeSize)
		name, _, _ := s.PutShards(t, body)
		time.Sleep(time.Second / 10) // a data service logs a request after its response
		want := requests(t, s, body)

		for _, gets := range []int{10, 4} {
			require.NoError(t, s.TryGet(t.Context(), s.API[0], name, body))

			want["GET path=/objects"] += gets
			if err := within(time.Second, func() error { return equal(want, requests(t, s, body)) }); err != nil {
				return err
			}
		}
		return nil
	})
}

// largeGetOfNewEncoding replaces all shards of a blob that was just read, as if it had been removed
// and stored again. The remembered table no longer fits, which is not damage.
func largeGetOfNewEncoding(t *testing.T, s *suite.Store) {
	s = s.Quiet(t)
	body := suite.NewText(largeSize)
	raw := encoding.Uncompressed(t, s, body)
	name, files, compressed := s.PutShards(t, body)

	for _, contents := range [][suite.Shards][]byte{compressed, raw, compressed} {
		encoding.Write(t, files, contents, 0, 1, 2, 3, 4, 5)
		requireHarmlessGets(t, s, name, body)
	}
}

// largeGetOfMovedShards swaps two shards of a blob that was just read. They must be found, and
// count as intact.
func largeGetOfMovedShards(t *testing.T, s *suite.Store) {
	s = s.Quiet(t)
	body := suite.NewBody(largeSize)
	name, files, contents := s.PutShards(t, body)
	requireHarmlessGets(t, s, name, body)

	holders := []*cluster.Process{s.OwnerOf(t, files[1]), s.OwnerOf(t, files[0])}
	for shard, holder := range holders {
		require.NoError(t, os.Remove(files[shard]))
		s.PlantShard(t, holder, body, shard, contents[shard])
	}
	suite.Eventually(t, suite.RepairTimeout, func() error { // until the data services have noticed the files
		located, err := s.Located(t.Context(), body)
		if err == nil && (located["0"] != holders[0].Address || located["1"] != holders[1].Address) {
			err = fmt.Errorf("the shards are located at %v", located)
		}
		return err
	})

	requireHarmlessGets(t, s, name, body)
}

// requireHarmlessGets reads an object twice. That must log no damage, and start no repair.
func requireHarmlessGets(t *testing.T, s *suite.Store, name string, body []byte) {
	t.Helper()
	const beginUpload = "POST path=/temp"
	before := requests(t, s, body)[beginUpload]

	require.NoError(t, s.TryGet(t.Context(), s.API[0], name, body))
	require.NoError(t, s.TryGet(t.Context(), s.API[0], name, body))
	time.Sleep(time.Second) // a repair would begin in the background

	log, err := os.ReadFile(s.Cluster.API[0].LogFile())
	require.NoError(t, err)
	require.NotContains(t, string(log), "damaged shard")
	require.Equal(t, before, requests(t, s, body)[beginUpload], "a repair has sent shards")
}

// largeGetStillRepairs damages the data shards of a blob whose table is remembered. A parity shard is
// only noticed by a GET that reads the tables.
func largeGetStillRepairs(t *testing.T, s *suite.Store) {
	s = s.Quiet(t)
	body := suite.NewBody(largeSize)
	name, files, contents := s.PutShards(t, body)

	require.NoError(t, os.Remove(files[5]))
	s.RequireRepaired(t, name, body, contents)

	for _, damage := range []func() error{
		func() error { return os.Remove(files[1]) },
		func() error { return suite.Flip(files[2], len(contents[2])/2) },
		func() error { return suite.Flip(files[3], 10) }, // in the header
		func() error { return os.Truncate(files[0], int64(len(contents[0])-1)) },
	} {
		require.NoError(t, s.TryGet(t.Context(), s.API[0], name, body))
		require.NoError(t, damage())
		s.RequireRepaired(t, name, body, contents)
	}
}

// largeGetTwoDown reads while two data services have just died, or hang. A GET that locates first
// waits half a second for dead ones, and a second for hung ones. A guess must not add to that.
func largeGetTwoDown(t *testing.T, s *suite.Store) {
	s = s.Quiet(t)
	kill := func(p *cluster.Process) { p.Kill() }
	freeze := func(p *cluster.Process) { require.NoError(t, p.Freeze()) }

	for _, test := range []struct {
		fault        func(*cluster.Process)
		shards       []int
		isRemembered bool
		longest      time.Duration
	}{
		{kill, []int{0, 4}, true, time.Second / 2},
		{freeze, []int{0, 1}, false, time.Second / 2},
		{freeze, []int{0, 4}, true, time.Second},
	} {
		s.AwaitSix(t)
		body := suite.NewBody(largeSize)
		name, files, _ := s.PutShards(t, body)
		if test.isRemembered {
			require.NoError(t, s.TryGet(t.Context(), s.API[0], name, body))
		}

		for _, shard := range test.shards {
			test.fault(s.OwnerOf(t, files[shard]))
		}
		began := time.Now()
		require.NoError(t, s.TryGet(t.Context(), s.API[0], name, body))
		if s.IsSimulated() {
			require.Less(t, time.Since(began), test.longest+time.Second/10, "without the shards %v", test.shards)
		}

		for _, shard := range test.shards {
			require.NoError(t, s.OwnerOf(t, files[shard]).Resume())
		}
		suite.AwaitHealthy(t, s.Cluster.Data...)
		time.Sleep(5 * time.Second) // for that long, a data service counts as slow
	}
}

// rangesShareAList reads ranges of the object with the longest list of pieces, at first
// concurrently. The list must be fetched once.
func rangesShareAList(t *testing.T, s *suite.Store) {
	s, set := s.Interfere(t)
	name, piece := suite.NewName(), suite.NewBody(100)
	s.AddLongestList(t, name, piece)

	var fetches atomic.Int64
	set(func(r *http.Request, _ string) (int, string) {
		isForList := strings.HasSuffix(r.URL.Path, "/_doc/"+name+"_1") && !suite.IsOfJournal(r)
		if !isForList {
			return 0, ""
		}
		fetches.Add(1)
		return gate.Slow, ""
	})

	readPiece := func(number int) {
		from := number * len(piece)
		header := http.Header{"Range": {fmt.Sprintf("bytes=%d-%d", from, from+len(piece)-1)}}
		got, err := s.DoWith(t.Context(), http.MethodGet, suite.ObjectURL(s.API[0], name), header, nil)
		assert.NoError(t, err)
		assert.Equal(t, piece, got.Body)
	}

	var reading sync.WaitGroup
	for i := range 10 {
		reading.Go(func() { readPiece(3000 * i) })
	}
	reading.Wait()
	readPiece(suite.MaxPieces - 1)

	require.EqualValues(t, 1, fetches.Load())
}

// listOfAnotherVersion replaces the document of a version that was just read, as a recovery and a
// new upload can. Only the time and the list differ.
func listOfAnotherVersion(t *testing.T, s *suite.Store) {
	s = s.Quiet(t)
	name, first, second := suite.NewName(), suite.NewBody(100), suite.NewBody(100)
	s.Put(t, suite.NewName(), first)
	s.Put(t, suite.NewName(), second)

	setVersion := func(added int64, pieces ...[]byte) {
		var list []string
		for _, piece := range pieces {
			list = append(list, fmt.Sprintf("%s:%d", hash.Of(piece).Hex(), len(piece)))
		}
		document, err := json.Marshal(map[string]any{
			"name": name, "version": 1, "added": added,
			"size": 200, "hash": hash.Of(first).String(), "pieces": len(list), "blobs": list,
		})
		require.NoError(t, err)
		require.NoError(t, s.Bulk(t.Context(), fmt.Sprintf("{\"index\":{\"_id\":\"%s_1\"}}\n%s\n", name, document)))
	}
	requireContent := func(want string) {
		require.NoError(t, s.TryGet(t.Context(), s.API[0], name, []byte(want)))
	}

	setVersion(1000, first, second)
	requireContent(string(first) + string(second))

	setVersion(2000, second, first)
	requireContent(string(second) + string(first))

	// A damaged list must not be remembered after an operator has corrected it.
	setVersion(3000, suite.NewBody(100), first)
	suite.RequireError(t, http.StatusServiceUnavailable, s.Send(t, http.MethodGet, suite.ObjectURL(s.API[0], name), nil))
	setVersion(3000, first, first)
	requireContent(string(first) + string(first))

	setVersion(4000, first, second[:10]) // too short
	end := http.Header{"Range": {"bytes=150-"}}
	require.NotEqual(t, http.StatusPartialContent,
		s.SendWith(t, http.MethodGet, suite.ObjectURL(s.API[0], name), end, nil).Status)
	setVersion(4000, first, second)
	requireContent(string(first) + string(second))
}
