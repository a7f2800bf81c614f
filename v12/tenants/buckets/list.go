package buckets

import (
	"context"
	"errors"
	"iter"
	"math"
	"sort"
	"strings"
	"sync"
	"unicode/utf16"
	"unicode/utf8"

	"gostore/chapter12/es"
	"gostore/chapter12/internal/chansync"
)

// PageSize is the number of versions per request to Elasticsearch.
const PageSize = 500

// beforeNewest is the Version of a position before all versions of a name, which are listed from
// the highest number down.
const beforeNewest = math.MaxInt64

// AllVersions returns the versions of all names with a prefix, including those that clients do not
// see. They are sorted by name, the newest version first.
//
// The list starts after the position *after, which AllVersions advances page by page. During the
// loop, the caller may move *after to a later name. AllVersions then skips ahead within the page
// that it has read, before it asks Elasticsearch for the next page.
//
// A damaged version comes with es.ErrDamaged, and has only its name and number. A caller that goes
// on gets the next name, because nothing says whether clients see the older versions. Any other
// error ends the list.
func (s *Store) AllVersions(ctx context.Context, prefix string, after *es.Position) iter.Seq2[es.Metadata, error] {
	readAll := func(ctx context.Context, after es.Position) ([]es.Listed, *es.Position, error) {
		return s.Metadata.Page(ctx, prefix, after, PageSize)
	}
	return walk(ctx, prefix, after, readAll)
}

// AllVersionsOf is like AllVersions for up to es.MaxNames whole names, which must be sorted.
func (s *Store) AllVersionsOf(ctx context.Context, names []string) iter.Seq2[es.Metadata, error] {
	readNames := func(ctx context.Context, after es.Position) ([]es.Listed, *es.Position, error) {
		return s.Metadata.PageOf(ctx, names, after, PageSize)
	}
	return walk(ctx, "", &es.Position{}, readNames)
}

// pageReader returns the versions after a position, and where to go on, as es.Client.Page does.
type pageReader func(ctx context.Context, after es.Position) ([]es.Listed, *es.Position, error)

// walk returns the versions of all pages, in the way that AllVersions describes.
func walk(ctx context.Context, prefix string, after *es.Position, readPage pageReader) iter.Seq2[es.Metadata, error] {
	return func(yield func(es.Metadata, error) bool) {
		// JSON would replace invalid UTF-8, and so move the position past some names.
		if !utf8.ValidString(after.Name) {
			*after = es.Position{Name: firstNameAfter(after.Name), Version: beforeNewest}
		}
		if after.Name < prefix {
			*after = es.Position{Name: prefix, Version: beforeNewest}
		}

		for {
			page, pageEnd, err := readPage(ctx, *after)
			if err != nil {
				yield(es.Metadata{}, err)
				return
			}

			for _, version := range page {
				if version.Name < after.Name {
					continue // the caller has skipped it
				}

				if !yield(version.Metadata, version.Err) {
					return
				}
				if version.Err != nil {
					*after = es.Position{Name: version.Name + "\x00", Version: beforeNewest}
				}
			}

			if pageEnd == nil {
				return // that was the last page
			}
			if pageEnd.Name >= after.Name { // otherwise the caller has skipped even further
				*after = *pageEnd
			}
		}
	}
}

// firstNameAfter returns the first name whose bytes sort after a text that is not UTF-8.
func firstNameAfter(text string) string {
	const invalid = "\xff"
	start, _, _ := strings.Cut(strings.ToValidUTF8(text, invalid), invalid) // the valid beginning

	nameWith := func(c int) string {
		if utf16.IsSurrogate(rune(c)) { // UTF-8 cannot encode it
			return start + "\uE000"
		}
		return start + string(rune(c))
	}
	next := sort.Search(utf8.MaxRune+1, func(c int) bool { return nameWith(c) > text })
	if next > utf8.MaxRune {
		return es.Following(start)
	}
	return nameWith(next)
}

// History determines which versions of a name are visible. Those that S3 adds while versioning is
// not enabled all have the ID "null", and only the newest of them counts. The zero value is ready
// to use.
type History struct {
	name     string
	latest   int64 // number of the newest version
	seenNull bool  // a version with the ID "null" has been seen
	resumed  bool  // the listing began below the newest version, and may have missed a "null"
}

// IsVisible reports whether clients see a version, and remembers it. Call it for all versions,
// sorted by name, the newest first.
func (h *History) IsVisible(version es.Metadata) bool {
	if version.Name != h.name {
		*h = History{name: version.Name, latest: version.Version}
	}

	if h.IsReplaced(version) {
		return false
	}
	if IsNull(version) {
		h.seenNull = true
	}
	return !HidesObject(version)
}

// IsReplaced reports whether a version has the ID "null", and IsVisible has seen a newer one with the
// same ID.
func (h *History) IsReplaced(version es.Metadata) bool {
	return version.Name == h.name && h.seenNull && IsNull(version)
}

// Entry is a version in a list.
type Entry struct {
	es.Metadata
	IsLatest bool
}

// Key returns the name without the bucket.
func (e Entry) Key(bucket string) string { return strings.TrimPrefix(e.Name, bucket+"/") }

// Versions is like AllVersions, but returns only the versions that clients see.
func (s *Store) Versions(ctx context.Context, prefix string, after *es.Position) iter.Seq2[Entry, error] {
	return s.visible(ctx, s.AllVersions(ctx, prefix, after), after)
}

// visible returns those of the versions that clients see. The versions begin after *after.
func (s *Store) visible(
	ctx context.Context, versions iter.Seq2[es.Metadata, error], after *es.Position,
) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		history, err := s.historyUpTo(ctx, *after)
		if err != nil {
			yield(Entry{}, err)
			return
		}

		for version, err := range versions {
			if err := s.catchUp(ctx, &history, version); err != nil {
				yield(Entry{}, err)
				return
			}
			if err == nil && !history.IsVisible(version) {
				continue
			}

			entry := Entry{Metadata: version, IsLatest: version.Version == history.latest}
			if !yield(entry, err) {
				return
			}
		}
	}
}

// historyUpTo returns the History for a listing that starts after a position. If that is between
// two versions of a name, the History must know about the newer ones.
func (s *Store) historyUpTo(ctx context.Context, position es.Position) (History, error) {
	isBetweenVersions := position.Version > 0 && position.Version < beforeNewest
	if !isBetweenVersions {
		return History{}, nil
	}

	// If the version is a deletion that clients do not see, Newest returns it together with
	// ErrNotFound. Its number still counts here.
	newest, err := s.Newest(ctx, position.Name)
	if err != nil && !errors.Is(err, es.ErrNotFound) {
		return History{}, err
	}
	return History{name: position.Name, latest: newest.Version, resumed: true}, nil
}

// catchUp tells a resumed History whether the first version "null" that it meets is out of date.
// That may read all versions of the name, so a page without such a version does not ask.
func (s *Store) catchUp(ctx context.Context, history *History, version es.Metadata) error {
	if !history.resumed || version.Name != history.name || !IsNull(version) {
		return nil
	}

	null, err := s.NullVersion(ctx, version.Name)
	if err != nil && !errors.Is(err, es.ErrNotFound) {
		return err
	}

	history.seenNull = null.Version != version.Version
	history.resumed = false
	return nil
}

// RefreshListings makes all versions added so far visible to listings.
func (s *Store) RefreshListings(ctx context.Context) error {
	_, err := s.refreshes.do(func() (struct{}, error) {
		// Other requests share this refresh, so this request must not cancel it.
		err := s.Metadata.RefreshVersions(context.WithoutCancel(ctx))
		return struct{}{}, err
	})
	return err
}

// sharedCall lets concurrent requests share one call to Elasticsearch, such as a refresh of the
// index. One call runs at a time. The requests that arrive meanwhile share the next one.
type sharedCall[T any] struct {
	mu   sync.Mutex
	next func() (T, error) // the call that has not begun yet, or nil

	running chansync.Mutex // held during a call
}

// do returns the result of f, or of the f of a concurrent request. Either way that call begins
// after do was called, so it sees all earlier changes.
func (s *sharedCall[T]) do(f func() (T, error)) (T, error) {
	s.mu.Lock()
	if s.next == nil {
		// OnceValues runs the function once, and returns its result to all callers.
		s.next = chansync.OnceValues(func() (T, error) { return s.runNext(f) })
	}
	call := s.next
	s.mu.Unlock()

	return call()
}

// runNext waits until the running call has ended, and then calls f.
func (s *sharedCall[T]) runNext(f func() (T, error)) (T, error) {
	s.running.Lock() // meanwhile other requests join this call
	defer s.running.Unlock()

	s.mu.Lock()
	s.next = nil // later requests need another call
	s.mu.Unlock()

	return f()
}
