package buckets

import (
	"cmp"
	"context"
	"iter"
	"net/http"
	"strconv"
	"time"

	"gostore/chapter12/es"
)

// Versions never change, but they can be removed. To hide or replace an object, the store adds a version:
//
//   - A version without content is a delete marker if it has MarkerHeader or no headers. Otherwise it hides the object.
//   - In a bucket without versioning, all versions have the ID "null". Only the newest of them is visible.
const (
	VersionHeader = "X-Amz-Version-Id"
	MarkerHeader  = "X-Amz-Delete-Marker"
	NullID        = "null"
)

// IDOf returns the version ID for clients: the number, or "null".
func IDOf(m es.Metadata) string {
	if id := m.Headers[VersionHeader]; id != "" {
		return id
	}
	return strconv.FormatInt(m.Version, 10)
}

// IsNull reports whether a version has the ID "null".
func IsNull(m es.Metadata) bool { return IDOf(m) == NullID }

// IsMarker reports whether a version is a delete marker. The native API adds delete markers without headers.
func IsMarker(m es.Metadata) bool {
	return m.Hash == "" && (len(m.Headers) == 0 || m.Headers[MarkerHeader] != "")
}

// Newest returns the newest visible version, which may be a delete marker.
func (s *Store) Newest(ctx context.Context, name string) (es.Metadata, error) {
	m, _, err := s.Metadata.Newest(ctx, name)
	if err == nil && m.Hash == "" && !IsMarker(m) {
		err = es.ErrNotFound
	}
	return m, err
}

// NullVersion returns the newest version with the ID "null".
func (s *Store) NullVersion(ctx context.Context, name string) (es.Metadata, error) {
	m, _, err := s.Metadata.NewestFunc(ctx, name, IsNull)
	if err == nil && m.Hash == "" && !IsMarker(m) {
		err = es.ErrNotFound
	}
	return m, err
}

// Replaces reports whether a version replaces an older one of the same name.
func Replaces(newer, older es.Metadata) bool { return IsNull(newer) && IsNull(older) }

// Now returns the header Last-Modified for a new version.
func Now() string { return time.Now().UTC().Format(http.TimeFormat) }

// Modified returns when a version was stored, or the start of 1970 if that is unknown.
func Modified(m es.Metadata) time.Time {
	return cmp.Or(m.Modified(), time.Unix(0, 0).UTC())
}

// NewMarker returns the version that deletes an object. In a bucket without versioning it is not visible.
func NewMarker(name string, b Bucket) es.Metadata {
	m := es.Metadata{Name: name, Headers: map[string]string{"Last-Modified": Now()}}
	if b.Versioning != "" {
		m.Headers[MarkerHeader] = "true"
	}
	if b.Versioning != "Enabled" {
		m.Headers[VersionHeader] = NullID
	}
	return m
}

// IsNative reports whether the native API has added a version. It has a number as its ID, so nothing replaces it.
func IsNative(m es.Metadata) bool { return m.Headers["Last-Modified"] == "" && !IsNull(m) }

// Remove removes a version permanently. The versions "null" that it has replaced must be gone first, or one of them
// would reappear. One request for all would not do, because Elasticsearch may carry out only a part of it.
func (s *Store) Remove(ctx context.Context, m es.Metadata) error {
	if IsNull(m) {
		if err := s.RemoveOlder(ctx, m, IsNull); err != nil {
			return err
		}
	}
	return s.Metadata.RemoveVersions(ctx, m)
}

// RemoveOlder removes the matching versions before m.
func (s *Store) RemoveOlder(ctx context.Context, m es.Metadata, match func(es.Metadata) bool) error {
	return s.RemoveEach(ctx, s.Metadata.Before(ctx, m.Name, m.Version), match)
}

// RemoveEach removes the matching ones of all versions.
func (s *Store) RemoveEach(ctx context.Context, all iter.Seq2[es.Metadata, error],
	match func(es.Metadata) bool) error {
	var batch []es.Metadata
	for m, err := range all {
		if err == nil && len(batch) == PageSize {
			batch, err = nil, s.Metadata.RemoveVersions(ctx, batch...)
		}
		if err != nil {
			return err
		}
		if match(m) {
			batch = append(batch, m)
		}
	}
	return s.Metadata.RemoveVersions(ctx, batch...)
}
