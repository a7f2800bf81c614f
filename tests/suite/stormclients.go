package suite

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"time"

	"gostore/common/hash"
)

// Writers are the ordinary clients of a storm. They store objects in every way, and delete most of
// them. They are safe for concurrent use.
type Writers struct {
	// NewBody returns the content of a small object. It starts as the function with this name.
	NewBody func(size int) []byte

	store   *Store
	ways    []Way
	losses  *Losses
	maxSize int // of most objects

	mu      sync.Mutex
	written []Written
	keptBy  []int // the number of kept objects for each way
	failed  int
}

// Written is an object whose write was acknowledged.
type Written struct {
	Name   string
	Hash   hash.Hash
	Way    int // its position in the list
	Stored Period
	IsKept bool // no client deletes it
}

// NewWriters returns clients that use these ways. They allow for losses.
func NewWriters(s *Store, ways []Way, losses *Losses) *Writers {
	return &Writers{NewBody: NewBody, store: s, ways: ways, losses: losses, maxSize: 3100, keptBy: make([]int, len(ways))}
}

// Act stores an object, and either keeps it, or reads and deletes it. A failed request is not an error.
func (w *Writers) Act(ctx context.Context, random *rand.Rand) error {
	way := random.IntN(len(w.ways))
	isKept := random.IntN(5) == 0
	body := w.NewBody(100 + random.IntN(w.maxSize-100))
	if random.IntN(40) == 0 {
		body = newLargeBody()
	}

	began := time.Now()
	name, err := w.ways[way](ctx, body)
	if err != nil {
		w.noteFailure()
		return nil
	}

	w.note(Written{Name: name, Hash: hash.Of(body), Way: way, Stored: PeriodSince(began), IsKept: isKept})
	if isKept {
		return nil
	}

	url := ObjectURL(w.store.API[random.IntN(len(w.store.API))], name)
	got, err := w.store.Do(ctx, http.MethodGet, url, nil)
	isWrong := err == nil && got.Status < 500 && !bytes.Equal(got.Body, body)
	if isWrong && !w.losses.MayInclude(PeriodSince(began)) {
		return fmt.Errorf("GET %s: %d with %d bytes, not the %d that were put",
			name, got.Status, len(got.Body), len(body))
	}

	_, _ = w.store.Do(ctx, http.MethodDelete, url, nil) // if this fails, the test deletes the object at its end
	return nil
}

func (w *Writers) note(object Written) {
	w.mu.Lock()
	defer w.mu.Unlock()

	w.written = append(w.written, object)
	if object.IsKept {
		w.keptBy[object.Way]++
	}
}

func (w *Writers) noteFailure() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.failed++
}

// Written returns all objects so far.
func (w *Writers) Written() []Written {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.written)
}

// kept returns the hashes of the kept objects, by their names.
func (w *Writers) kept() map[string]hash.Hash {
	hashes := map[string]hash.Hash{}
	for _, object := range w.Written() {
		if object.IsKept {
			hashes[object.Name] = object.Hash
		}
	}
	return hashes
}

// Counts returns how many objects were kept in each way, and how many writes have failed.
func (w *Writers) Counts() (keptBy []int, failed int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.keptBy), w.failed
}

// Period is the time from a request to its response, or any other span of time.
type Period struct {
	Began time.Time
	Ended time.Time
}

// PeriodSince returns the period that ends now.
func PeriodSince(began time.Time) Period { return Period{Began: began, Ended: time.Now()} }

// Precedes reports whether p has ended before other began.
func (p Period) Precedes(other Period) bool { return p.Ended.Before(other.Began) }

// Losses are the periods in which a store promises nothing, because it loses its index. Each goes
// from journal.complete to the end of the recovery. The recovery may lose the changes in it, and
// reads may see an empty index. The zero value has none. It is safe for concurrent use.
type Losses struct {
	mu      sync.Mutex
	periods []Period // Ended is zero until the recovery
}

// Begin notes that the index is about to be lost. Call end after the recovery.
func (l *Losses) Begin(complete time.Time) (end func()) {
	l.mu.Lock()
	defer l.mu.Unlock()

	i := len(l.periods)
	l.periods = append(l.periods, Period{Began: complete})

	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.periods[i].Ended = time.Now()
	}
}

// MayInclude reports whether a loss may affect what a client has done or seen in a period.
func (l *Losses) MayInclude(p Period) bool {
	l.mu.Lock()
	defer l.mu.Unlock()

	for _, lost := range l.periods {
		wasOver := !lost.Ended.IsZero() && lost.Precedes(p)
		if !wasOver && !p.Precedes(lost) {
			return true
		}
	}
	return false
}

// NewRandom returns a generator that is safe for concurrent use.
func NewRandom(seed uint64) *rand.Rand {
	return rand.New(&lockedSource{source: rand.NewPCG(seed, 0)})
}

type lockedSource struct {
	mu     sync.Mutex
	source rand.Source
}

func (s *lockedSource) Uint64() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.source.Uint64()
}
