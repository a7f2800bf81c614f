// Package buckets has what the S3 API and maintenance both know about buckets, and about the
// versions in them.
package buckets

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"gostore/chapter10/es"
)

// Bucket has the settings of a bucket. The objects in it are those whose names begin with BUCKET/.
type Bucket struct {
	ID         string // distinguishes it from earlier and later buckets with the same name
	Created    time.Time
	Owner      string
	Versioning string // "Enabled", "Suspended", or "" if it was never enabled

	// Deleting is a random mark, which a request sets before it deletes the bucket. A concurrent PUT
	// clears the mark, and that cancels the deletion.
	Deleting string `json:",omitempty"`
}

// Exists reports whether b is not the zero value.
func (b Bucket) Exists() bool { return !b.Created.IsZero() }

// Is reports whether b exists and is the same bucket as other, even if its settings have changed.
func (b Bucket) Is(other Bucket) bool { return b.Exists() && b.ID == other.ID }

// MaxAge is how long an API service caches the buckets. Other API services see a change within this
// time.
const MaxAge = time.Second

// AwaitCaches returns when no program uses settings any longer that were replaced before the call.
func AwaitCaches() { time.Sleep(MaxAge) }

// Store reads and changes buckets and their versions. It caches the one Elasticsearch document that
// contains the settings of all buckets, and fetches it again only when it has changed.
type Store struct {
	Metadata *es.Client

	changing  sync.Mutex // one change at a time, because concurrent ones would fail and retry
	reads     sharedCall[snapshot]
	refreshes sharedCall[struct{}]

	mu        sync.Mutex
	cache     snapshot
	cachedAt  time.Time // start of the last read that filled or confirmed the cache
	changedAt time.Time // when this service last changed the document
}

// allBuckets is the content of the document.
type allBuckets struct {
	Buckets map[string]Bucket `json:"buckets"`
}

// snapshot is one state of the document. Requests share it, so it is never modified.
type snapshot struct {
	buckets  map[string]Bucket
	document *es.Document // nil before the first read
}

// All returns the buckets that Elasticsearch has now. The caller must not modify them.
func (s *Store) All(ctx context.Context) (map[string]Bucket, error) {
	current, err := s.read(ctx)
	return current.buckets, err
}

// Current returns the settings that a bucket has in Elasticsearch now, or the zero value if there
// is no such bucket.
func (s *Store) Current(ctx context.Context, name string) (Bucket, error) {
	all, err := s.All(ctx)
	if err != nil {
		return Bucket{}, err
	}
	return all[name], nil
}

// Cached returns the settings of a bucket, which may be up to MaxAge old. A bucket that is not in
// the cache is always looked up, so a new one is found at once.
func (s *Store) Cached(ctx context.Context, name string) (Bucket, error) {
	s.mu.Lock()
	bucket := s.cache.buckets[name]
	isFresh := time.Since(s.cachedAt) < MaxAge && s.cachedAt.After(s.changedAt)
	s.mu.Unlock()

	if isFresh && bucket.Exists() {
		return bucket, nil
	}
	return s.Current(ctx, name)
}

// read brings the cache up to date, and returns it.
func (s *Store) read(ctx context.Context) (snapshot, error) {
	return s.reads.do(func() (snapshot, error) {
		start := time.Now()

		s.mu.Lock()
		cached := s.cache
		s.mu.Unlock()

		// Other requests share this read, so this request must not cancel it.
		current, err := s.loadIfChanged(context.WithoutCancel(ctx), cached)
		if err != nil {
			return snapshot{}, err
		}

		s.mu.Lock()
		defer s.mu.Unlock()

		s.cache = current
		s.cachedAt = start
		return current, nil
	})
}

// loadIfChanged returns the current state of the document, which is usually the cached one. Every
// PUT asks for it, and decoding thousands of buckets would cost far more than the PUT itself.
func (s *Store) loadIfChanged(ctx context.Context, cached snapshot) (snapshot, error) {
	if cached.document != nil {
		changed, err := cached.document.HasChanged(ctx)
		if err != nil {
			return snapshot{}, err
		}
		if !changed {
			return cached, nil
		}
	}

	var content allBuckets
	document := s.Metadata.Document("buckets")
	if err := document.Load(ctx, &content); err != nil {
		return snapshot{}, err
	}
	return snapshot{buckets: content.Buckets, document: document}, nil
}

// Change calls edit with all buckets and stores the result. If another API service has changed them
// meanwhile, Change starts again.
func (s *Store) Change(ctx context.Context, edit func(map[string]Bucket) error) error {
	s.changing.Lock()
	defer s.changing.Unlock()

	for {
		current, err := s.read(ctx)
		if err != nil {
			return err
		}

		// edit and Save work on copies.
		document := *current.document
		all := make(map[string]Bucket, len(current.buckets))
		maps.Copy(all, current.buckets)

		if err := edit(all); err != nil {
			return err
		}

		err = document.Save(ctx, allBuckets{Buckets: all})
		if errors.Is(err, es.ErrConflict) {
			continue
		}
		s.invalidateCache() // also after an error: perhaps only the response was lost
		return err
	}
}

// invalidateCache marks the cache as outdated, and also the reads that are still running.
func (s *Store) invalidateCache() {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.changedAt = time.Now()
}
