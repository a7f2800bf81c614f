// Package buckets has what the S3 API and maintenance both know about buckets, and about the
// versions in them.
package buckets

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"gostore/chapter12/es"
	"gostore/common/hash"
)

// Bucket has the settings of a bucket. The objects in it are those whose names begin with BUCKET/.
type Bucket struct {
	ID         string // distinguishes it from earlier and later buckets with the same name
	Created    time.Time
	Owner      string
	Versioning string // "Enabled", "Suspended", or "" if it was never enabled
	Public     bool   // readable without an account
	Policy     string `json:",omitempty"` // in JSON; makes parts of the bucket public
	Tags       []Tag

	// Retagged is when the tags of an object in the bucket were first changed. While it is zero, a
	// GET need not look for changed tags.
	Retagged time.Time `json:",omitzero"`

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

// Store reads and changes buckets and their versions. It caches the one Elasticsearch document that
// contains the settings of all buckets: there are few buckets, and most requests need the settings
// of one.
type Store struct {
	Metadata *es.Client

	changing  sync.Mutex // one change at a time, because concurrent ones would fail and retry
	reads     sharedCall[map[string]Bucket]
	refreshes sharedCall[struct{}]

	mu        sync.Mutex
	cache     map[string]Bucket
	cachedAt  time.Time // start of the read that filled the cache
	changedAt time.Time // when this service last changed the document
}

// allBuckets is the content of the document.
type allBuckets struct {
	Buckets map[string]Bucket `json:"buckets"`
}

// All reads the buckets from Elasticsearch, and updates the cache. It also returns their document,
// for a caller that wants to save changes.
func (s *Store) All(ctx context.Context) (map[string]Bucket, *es.Document, error) {
	start := time.Now()

	var content allBuckets
	document := s.Metadata.Document("buckets")
	if err := document.Load(ctx, &content); err != nil {
		return nil, nil, err
	}

	s.mu.Lock()
	defer s.mu.Unlock()

	// A change or a later read may have overtaken this read. Then its result is too old to cache.
	if start.After(s.changedAt) && start.After(s.cachedAt) {
		s.cache = maps.Clone(content.Buckets)
		s.cachedAt = start
	}
	return content.Buckets, document, nil
}

// Current reads the settings of a bucket from Elasticsearch. It returns the zero value if there is
// no such bucket.
func (s *Store) Current(ctx context.Context, name string) (Bucket, error) {
	all, err := s.reads.do(func() (map[string]Bucket, error) {
		// Other requests share this read, so this request must not cancel it.
		all, _, err := s.All(context.WithoutCancel(ctx)) // the document is only for saving
		return all, err
	})
	if err != nil {
		return Bucket{}, err
	}
	return all[name], nil
}

// Cached returns the settings of a bucket, which may be up to MaxAge old. A bucket that is not in
// the cache is always looked up, so a new one is found at once.
func (s *Store) Cached(ctx context.Context, name string) (Bucket, error) {
	s.mu.Lock()
	bucket := s.cache[name]
	isFresh := time.Since(s.cachedAt) < MaxAge
	s.mu.Unlock()

	if isFresh && bucket.Exists() {
		return bucket, nil
	}
	return s.Current(ctx, name)
}

// Change calls edit with all buckets and stores the result. If another API service has changed them
// meanwhile, Change starts again.
func (s *Store) Change(ctx context.Context, edit func(map[string]Bucket) error) error {
	s.changing.Lock()
	defer s.changing.Unlock()

	for {
		all, document, err := s.All(ctx)
		if err != nil {
			return err
		}
		if all == nil {
			all = map[string]Bucket{}
		}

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

	s.cachedAt = time.Time{}
	s.changedAt = time.Now()
}

// Tag is a tag of a bucket or an object.
type Tag struct{ Key, Value string }

// TagDocument returns the document for the tags that a version gets after its PUT.
func (s *Store) TagDocument(version es.Metadata) *es.Document {
	nameHash := hash.Of([]byte(version.Name))
	id := fmt.Sprintf("tags:%s:%d", nameHash.Hex(), version.Version)
	return s.Metadata.Document(id)
}
