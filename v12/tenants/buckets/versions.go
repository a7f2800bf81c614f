package buckets

import (
	"context"
	"fmt"
	"iter"
	"net/http"
	"strconv"
	"strings"
	"time"

	"gostore/chapter12/es"
	"gostore/chapter12/lock"
	"gostore/common/hash"
)

// Only the lock of a version changes, but a version can be removed. To hide or replace an object, the
// store adds a version:
//
//   - A version without content is a delete marker if it has MarkerHeader or no headers. Clients
//     see it in lists of versions. Any other version without content "hides" the object: it
//     deletes it too, but clients never see that version.
//   - In a bucket without versioning, all versions have the ID "null". Only the newest of them is
//     visible.
const (
	VersionHeader = "X-Amz-Version-Id"
	MarkerHeader  = "X-Amz-Delete-Marker"
	NullID        = "null"
)

// IDOf returns the version ID for clients: its NumberedID, or "null".
func IDOf(version es.Metadata) string {
	if id := version.Headers[VersionHeader]; id != "" {
		return id
	}
	return NumberedID(version)
}

// NumberedID returns NUMBER-FINGERPRINT. The number alone would not do: if a recovery of the
// metadata loses a version, the next one gets its number.
func NumberedID(version es.Metadata) string {
	return fmt.Sprintf("%d-%s", version.Version, Fingerprint(version))
}

// Fingerprint returns 16 hex digits that follow from the content and the time of a version. Clients
// store IDs, so the formula must never change.
func Fingerprint(version es.Metadata) string {
	text := fmt.Appendf(nil, "%s %d", version.Hash, Modified(version).Unix())
	return hash.Of(text).Hex()[:16]
}

// NumberOf returns the number in a NumberedID, or 0 if it has none.
func NumberOf(id string) int64 {
	digits, _, _ := strings.Cut(id, "-")
	number, err := strconv.ParseInt(digits, 10, 64)
	if err != nil {
		return 0
	}
	return number
}

// IsNull reports whether a version has the ID "null".
func IsNull(version es.Metadata) bool { return version.Headers[VersionHeader] == NullID }

// IsMarker reports whether a version is a delete marker. The native API (the store's own, not S3)
// adds delete markers without headers.
func IsMarker(version es.Metadata) bool {
	if version.Hash != "" {
		return false // it has content
	}
	return len(version.Headers) == 0 || version.Headers[MarkerHeader] != ""
}

// HidesObject reports whether a version deletes its object without being a delete marker. Clients
// never see such a version.
func HidesObject(version es.Metadata) bool {
	return version.Hash == "" && !IsMarker(version)
}

// Newest returns the newest version, which may be a delete marker. If that version hides the
// object, Newest returns it together with es.ErrNotFound.
func (s *Store) Newest(ctx context.Context, name string) (es.Metadata, error) {
	version, _, err := s.Metadata.Newest(ctx, name) // the highest number is not needed
	if err != nil {
		return es.Metadata{}, err
	}

	if HidesObject(version) {
		return version, es.ErrNotFound
	}
	return version, nil
}

// NullVersion returns the newest version with the ID "null". If that version hides the object,
// NullVersion returns it together with es.ErrNotFound.
func (s *Store) NullVersion(ctx context.Context, name string) (es.Metadata, error) {
	version, _, err := s.Metadata.NewestFunc(ctx, name, IsNull) // the highest number is not needed
	if err != nil {
		return es.Metadata{}, err
	}

	if HidesObject(version) {
		return version, es.ErrNotFound
	}
	return version, nil
}

// Replaces reports whether a version replaces an older one of the same name.
func Replaces(newer, older es.Metadata) bool { return IsNull(newer) && IsNull(older) }

// LastModifiedNow returns the header Last-Modified for a new version.
func LastModifiedNow() string { return time.Now().UTC().Format(http.TimeFormat) }

// Modified returns when a version was stored, or the start of 1970 if that is unknown.
func Modified(version es.Metadata) time.Time {
	modified := version.Modified()
	if modified.IsZero() {
		return time.Unix(0, 0).UTC()
	}
	return modified
}

// NewMarker returns the version that deletes an object. In a bucket that has never had versioning,
// clients do not see it.
func NewMarker(name string, bucket Bucket) es.Metadata {
	headers := map[string]string{"Last-Modified": LastModifiedNow()}
	if bucket.Versioning != "" {
		headers[MarkerHeader] = "true"
	}
	if bucket.Versioning != "Enabled" {
		headers[VersionHeader] = NullID
	}

	return es.Metadata{Name: name, Headers: headers}
}

// IsNative reports whether a version was added through the native API, not through S3. Its ID
// is not "null", so nothing replaces it.
func IsNative(version es.Metadata) bool {
	return version.Headers["Last-Modified"] == "" && !IsNull(version)
}

// Remove removes a version permanently. The error is a 403 if its lock forbids the actor that.
func (s *Store) Remove(ctx context.Context, version es.Metadata, actor lock.Actor) error {
	// First remove the versions "null" that it has replaced, or one of them would reappear. One
	// request for all would not do, because Elasticsearch may carry out only a part of it.
	if IsNull(version) {
		if err := s.RemoveOlder(ctx, version, IsNull); err != nil {
			return err
		}
	}

	refusals, err := s.Metadata.RemoveAs(ctx, actor, version)
	if err != nil {
		return err
	}
	return refusals.Of(version)
}

// RemoveOlder removes the older versions of the same name for which match returns true, unless they
// have a hold or a retention.
func (s *Store) RemoveOlder(ctx context.Context, version es.Metadata, match func(es.Metadata) bool) error {
	older := s.Metadata.Before(ctx, version.Name, version.Version)
	return s.RemoveEach(ctx, older, match)
}

// RemoveEach removes the versions for which match returns true, in batches.
func (s *Store) RemoveEach(ctx context.Context, versions iter.Seq2[es.Metadata, error],
	match func(es.Metadata) bool) error {
	var batch []es.Metadata
	for version, err := range versions {
		if err != nil {
			return err
		}

		if len(batch) == PageSize {
			if err := s.Metadata.RemoveVersions(ctx, batch...); err != nil {
				return err
			}
			batch = nil
		}

		if match(version) {
			batch = append(batch, version)
		}
	}

	return s.Metadata.RemoveVersions(ctx, batch...)
}
