package server

import (
	"errors"
	"flag"
	"io/fs"
	"math/rand/v2"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// storm causes faults in a store, while a crowd works with it.
type storm struct {
	*store
	writers *crowd
	random  *rand.Rand

	// victim is the only disk whose shards are damaged. A write needs five shards, so a second one
	// could destroy an object.
	victim string
}

// TestStorm kills the server, damages shards and fills the disk, while the collector runs. No client
// may ever read anything but what it has written last. In the end, the store must be able to lose its
// index and two more disks.
func TestStorm(t *testing.T) {
	slow(t)
	random := newRandom(t)
	store := newSmallStore(t, 400, "ORPHAN_AGE=10s")
	writers := newCrowd(store.startFilled(), random)
	s := storm{store: store, writers: writers, random: random, victim: store.path("disks/1")}

	faults := []func(){s.crash, s.crashTwice, s.damageShards, s.runOutOfSpace, s.crashWithoutSpace}
	end := time.Now().Add(flag.Lookup("storm").Value.(flag.Getter).Get().(time.Duration))
	count := 0

	writers.during(func() {
		for time.Now().Before(end) && !t.Failed() {
			for _, i := range random.Perm(len(faults)) {
				writers.awaitChanges(1 + random.IntN(100))
				faults[i]()
				count++
			}
		}
		writers.awaitChanges(1)
	})
	t.Logf("%d faults; %d changes were acknowledged, and %d got 507", count, writers.acknowledged.Load(), writers.refused.Load())

	s.awaitLog(ready)
	s.scan()
	writers.requireModel()
	s.stop()

	for _, name := range []string{"index", "disks/2", "disks/3"} {
		require.NoError(t, os.RemoveAll(s.path(name)))
	}
	s.admin("recover")
	s.start()
	writers.requireModel()
	s.client().requireFilled()
}

func (s storm) crash() {
	s.kill()
	s.launch(nil)
}

// crashTwice also kills the next start.
func (s storm) crashTwice() {
	s.crash()
	time.Sleep(time.Duration(s.random.Int64N(int64(2 * time.Second)))) // it only chooses the moment
	s.crash()
}

func (s storm) runOutOfSpace() {
	filler := s.fillDisk()
	s.awaitRefusals()
	require.NoError(s.t, os.Remove(filler))
}

func (s storm) crashWithoutSpace() {
	filler := s.fillDisk()
	s.crash()
	s.awaitRefusals()
	require.NoError(s.t, os.Remove(filler))
}

func (s storm) awaitRefusals() {
	goal := s.writers.refused.Load() + 10
	await(s.t, "507", func() bool { return s.writers.refused.Load() >= goal })
}

// damageShards removes, cuts or changes a third of the victim's shards.
func (s storm) damageShards() {
	random := rand.New(rand.NewPCG(s.random.Uint64(), 0)) // the number of shards must not change later faults

	for _, path := range shardsOf(s.t, s.victim) {
		var err error
		switch random.IntN(9) {
		case 0:
			err = os.Remove(path)
		case 1:
			err = os.Truncate(path, random.Int64N(60))
		case 2:
			err = overwrite(path, random.Int64N(200))
		}
		if !errors.Is(err, fs.ErrNotExist) { // the collector was faster
			require.NoError(s.t, err)
		}
	}
}

func overwrite(path string, offset int64) error {
	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = file.WriteAt([]byte("damage"), offset)
	return errors.Join(err, file.Close())
}
