package suite

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/common/service"
	"gostore/tools/cluster"
)

const (
	stormTime    = 5 * time.Minute
	stormClients = 10

	// stormUnchanged is more than twice the writes between two sweeps, so they follow the changes. On a
	// slow machine, every sweep of the storm may be cut short. Then that is all its writes, some 20,000.
	stormUnchanged = 100_000
)

// storm lets clients store objects in every way, and delete most of them. Meanwhile processes are killed and frozen,
// disks fill up, bits flip, and the broker and Elasticsearch restart. Afterwards maintenance alone must restore every
// shard, and remove every orphan. It needs MAINTENANCE_FORCE, because so many PUTs fail that their orphans may be more
// than a tenth of this small store.
func (ways Ways) storm(t *testing.T, s *Store, guests []NewGuest) {
	if !IsLong() {
		t.Skip("takes six minutes: run it with -long")
	}
	s = s.Another(t, func(cfg *cluster.Config) {
		s.addDataService(t, cfg, "ORPHAN_AGE=6s", "UPLOAD_AGE=15s", "DEAD_AGE=3s", "KEEP_VERSIONS=1",
			"SCAN_INTERVAL=20s", "SCAN_RATE=1000000000", "MAINTENANCE_FORCE=1000000")
		for i := range cfg.DataServices {
			mountTmpfs(t, filepath.Join(cfg.Dir, strconv.Itoa(i+1)), diskSize)
		}
	})
	s.RestartMaintenance(t, "ORPHAN_AGE=2s") // the pause between two passes
	if journaling().has(s.chapter) {
		s.AddUnchangedNames(t, stormUnchanged)
		s.AwaitJournal(t)
		s.ForceFullSweep(t) // or they would count as changes
	}
	w := ways.newWeather(t, s)
	for _, newGuest := range guests {
		w.guests = append(w.guests, newGuest(t, s))
	}
	halftime := time.Now().Add(stormTime / 2)
	w.rage(t)
	keptBy, failed := w.writers.Counts()
	t.Logf("objects kept in each way: %v; %d failed writes; %d flipped bits", keptBy, failed, len(w.flipped))
	require.NotContains(t, keptBy, 0)

	s.stopAPIServices(t) // only maintenance repairs
	require.NoError(t, s.Cluster.Resume(t.Context()))
	w.awaitRepairs(t)
	t.Logf("%+v", s.awaitReport(t, "calm", func(m Maintenance) bool { return m.Redundant && m.Stopped == "" }))
	for name, want := range w.writers.kept() {
		got := s.Get(t, name)
		require.Equal(t, http.StatusOK, got.Status, name)
		require.Equal(t, want, hash.Of(got.Body), name)
	}
	for _, guest := range w.guests {
		guest.Leave(t)
	}
	if journaling().has(s.chapter) {
		s.RequireNothingMissed(t, halftime) // at least the second half was swept by changes
	}
	s.requireNoOrphans(t)
}

// Guest is a further kind of client in a storm, with checks of its own.
type Guest interface {
	// Run uses the store until ctx is done. A failed request is not an error, but a broken promise is.
	Run(ctx context.Context) error
	// Leave checks the store after the storm. It leaves nothing that a DELETE or a pass would not remove.
	Leave(t *testing.T)
}

// NewGuest prepares a Guest, before the first fault.
type NewGuest func(t *testing.T, s *Store) Guest

// weather is the state of a storm.
type weather struct {
	*Store
	writers *Writers
	guests  []Guest
	flipped map[string]flipped // by hash in hex
}

// flipped is a shard file, where it was damaged, and its bytes afterwards.
type flipped struct {
	file    string
	offset  int
	corrupt []byte
}

func (ways Ways) newWeather(t *testing.T, s *Store) *weather {
	return &weather{Store: s, writers: NewWriters(s, ways(t, s), &Losses{}), flipped: map[string]flipped{}}
}

// startClients lets n clients and the guests use the store. stop waits for them, and may be called again.
func (w *weather) startClients(t *testing.T, n int) (stop func()) {
	random := NewRandom(rand.Uint64())
	clients := service.NewGroup(t.Context())
	for range n {
		clients.Go(func(ctx context.Context) {
			for ; ctx.Err() == nil; PauseUpTo(ctx, 400*time.Millisecond) {
				if err := w.writers.Act(ctx, random); err != nil {
					t.Error(err)
				}
			}
		})
	}
	for _, guest := range w.guests {
		clients.Go(func(ctx context.Context) {
			if err := guest.Run(ctx); err != nil {
				t.Error(err)
			}
		})
	}
	return clients.Stop
}

// rage runs the clients, and injects up to three faults at a time.
func (w *weather) rage(t *testing.T) {
	stopClients := w.startClients(t, stormClients)
	defer stopClients()

	ctx, cancel := context.WithTimeout(t.Context(), stormTime)
	defer cancel()
	for round := 0; ctx.Err() == nil; round++ {
		w.flipBits(t)
		all := shuffled(w.Cluster.All())
		t.Logf("%s: kill %s, freeze %s", time.Now().Format(time.TimeOnly), all[0].Name, all[1].Name)
		all[0].Kill()
		PauseUpTo(ctx, time.Second)
		end := w.thirdFault(t, round)
		PauseUpTo(ctx, time.Second)
		require.NoError(t, all[1].Freeze())
		PauseUpTo(ctx, 8*time.Second) // sometimes longer than ORPHAN_AGE
		end()
		for _, p := range all[1:] {
			require.NoError(t, p.Thaw(), "it has crashed")
		}
		require.NoError(t, w.Cluster.Resume(t.Context()))
		PauseUpTo(ctx, 5*time.Second)
	}
}

// thirdFault stops the broker or Elasticsearch, or fills some disks.
func (w *weather) thirdFault(t *testing.T, round int) (end func()) {
	switch round % 4 {
	case 1:
		return w.stopBroker(t)
	case 3:
		return w.stopElasticsearch(t)
	default:
		return w.fillDisks(t)
	}
}

func (w *weather) stopBroker(t *testing.T) (end func()) {
	w.Inject(t, w.Servers.StopBroker(t.Context()))
	return func() { require.NoError(t, w.Servers.StartBroker(t.Context())) }
}

func (w *weather) stopElasticsearch(t *testing.T) (end func()) {
	w.Inject(t, w.Servers.StopElasticsearch(t.Context()))
	return func() { require.NoError(t, w.Servers.StartElasticsearch(t.Context())) }
}

// fillDisks fills up to three random disks.
func (w *weather) fillDisks(t *testing.T) (end func()) {
	return fillAll(t, shuffled(w.Cluster.Data)[:1+rand.IntN(3)])
}

func fillAll(t *testing.T, disks []*cluster.Process) (end func()) {
	var frees []func()
	for _, p := range disks {
		t.Logf("fill %s", p.Name)
		frees = append(frees, Fill(t, p))
	}
	return func() {
		for _, free := range frees {
			free()
		}
	}
}

// flipBits damages one in twenty blobs, but none twice, because a PUT promises only five shards.
func (w *weather) flipBits(t *testing.T) {
	for content, files := range w.shardsOnDisk(t) {
		if _, done := w.flipped[content]; done || rand.IntN(20) > 0 {
			continue
		}
		file := files[rand.IntN(len(files))]
		shard, err := os.ReadFile(file)
		if err == nil {
			at := rand.IntN(len(shard))
			shard[at] ^= 1
			w.flipped[content], err = flipped{file, at, shard}, Flip(file, at)
		}
		if !errors.Is(err, fs.ErrNotExist) { // maintenance may just have removed it
			require.NoError(t, err)
		}
	}
}

// checkFlipped returns nil if every damaged file has been replaced or removed. Without a plan, a surplus
// copy stays even if it is corrupt.
func (w *weather) checkFlipped(t *testing.T) error {
	copies := map[string]int{}
	for _, file := range w.ObjectFiles(t, w.Cluster.Data...) {
		copies[filepath.Base(file)]++
	}

	for _, f := range w.flipped {
		if copies[filepath.Base(f.file)] > 1 && !planning().has(w.chapter) {
			continue
		}
		if now, err := os.ReadFile(f.file); err == nil && bytes.Equal(now, f.corrupt) {
			return &blobError{files: []string{f.file}, problem: "still has a corrupt file"}
		}
	}
	return nil
}

// requireNoOrphans deletes all objects. Any shard that stays is an orphan, whatever maintenance believes.
func (s *Store) requireNoOrphans(t *testing.T) {
	t.Helper()
	s.AwaitPasses(t, 1) // it refreshes the index
	versions, err := s.Versions(t.Context(), s.API[0], "")
	require.NoError(t, err)
	for _, v := range versions {
		if v.Hash != "" {
			require.Less(t, s.Send(t, http.MethodDelete, ObjectURL(s.API[0], v.Name), nil).Status, 500)
		}
	}
	s.AwaitMaintenance(t, func(m Maintenance) error {
		if left := s.shardsOnDisk(t); len(left) > 0 {
			return fmt.Errorf("%d orphans are left: %v; report: %+v", len(left), left, m)
		}
		return nil
	})
}

// PauseUpTo waits for a random time between two faults or requests.
func PauseUpTo(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(rand.N(d)):
	}
}

// shuffled returns the processes in a random order.
func shuffled(processes []*cluster.Process) []*cluster.Process {
	all := slices.Clone(processes)
	rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all
}
