package suite

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/tools/cluster"
	"gostore/tools/gate"
)

// shardUploadsFail lets one, two or three data services fail at each step of a PUT.
func shardUploadsFail(t *testing.T, given *Store) {
	s := given.faulty(t, given.Servers)
	s.AwaitSix(t)

	s.requireQuorumOfServices(t)
	s.requireSpreadWithoutGet(t)
	s.requireRefusalBeforeBody(t)

	for _, failure := range putFailures() {
		// Repeat with another body, because on a busy machine one more data service may time out.
		Eventually(t, 3*recoveryTimeout, func() error { return s.checkPut(t, failure) })
	}
}

// putFailure is a step of a PUT at which some data services fail, and the result that it must have.
type putFailure struct {
	step     dataRequest
	statuses map[int]int // the response of each, by the shard that it should get

	wantStatus int
	wantShards int
}

// putFailures returns the table "Who dies when, in a PUT" of walkthrough 5, and the cases of full disks.
func putFailures() []putFailure {
	const (
		dead    = gate.HangUp
		full    = http.StatusInsufficientStorage
		ok      = http.StatusOK
		refused = http.StatusServiceUnavailable
	)
	return []putFailure{
		{uploadBegin, map[int]int{0: dead}, ok, 6},
		{uploadBegin, map[int]int{0: dead, 1: dead}, ok, 6},
		{uploadBegin, map[int]int{4: full, 5: dead}, ok, 6},
		{uploadBegin, map[int]int{1: dead, 3: dead, 5: dead}, refused, 0},
		{uploadBegin, map[int]int{0: full, 2: full, 4: full}, full, 0},

		{uploadSend, map[int]int{0: dead}, ok, 5},
		{uploadSend, map[int]int{5: full}, ok, 5},
		{uploadSend, map[int]int{4: dead, 5: dead}, refused, 0},
		{uploadSend, map[int]int{0: full, 3: dead}, refused, 0},
		{uploadSend, map[int]int{0: dead, 1: dead, 2: dead}, refused, 0},

		{uploadCommit, map[int]int{2: dead}, ok, 5},
		{uploadCommit, map[int]int{1: dead, 4: dead}, refused, 4},
		{uploadCommit, map[int]int{3: dead, 4: dead, 5: dead}, refused, 3},
	}
}

// checkPut puts a new object, and returns nil if the status and the files are as failure says.
func (s *faultyStore) checkPut(t *testing.T, failure putFailure) error {
	t.Helper()
	name := NewName()
	body := NewBody(Wide)
	holders := s.plannedHolders(t, body)

	statuses := map[*cluster.Process]int{}
	for shard, status := range failure.statuses {
		statuses[holders[shard]] = status
	}
	s.set(failSome(failure.step, statuses))

	shards := slices.Sorted(maps.Keys(failure.statuses))
	what := fmt.Sprintf("a PUT in which the data services of the shards %v fail at %s", shards, failure.step)
	got, left := s.putAndList(t, name, body)
	if got.Status != failure.wantStatus {
		return fmt.Errorf("%s gets %d instead of %d: %s", what, got.Status, failure.wantStatus, got.Excerpt())
	}
	if err := s.CheckPlacement(t, body, failure.wantShards); err != nil {
		return fmt.Errorf("after %s, %w", what, err)
	}

	if got.Status == http.StatusOK {
		s.RequireObject(t, name, body)
	} else {
		RequireError(t, http.StatusNotFound, s.Get(t, name), "the GET after", what)
	}
	return checkDropped(what, left)
}

// plannedHolders returns the data service that a PUT of body asks first, for each shard. It sends a PUT
// that all of them refuse.
func (s *faultyStore) plannedHolders(t *testing.T, body []byte) [Shards]*cluster.Process {
	t.Helper()
	var first [Shards]atomic.Pointer[cluster.Process]
	s.set(func(p *cluster.Process, r *http.Request) (int, string) {
		shard, isOfBody := shardIn(r, body)
		if !isOfBody || !uploadBegin.matches(r) {
			return 0, ""
		}

		first[shard].CompareAndSwap(nil, p)
		return http.StatusServiceUnavailable, refusedByTest
	})

	got := s.Send(t, http.MethodPut, ObjectURL(s.API[0], NewName()), body)
	RequireError(t, http.StatusServiceUnavailable, got, "a PUT that all data services refuse")

	var holders [Shards]*cluster.Process
	for shard := range holders {
		holders[shard] = first[shard].Load()
	}
	return holders
}

// shardIn returns the shard of body that the path of a request names, if any.
func shardIn(r *http.Request, body []byte) (shard int, found bool) {
	number, found := strings.CutPrefix(path.Base(r.URL.Path), hash.Of(body).Hex()+".")
	if !found {
		return 0, false
	}

	shard, err := strconv.Atoi(number)
	return shard, err == nil
}

// failTwo returns a fault in which two data services accept no upload.
func failTwo(one, other *cluster.Process, status int) dataFault {
	return failSome(uploadBegin, map[*cluster.Process]int{one: status, other: status})
}

// requireSpreadWithoutGet stores six shards on four data services. The fifth comes back at once, and
// the sixth after two attempts to spread them. Each must get a shard, although no client reads the object.
func (s *faultyStore) requireSpreadWithoutGet(t *testing.T) {
	body := NewBody(Wide)
	fifth, sixth := s.Cluster.Data[0], s.Cluster.Data[1]
	s.set(failTwo(fifth, sixth, gate.HangUp))
	Eventually(t, 3*recoveryTimeout, func() error { return s.TryPut(t.Context(), s.API[0], NewName(), body) })

	var attempts atomic.Int64
	s.set(func(p *cluster.Process, r *http.Request) (int, string) {
		_, isOfBody := shardIn(r, body)
		if !isOfBody || p != sixth || !uploadBegin.matches(r) {
			return 0, ""
		}

		attempts.Add(1)
		return gate.HangUp, ""
	})
	Eventually(t, RepairTimeout, func() error {
		if n := attempts.Load(); n < 2 {
			return fmt.Errorf("the API service gives up after %d attempts to spread an object over six data services", n)
		}
		return nil
	})

	s.heal()
	Eventually(t, RepairTimeout, func() error { return s.checkOnSixServices(t.Context(), body) })
}

// requireQuorumOfServices sends six shards to four data services, and then loses one that has a single
// shard. Five shards are left, but on only three disks, so the PUT must fail.
func (s *faultyStore) requireQuorumOfServices(t *testing.T) {
	for _, step := range []dataRequest{uploadSend, uploadCommit} {
		name := NewName()
		twoAreDead := failTwo(s.Cluster.Data[0], s.Cluster.Data[1], gate.HangUp)
		s.set(firstOf([]dataFault{twoAreDead, failSingleShard(name, step)}))

		body := NewBody(Wide)
		header := http.Header{"Digest": {digest(body)}, "X-Request-Id": {name}}
		got := s.SendWith(t, http.MethodPut, ObjectURL(s.API[0], name), header, body)
		RequireError(t, http.StatusServiceUnavailable, got,
			"a PUT that has five shards on three data services after its", step.method())
		RequireError(t, http.StatusNotFound, s.Get(t, name), "the GET after a failed PUT")
	}
}

// failSingleShard returns a fault for the PUT with this request ID. The first data service that reaches
// step with only one upload fails there. A proxy sees a PATCH at its end, when all uploads have begun.
func failSingleShard(requestID string, step dataRequest) dataFault {
	var mu sync.Mutex
	numUploads := map[*cluster.Process]int{}
	hasFailed := false

	return func(p *cluster.Process, r *http.Request) (int, string) {
		if r.Header.Get("X-Request-Id") != requestID {
			return 0, ""
		}

		mu.Lock()
		defer mu.Unlock()

		if uploadBegin.matches(r) {
			numUploads[p]++
		}
		if hasFailed || numUploads[p] != 1 || !step.matches(r) {
			return 0, ""
		}

		hasFailed = true
		return gate.HangUp, ""
	}
}

// requireRefusalBeforeBody sends only the header of a PUT that no data service accepts.
func (s *faultyStore) requireRefusalBeforeBody(t *testing.T) {
	if compressing().has(s.chapter) {
		return // it reads the start of the body to choose an encoding
	}

	s.failAll(uploadBegin, gate.HangUp)
	body := NewBody(Stripe) // net/http would wait for a body below 256 KiB before it responds
	put := s.BeginPut(t, s.API[0], NewName(), body, 0)

	got, err := put.Answer(time.Minute)
	require.NoError(t, err, "a PUT that cannot succeed waits for its body")
	RequireError(t, http.StatusServiceUnavailable, got, "a PUT that cannot succeed, and has sent no body")
}

// shardDownloadsFail lets data services fail before and during a GET, and during the repair that follows.
func shardDownloadsFail(t *testing.T, given *Store) {
	s := given.faulty(t, given.Servers)

	s.requireRepairOnFourDisks(t)
	s.requireGetBeforeRepair(t)
	s.requireReadAroundDeaths(t)
	s.heal()

	// Repeat these, because on a busy machine a locate may time out once more, or a GET may miss the damage.
	name, body := s.PutApart(t, Wide)
	Eventually(t, 3*recoveryTimeout, func() error { return s.checkSecondLocate(t, name, body) })
	Eventually(t, RepairTimeout, func() error { return s.checkJustKilled(t) })
}

// requireRepairOnFourDisks corrupts a shard while two other disks are full. The repair must replace it.
// It must not put the lost shard of a full disk next to another one.
func (s *faultyStore) requireRepairOnFourDisks(t *testing.T) {
	name, body := s.PutApart(t, Wide)
	files := s.ShardFiles(body)
	intact, err := os.ReadFile(files[0])
	require.NoError(t, err)

	s.set(failTwo(s.OwnerOf(t, files[4]), s.OwnerOf(t, files[5]), http.StatusInsufficientStorage))
	flip(t, files[0], 100)
	require.NoError(t, os.Remove(files[5]))

	Eventually(t, RepairTimeout, func() error { // a GET skips the shard if its data service is slow
		s.RequireObject(t, name, body)
		return hasLine(s.Cluster.API[0], "msg=repaired", "hash="+hash.Of(body).Hex())
	})
	requireFile(t, files[0], intact)
	require.Empty(t, s.ShardFiles(body)[5], "a repair gives a data service a second shard")
}

// requireGetBeforeRepair holds back the uploads of a repair until the GET that starts it has ended. If
// the GET waited, they would time out, and the shard would stay corrupt.
func (s *faultyStore) requireGetBeforeRepair(t *testing.T) {
	// Repeat with another body, because a GET skips the shard if its data service is slow.
	Eventually(t, RepairTimeout, func() error {
		s.heal()
		body := NewBody(Wide)
		name, files, contents := s.PutShards(t, body)
		flip(t, files[0], 100)

		duringGet, endGet := context.WithCancel(t.Context())
		defer endGet()
		s.set(func(_ *cluster.Process, r *http.Request) (int, string) {
			if uploadBegin.matches(r) {
				<-duringGet.Done()
			}
			return 0, ""
		})
		s.RequireObject(t, name, body)
		endGet()

		return poll(rereadAfter, func() error { return s.checkShardFiles(body, contents) })
	})
}

// failDownloads returns a fault in which respond gives the status for each download of a shard of body.
func failDownloads(body []byte, respond func(ctx context.Context, shard int) (status int)) dataFault {
	return func(_ *cluster.Process, r *http.Request) (int, string) {
		shard, isOfBody := shardIn(r, body)
		if !isOfBody || !fileDownload.matches(r) {
			return 0, ""
		}
		return respond(r.Context(), shard), refusedByTest
	}
}

// requireReadAroundDeaths lets data services die after they have reported their shards. A GET must
// survive two, and get 503 with three.
func (s *faultyStore) requireReadAroundDeaths(t *testing.T) {
	s.heal()
	name, body := s.PutApart(t, Wide)
	kill := func(shards ...int) {
		s.set(failDownloads(body, func(_ context.Context, shard int) int {
			if slices.Contains(shards, shard) {
				return gate.HangUp
			}
			return 0
		}))
	}

	kill(0, 4) // the first replacement fails too
	s.RequireObject(t, name, body)

	kill(0, 3, 5)
	RequireError(t, http.StatusServiceUnavailable, s.Get(t, name), "a GET in which three data services die")
}
