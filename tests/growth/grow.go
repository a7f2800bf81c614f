package growth

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/cluster"
)

// moveTimeout is how long all moves of a test may take on a busy machine.
const moveTimeout = 3 * time.Minute

// report is the part of maintenance's report that is about homes.
type report struct {
	AtHome                              bool
	Moving, MoveSeconds, Moved, Surplus int64
	Repaired, OnFive                    int64
	Redundant                           bool
	Blocked, StoreID                    string
	Waiting                             []string
	DataServices                        map[string]suite.Usage

	MayFail       int
	DomainMayFail bool
	Domains       map[string]suite.StopSafety
	Problems      []suite.Problem
	Lost          []suite.Lost
}

// await waits until the report is as wanted.
func await(t *testing.T, s *suite.Store, what string, wanted func(report) bool) (r report) {
	t.Helper()
	suite.Eventually(t, moveTimeout, func() error {
		got, err := s.Do(t.Context(), http.MethodGet, s.Cluster.Maintenance.URL()+"/report", nil)
		r = report{}
		if err == nil && (json.Unmarshal(got.Body, &r) != nil || !wanted(r)) {
			err = fmt.Errorf("waiting for %s: %s", what, got.Body)
		}
		return err
	})
	return r
}

// awaitHome waits until the report lists n data services, and every shard is at home.
func awaitHome(t *testing.T, s *suite.Store, n int) report {
	t.Helper()
	return await(t, s, "all shards at home", func(r report) bool { return r.AtHome && len(r.DataServices) == n })
}

func add(t *testing.T, s *suite.Store, env ...string) *cluster.Process {
	t.Helper()
	p, err := s.Cluster.AddData(s.NewAddress(t), env...)
	require.NoError(t, err)
	t.Cleanup(p.Kill) // before its port is released
	require.NoError(t, p.AwaitHealthy(t.Context()))
	return p
}

func restartWith(t *testing.T, p *cluster.Process, env ...string) {
	t.Helper()
	require.NoError(t, p.Stop())
	p.Env = append(p.Env, env...)
	require.NoError(t, p.Start())
	require.NoError(t, p.AwaitHealthy(t.Context()))
}

func rack(i int) string { return fmt.Sprint("FAILURE_DOMAIN=rack", i%3) }

// holders returns the numbers of the data services that have each shard file of the objects.
func holders(t *testing.T, s *suite.Store) map[string][]int {
	t.Helper()
	held := map[string][]int{}
	for i, p := range s.Cluster.Data {
		for _, file := range s.ObjectFiles(t, p) {
			held[filepath.Base(file)] = append(held[filepath.Base(file)], i)
		}
	}
	return held
}

// holds reports whether a data service has n shards of objects, on its disk and in the report.
func (r report) holds(t *testing.T, s *suite.Store, p *cluster.Process, n int) bool {
	t.Helper()
	return s.IsCount(t, r.DataServices[p.Address].Shards, n, suite.Shards) && len(s.ObjectFiles(t, p)) == n
}

// forKills returns settings for a test that kills maintenance. From chapter 12 on, that may leave half a segment. Like
// the shards of a failed PUT, it would keep a retiring disk from becoming empty for a day.
func forKills(s *suite.Store, env ...string) []string {
	if s.Chapter() >= 12 {
		return append(env, "UPLOAD_AGE=1ms")
	}
	return env
}

// requireInRacks checks that each object has each of its shards once, and at most two in a rack.
func requireInRacks(t *testing.T, s *suite.Store, objects map[string][]byte) {
	t.Helper()
	held := holders(t, s)
	for name, body := range objects {
		var racks [3]int
		for shard := range suite.Shards {
			for _, i := range held[filepath.Base(s.ShardFile("", body, shard))] {
				racks[i%3]++
			}
		}
		require.Equal(t, s.ShardCount(body), racks[0]+racks[1]+racks[2], "shard files of %s", name)
		require.LessOrEqual(t, max(racks[0], racks[1], racks[2]), 2, "shards of %s in one rack", name)
	}
}

// lock is a mutex that may be held across a request. Waiting for a sync.Mutex would stop simulated time.
type lock chan struct{}

func newLock() lock { return make(lock, 1) }

func (l lock) Lock()   { l <- struct{}{} }
func (l lock) Unlock() { <-l }

// load puts and gets objects of all sizes through both API services. No request may fail.
type load struct {
	store *suite.Store
	stop  func()

	// A test holds killing[i] while it kills API service i, and streaming while it kills a whole rack: a PUT that is
	// streaming cannot replace two data services that die in the middle, and returns 503 as in chapter 5.
	killing   [2]lock
	streaming [2]lock

	mu         sync.Mutex
	objects    map[string][]byte
	names      []string
	gets, puts int
}

func startLoad(t *testing.T, s *suite.Store, objects int) *load {
	l := &load{
		store:     s,
		killing:   [2]lock{newLock(), newLock()},
		streaming: [2]lock{newLock(), newLock()},
		objects:   map[string][]byte{},
	}
	for i := range objects {
		require.NoError(t, l.put(i%2, suite.Wide))
	}
	ctx, cancel := context.WithCancel(t.Context())
	var working sync.WaitGroup
	for api := range l.killing {
		working.Go(func() {
			for ctx.Err() == nil && assert.NoError(t, l.step(api)) {
				time.Sleep(20 * time.Millisecond) // leaves the processors to the store
			}
		})
	}
	l.stop = func() { cancel(); working.Wait() }
	t.Cleanup(l.stop)
	return l
}

func (l *load) step(api int) error {
	l.killing[api].Lock()
	defer l.killing[api].Unlock()
	switch n := rand.IntN(60); n {
	case 0:
		l.streaming[api].Lock()
		defer l.streaming[api].Unlock()
		return l.put(api, 1<<20+1)
	case 1, 2, 3:
		return l.put(api, []int{100, 10_000, 100_000}[n-1])
	}
	l.mu.Lock()
	name := l.names[rand.IntN(len(l.names))]
	body := l.objects[name]
	l.gets++
	l.mu.Unlock()
	return l.store.TryGet(context.Background(), l.store.API[api], name, body)
}

func (l *load) put(api, size int) error {
	name, body := suite.NewName(), suite.NewBody(size)
	if err := l.store.TryPut(context.Background(), l.store.API[api], name, body); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.objects[name], l.names, l.puts = body, append(l.names, name), l.puts+1
	return nil
}

// goOn waits for n more PUTs, or until a request has failed.
func (l *load) goOn(t *testing.T, n int) {
	t.Helper()
	puts := func() int { l.mu.Lock(); defer l.mu.Unlock(); return l.puts }
	want := puts() + n
	require.Eventually(t, func() bool { return puts() >= want || t.Failed() }, moveTimeout, 10*time.Millisecond)
}

func (l *load) stored() map[string][]byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	return maps.Clone(l.objects)
}

// inThreeRacks starts six data services in three racks, and a load. There are 150 objects, or 2,000 in the long form.
func inThreeRacks(t *testing.T, s *suite.Store, env ...string) (*suite.Store, *load) {
	s = s.Another(t, func(cfg *cluster.Config) {
		cfg.Env = append(append(cfg.Env, "ORPHAN_AGE=8s", "DEAD_AGE=2s"), env...)
		for i := range cfg.DataServices {
			cfg.DataEnv = append(cfg.DataEnv, []string{rack(i)})
		}
	})
	objects := 150
	if suite.IsLong() {
		objects = 2000
	}
	return s, startLoad(t, s, objects)
}

// storeGrows grows a store from six to nine data services under load, and then shrinks it.
func storeGrows(t *testing.T, s *suite.Store) {
	s, l := inThreeRacks(t, s)
	for i := range 3 {
		add(t, s, rack(i))
	}
	before := l.stored()
	r := awaitHome(t, s, 9)
	requireInRacks(t, s, before)
	var shards []float64
	total := 0.0
	for _, p := range s.Cluster.Data {
		n := float64(r.DataServices[p.Address].Shards)
		shards, total = append(shards, n), total+n
	}
	t.Logf("shards on nine data services: %v; %d moved", shards, r.Moved)
	for _, n := range shards {
		require.InEpsilon(t, total/9, n, map[bool]float64{true: 0.05, false: 0.3}[suite.IsLong()])
	}
	shrink(t, s, l, func() {})
}

// shrink retires one of nine data services and kills another for good. When all shards are at home, it kills a rack.
// meanwhile runs while shards move.
func shrink(t *testing.T, s *suite.Store, l *load, meanwhile func()) {
	retired, dead := s.Cluster.Data[0], s.Cluster.Data[1]
	restartWith(t, retired, "WEIGHT=0")
	meanwhile()
	await(t, s, "an empty disk", func(r report) bool { return r.DataServices[retired.Address].State == "empty" })
	files, err := suite.StoredFiles(retired.Root)
	require.NoError(t, errors.Join(err, retired.Stop()))
	require.Empty(t, files)
	dead.Kill()
	require.NoError(t, os.RemoveAll(dead.Root))
	meanwhile()
	before := l.stored()
	awaitHome(t, s, 7)
	requireInRacks(t, s, before)

	l.streaming[0].Lock()
	l.streaming[1].Lock()
	for _, i := range []int{2, 5, 8} {
		s.Cluster.Data[i].Kill()
	}
	l.streaming[0].Unlock()
	l.streaming[1].Unlock()
	l.goOn(t, 10)
	l.stop()
	require.NoError(t, s.GetAll(t, l.objects))
	t.Logf("%d PUTs and %d GETs", l.puts, l.gets)
}

// hideMap restarts an API service behind a proxy. It keeps its current map until show is called.
func hideMap(t *testing.T, s *suite.Store, api *cluster.Process) (show func()) {
	t.Helper()
	proxy, set := s.Gates.HTTP(t, s.Servers.URLs().Elasticsearch)
	restartWith(t, api, "ES_SERVER="+proxy)
	t.Cleanup(api.Kill) // before the proxy stops
	set(func(r *http.Request, _ string) (int, string) {
		if strings.HasSuffix(r.URL.Path, "/_doc/map") {
			return http.StatusForbidden, "{}"
		}
		return 0, ""
	})
	return func() { set(nil) }
}

// storeGrowsInChaos adds data services to a store with two maintenance programs, and an API service that cannot read
// the map. While shards move, it kills a process of each kind.
func storeGrowsInChaos(t *testing.T, s *suite.Store) {
	s, l := inThreeRacks(t, s, forKills(s, "MOVE_RATE=8000000")...)
	second := s.SecondMaintenance(t)
	l.killing[1].Lock()
	showMap := hideMap(t, s, s.Cluster.API[1])
	l.killing[1].Unlock()
	t.Cleanup(l.stop) // before that API service stops
	next := 3
	chaos := func() {
		before := await(t, s, "a report", func(report) bool { return true })
		await(t, s, "moves", func(r report) bool { return r.Moved+r.Repaired != before.Moved+before.Repaired })
		for _, p := range []*cluster.Process{s.Cluster.Data[next], s.Cluster.Maintenance, s.Cluster.Data[next+3], second} {
			p.Kill()
			restartWith(t, p)
			l.goOn(t, 2) // a PUT needs five of its six data services from its first byte to its last
		}
		l.killing[0].Lock()
		defer l.killing[0].Unlock()
		s.Cluster.API[0].Kill()
		restartWith(t, s.Cluster.API[0])
		next++
	}
	for i := range 3 {
		add(t, s, rack(i))
	}
	chaos()
	await(t, s, "removals", func(r report) bool { return r.Surplus > 50 })
	shrink(t, s, l, func() {
		chaos()
		if next == 6 {
			showMap() // as long as it uses old homes, not all shards are at home
		}
	})
}
