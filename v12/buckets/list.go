package buckets

import (
	"context"
	"errors"
	"iter"
	"math"
	"strings"
	"sync"

	"gostore/chapter12/es"
)

// shared lets concurrent requests share one call to Elasticsearch, such as a refresh of the index.
type shared[T any] struct {
	mu   sync.Mutex
	next func() (T, error)

	running sync.Mutex
}

// do returns the result of a call of f, or of another request's f, that begins after do was called.
func (s *shared[T]) do(f func() (T, error)) (T, error) {
	s.mu.Lock()
	if s.next == nil {
		s.next = sync.OnceValues(func() (T, error) {
			s.running.Lock() // meanwhile other requests join this call
			defer s.running.Unlock()
			s.mu.Lock()
			s.next = nil // later requests need another one
			s.mu.Unlock()
			return f()
		})
	}
	call := s.next
	s.mu.Unlock()
	return call()
}

// RefreshListings makes all versions added so far visible to listings.
func (s *Store) RefreshListings(ctx context.Context) error {
	_, err := s.refresh.do(func() (struct{}, error) {
		return struct{}{}, s.Metadata.RefreshVersions(context.WithoutCancel(ctx))
	})
	return err
}

// PageSize is the number of versions per request to Elasticsearch.
const PageSize = 500

// AllVersions returns the versions of all names with a prefix, including hidden ones. They are sorted by name, the
// newest version first. It starts after a position, and the caller may move that position to a later name at any time.
// It then skips ahead within the page that it has read, and asks again only at the end of the page.
func (s *Store) AllVersions(ctx context.Context, prefix string, after *es.Position) iter.Seq2[es.Metadata, error] {
	return func(yield func(es.Metadata, error) bool) {
		after.Name = strings.ToValidUTF8(after.Name, "\uFFFD") // as in JSON, or Elasticsearch would disagree about the order
		if after.Name < prefix {
			*after = es.Position{Name: prefix, Version: math.MaxInt64}
		}
		for {
			page, end, err := s.Metadata.Page(ctx, prefix, *after, PageSize)
			if err != nil {
				yield(es.Metadata{}, err)
				return
			}
			for _, m := range page {
				if m.Name >= after.Name && !yield(m, nil) {
					return
				}
			}
			if end == nil {
				return
			}
			if end.Name >= after.Name {
				*after = *end
			}
		}
	}
}

// History determines which versions of a name are visible. The zero value is ready to use.
type History struct {
	name    string
	latest  int64 // number of the newest visible version
	hasNull bool
}

// IsVisible reports whether a version is visible. Call it for all versions, sorted by name, the newest first.
func (h *History) IsVisible(m es.Metadata) bool {
	if m.Name != h.name {
		*h = History{name: m.Name, latest: m.Version}
	}
	if h.Replaces(m) {
		return false
	}
	h.hasNull = h.hasNull || IsNull(m)
	return m.Hash != "" || IsMarker(m)
}

// Replaces reports whether m is a version "null", and IsVisible has seen a newer one.
func (h *History) Replaces(m es.Metadata) bool { return m.Name == h.name && h.hasNull && IsNull(m) }

// Entry is a version in a list.
type Entry struct {
	es.Metadata
	IsLatest bool
}

// Key returns the name without the bucket.
func (e Entry) Key(bucket string) string { return strings.TrimPrefix(e.Name, bucket+"/") }

// Versions returns the visible versions of the keys that begin with prefix, from the position after on.
func (s *Store) Versions(ctx context.Context, prefix string, after *es.Position) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		var h History
		if after.Version > 0 && after.Version < math.MaxInt64 { // it starts between two versions of a name
			var err error
			if h, err = s.historyUpTo(ctx, *after); err != nil {
				yield(Entry{}, err)
				return
			}
		}
		for m, err := range s.AllVersions(ctx, prefix, after) {
			if err != nil {
				yield(Entry{}, err)
				return
			}
			if h.IsVisible(m) && !yield(Entry{m, m.Version == h.latest}, nil) {
				return
			}
		}
	}
}

// historyUpTo returns a History that has seen the versions of a name down to a position.
func (s *Store) historyUpTo(ctx context.Context, p es.Position) (History, error) {
	newest, err := s.Newest(ctx, p.Name)
	if err != nil && !errors.Is(err, es.ErrNotFound) {
		return History{}, err
	}
	null, err := s.NullVersion(ctx, p.Name)
	if errors.Is(err, es.ErrNotFound) {
		err = nil
	}
	return History{p.Name, newest.Version, null.Version >= p.Version}, err
}
