// Package buckets has what the S3 API and maintenance both know about buckets, and about the versions in them.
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
	Retagged   time.Time `json:",omitzero"`  // when the tags of an object were first changed; see s3.setTagCount
	Deleting   string    `json:",omitempty"` // see s3.deleteBucket
}

// Exists reports whether b is not the zero value.
func (b Bucket) Exists() bool { return !b.Created.IsZero() }

// Is reports whether b exists and is a state of the same bucket as other.
func (b Bucket) Is(other Bucket) bool { return b.Exists() && b.ID == other.ID }

// MaxAge is how long an API service caches the buckets. Other API services see a change within this time.
const MaxAge = time.Second

// Store reads and changes buckets and their versions. It caches the document that contains all buckets: there are few
// of them, and each request needs one.
type Store struct {
	Metadata *es.Client
	changing sync.Mutex // one change at a time, because concurrent ones would fail and retry
	reading  shared[map[string]Bucket]
	refresh  shared[struct{}]

	mu      sync.Mutex
	known   map[string]Bucket
	read    time.Time
	changed time.Time // when this service last changed the document
}

// allBuckets is the content of the document.
type allBuckets struct {
	Buckets map[string]Bucket `json:"buckets"`
}

// All reads the buckets from Elasticsearch.
func (s *Store) All(ctx context.Context) (map[string]Bucket, *es.Document, error) {
	start := time.Now()
	var content allBuckets
	document := s.Metadata.Document("buckets")
	if err := document.Load(ctx, &content); err != nil {
		return nil, nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if start.After(s.changed) && start.After(s.read) { // otherwise the cache may know a later state
		s.known, s.read = maps.Clone(content.Buckets), start
	}
	return content.Buckets, document, nil
}

// Current returns the settings of a bucket, or the zero value if there is no such bucket.
func (s *Store) Current(ctx context.Context, name string) (Bucket, error) {
	all, err := s.reading.do(func() (all map[string]Bucket, err error) {
		all, _, err = s.All(context.WithoutCancel(ctx))
		return all, err
	})
	return all[name], err
}

// Cached returns the settings of a bucket, which may be up to MaxAge old.
func (s *Store) Cached(ctx context.Context, name string) (Bucket, error) {
	s.mu.Lock()
	found, fresh := s.known[name], time.Since(s.read) < MaxAge
	s.mu.Unlock()
	if fresh && found.Exists() {
		return found, nil
	}
	return s.Current(ctx, name)
}

// Change applies do to the buckets and stores them. If another API service has changed them meanwhile, Change retries.
func (s *Store) Change(ctx context.Context, do func(map[string]Bucket) error) error {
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
		if err := do(all); err != nil {
			return err
		}
		err = document.Save(ctx, allBuckets{all})
		if errors.Is(err, es.ErrConflict) {
			continue
		}
		s.mu.Lock()
		s.read, s.changed = time.Time{}, time.Now()
		s.mu.Unlock()
		return err
	}
}

// Tag is a tag of a bucket or an object.
type Tag struct{ Key, Value string }

// TagDocument returns the document for the tags that a version gets after its PUT.
func (s *Store) TagDocument(m es.Metadata) *es.Document {
	return s.Metadata.Document(fmt.Sprintf("tags:%s:%d", hash.Of([]byte(m.Name)).Hex(), m.Version))
}
