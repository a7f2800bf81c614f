package server

import (
	"context"
	"crypto/sha256"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// newRandom returns the choices of a test, by the flag -seed.
func newRandom(t *testing.T) *rand.Rand {
	seed := flag.Lookup("seed").Value.(flag.Getter).Get().(uint64)
	if seed == 0 {
		seed = rand.Uint64()
	}
	t.Log("-seed", seed)
	return rand.New(rand.NewPCG(seed, 0))
}

// state is the SHA-256 of an object, or zero if it does not exist.
type state [sha256.Size]byte

// writer is a client with keys of its own, and the model of what they may contain. After an
// acknowledged change that is one state. Each failed change adds another, until a read decides.
type writer struct {
	client
	random   *rand.Rand
	prefix   string
	possible map[string][]state
}

// crowd is writers that work concurrently.
type crowd struct {
	t            *testing.T
	writers      []*writer
	acknowledged atomic.Int64 // changes
	refused      atomic.Int64 // changes that got 507
}

func newCrowd(c client, random *rand.Rand) *crowd {
	all := &crowd{t: c.t}
	for i := range 4 {
		all.writers = append(all.writers, &writer{
			client:   c,
			random:   rand.New(rand.NewPCG(random.Uint64(), 0)),
			prefix:   fmt.Sprintf("writer%d/", i),
			possible: map[string][]state{},
		})
	}
	return all
}

// during lets the writers work while a function runs.
func (c *crowd) during(faults func()) {
	ctx, cancel := context.WithCancel(c.t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()

	for _, w := range c.writers {
		running.Go(func() {
			for ctx.Err() == nil {
				c.step(w)
			}
		})
	}
	faults()
}

func (c *crowd) step(w *writer) {
	key := fmt.Sprint(w.prefix, w.random.IntN(25))
	if w.possible[key] == nil {
		w.possible[key] = []state{{}}
	}

	var err error
	if w.random.IntN(3) == 0 {
		err = w.check(key)
	} else if err = w.change(key); err == nil {
		c.acknowledged.Add(1)
	}

	if statusOf(err) == http.StatusInsufficientStorage {
		c.refused.Add(1)
	}
	if err != nil {
		time.Sleep(20 * time.Millisecond) // back off, as a client does
	}
}

// awaitChanges waits until so many further changes are acknowledged.
func (c *crowd) awaitChanges(count int) {
	c.t.Helper()
	first := c.acknowledged.Load()
	for i := range int64(count) { // with a timeout for each, so that a busy machine may take its time
		await(c.t, "an acknowledged change", func() bool { return c.acknowledged.Load() > first+i })
	}
}

// requireModel reads all keys and lists them, while no writer works.
func (c *crowd) requireModel() {
	c.t.Helper()
	for _, w := range c.writers {
		var want, listed []string
		for key := range w.possible {
			require.NoError(c.t, w.check(key), key)
			if w.possible[key][0] != (state{}) {
				want = append(want, key)
			}
		}

		for object := range w.ListObjectsIter(c.t.Context(), bucket, minio.ListObjectsOptions{Prefix: w.prefix}) {
			require.NoError(c.t, object.Err)
			listed = append(listed, object.Key)
		}
		require.ElementsMatch(c.t, want, listed)
	}
}

// change stores or deletes an object.
func (w *writer) change(key string) error {
	var next state
	var err error
	if w.random.IntN(4) == 0 {
		err = w.remove(key)
	} else {
		data := w.chooseContent()
		next = sha256.Sum256(data)
		err = w.put(key, data)
	}

	if err == nil {
		w.possible[key] = nil
	}
	w.possible[key] = append(w.possible[key], next)
	return err
}

// chooseContent often repeats itself, so that a write shares its blob with one that is being removed.
func (w *writer) chooseContent() []byte {
	sizes := []int{0, 100, 100, 10_000, 10_000, 50_000, 50_000, 700_000}
	return content(fmt.Sprint(w.random.IntN(200)), sizes[w.random.IntN(len(sizes))])
}

// check reads an object, and compares it with the model. It returns an error if the read has failed.
func (w *writer) check(key string) error {
	var found state
	data, err := w.get(key)
	if err == nil {
		found = sha256.Sum256(data)
	} else if statusOf(err) != http.StatusNotFound {
		return err
	}

	assert.True(w.t, slices.Contains(w.possible[key], found), "%s is %x, but should be one of %x", key, found, w.possible[key])
	w.possible[key] = []state{found}
	return nil
}
