// Package buckets has what the S3 API and maintenance both know about buckets, and about the
// versions in them.
package buckets

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"gostore/chapter12/es"
	"gostore/chapter12/internal/chansync"
	"gostore/chapter12/lock"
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

	// ObjectLock lets clients lock versions. It cannot be disabled, and keeps versioning enabled.
	ObjectLock       bool         `json:",omitempty"`
	DefaultRetention lock.Default `json:",omitzero"`

	// Retagged is when the tags of an object in the bucket were first changed. While it is zero, a
	// GET need not look for changed tags.
	Retagged time.Time `json:",omitzero"`

	// Deleting is a random mark, which a request sets before it deletes the bucket. A concurrent PUT
	// clears the mark, and that cancels the deletion.
	Deleting string `json:",omitempty"`
}

// Exists reports whether b is not the zero value.
func (b Bucket) Exists() bool { return !b.Created.IsZero() }

// IsPublic reports whether a client without an account may read something in b. That is all that a
// policy can allow.
func (b Bucket) IsPublic() bool { return b.Public || b.Policy != "" }

// Is reports whether b exists and is the same bucket as other, even if its settings have changed.
func (b Bucket) Is(other Bucket) bool { return b.Exists() && b.ID == other.ID }

// DocumentID is the ID of the document with the settings of all buckets.
const DocumentID = "buckets"

// MaxAge is how long an API service caches the buckets. Other API services see a change within this
// time.
const MaxAge = time.Second

// AwaitCaches returns when no program uses settings any longer that were replaced before the call.
func AwaitCaches() { time.Sleep(MaxAge) }

// Store reads and changes buckets and their versions. It caches the one Elasticsearch document that
// contains the settings of all buckets, and fetches it again only when it has changed.
type Store struct {
	Metadata *es.Client

	changing  chansync.Mutex // one change at a time, because concurrent ones would fail and retry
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
	bucket, isFresh := s.lookUp(name)
	if isFresh && bucket.Exists() {
		return bucket, nil
	}
	return s.Current(ctx, name)
}

// lookUp returns a bucket from the cache, and whether that may still be used. One that is being
// deleted may not: the next bucket with its name can appear at any moment.
func (s *Store) lookUp(name string) (bucket Bucket, isFresh bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	bucket = s.cache.buckets[name]
	isCurrent := time.Since(s.cachedAt) < MaxAge && s.cachedAt.After(s.changedAt)
	return bucket, isCurrent && bucket.Deleting == ""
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
	document := s.Metadata.Document(DocumentID)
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
		if err != nil {
			s.replaceCache(current) // perhaps only the response was lost, so the next read must ask
			return err
		}

		s.replaceCache(snapshot{buckets: all, document: &document})
		return nil
	}
}

// Keep cancels a deletion of a bucket that has begun, and returns the bucket that has its name
// then. If that is not the same bucket, the deletion was faster. Call it after adding a version:
// the deletion marks the bucket and then lists it, so one of the two sees the other.
func (s *Store) Keep(ctx context.Context, name string, bucket Bucket) (Bucket, error) {
	current, err := s.Current(ctx, name)
	if err != nil { // the version exists, so one lost response should not fail the request
		current, err = s.Current(ctx, name)
	}
	if err != nil {
		return Bucket{}, err
	}
	if !current.Is(bucket) || current.Deleting == "" {
		return current, nil
	}

	err = s.Change(ctx, func(all map[string]Bucket) error {
		current = all[name]
		if !current.Is(bucket) {
			return errDeleted
		}

		current.Deleting = ""
		all[name] = current
		return nil
	})
	if err != nil && !errors.Is(err, errDeleted) {
		return Bucket{}, err
	}
	return current, nil
}

// errDeleted ends a change whose bucket is gone, so that it writes nothing.
var errDeleted = errors.New("the bucket has been deleted")

// replaceCache stores the last state that a change knows, which saves loading the document again. It
// marks that state as outdated, and also the reads that are still running. So no request uses it
// before a read has confirmed it.
func (s *Store) replaceCache(known snapshot) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.cache = known
	s.changedAt = time.Now()
}
