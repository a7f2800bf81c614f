package s3

import (
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"iter"
	"math"
	"net/http"
	"strconv"
	"strings"
	"unicode"

	"golang.org/x/sync/errgroup"

	"gostore/chapter11/apiservice/objects"
	"gostore/chapter11/es"
)

// Versions never change, but they can be removed. To hide or replace an object, the store adds a version:
//
//   - A version without content is a delete marker if it has markerHeader or no headers. Otherwise it hides the object.
//   - In a bucket without versioning, all versions have the ID "null". Only the newest of them is visible.
const (
	versionHeader = "X-Amz-Version-Id"
	markerHeader  = "X-Amz-Delete-Marker"
	nullID        = "null"
)

// idOf returns the version ID for clients: the number, or "null".
func idOf(m es.Metadata) string {
	if id := m.Headers[versionHeader]; id != "" {
		return id
	}
	return strconv.FormatInt(m.Version, 10)
}

func isNull(m es.Metadata) bool { return idOf(m) == nullID }

// isMarker reports whether a version is a delete marker. The native API adds delete markers without headers.
func isMarker(m es.Metadata) bool {
	return m.Hash == "" && (len(m.Headers) == 0 || m.Headers[markerHeader] != "")
}

// newest returns the newest visible version, which may be a delete marker.
func (s *Service) newest(ctx context.Context, name string) (es.Metadata, error) {
	m, _, err := s.Metadata.Newest(ctx, name)
	if err == nil && m.Hash == "" && !isMarker(m) {
		err = es.ErrNotFound
	}
	return m, err
}

// version returns the version with the given ID.
func (s *Service) version(ctx context.Context, name, id string) (es.Metadata, error) {
	if id == nullID {
		return s.nullVersion(ctx, name)
	}
	if strings.ContainsFunc(id, func(c rune) bool { return !unicode.IsLetter(c) && !unicode.IsDigit(c) && c != '-' }) {
		return es.Metadata{}, refuse("InvalidArgument", "%.80q is not the ID of a version", id)
	}
	number, _ := strconv.ParseInt(id, 10, 64) // 0 if malformed: no version has that number
	m, err := es.Metadata{}, error(es.ErrNotFound)
	if number > 0 {
		m, err = s.Metadata.Version(ctx, name, number)
	}
	if err == nil && (idOf(m) != id || m.Hash == "" && !isMarker(m)) {
		err = es.ErrNotFound
	}
	if errors.Is(err, es.ErrNotFound) {
		err = refuse("NoSuchVersion", "the object has no version %s", id)
	}
	return m, err
}

// nullVersion returns the newest version with the ID "null".
func (s *Service) nullVersion(ctx context.Context, name string) (es.Metadata, error) {
	m, _, err := s.Metadata.NewestFunc(ctx, name, isNull)
	if err == nil && m.Hash == "" && !isMarker(m) {
		err = es.ErrNotFound
	}
	if errors.Is(err, es.ErrNotFound) {
		err = refuse("NoSuchVersion", "the object has no version null")
	}
	return m, err
}

// findVersion returns the version with the request's versionId, or else the newest one. A delete marker is an error.
func (s *Service) findVersion(w http.ResponseWriter, r *request) (m es.Metadata, err error) {
	id := r.query.Get("versionId")
	if id != "" {
		m, err = s.version(r.Context(), r.name(), id)
	} else {
		m, err = s.newest(r.Context(), r.name())
	}
	if err != nil || !isMarker(m) {
		return m, err
	}
	refused := &Error{Code: "NoSuchKey", Message: "the object is deleted", Header: http.Header{}}
	if id != "" {
		refused.Code = "MethodNotAllowed"
		refused.Message = "this version marks the object as deleted: it can only be deleted itself"
		refused.Header.Set("Last-Modified", modified(m).Format(http.TimeFormat))
	}
	refused.Header.Set(markerHeader, "true")
	refused.Header.Set(versionHeader, idOf(m))
	return m, refused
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
	if h.replaces(m) {
		return false
	}
	h.hasNull = h.hasNull || isNull(m)
	return m.Hash != "" || isMarker(m)
}

// replaces reports whether m is a version "null", and IsVisible has seen a newer one.
func (h *History) replaces(m es.Metadata) bool { return m.Name == h.name && h.hasNull && isNull(m) }

// entry is a version in a list.
type entry struct {
	es.Metadata
	isLatest bool
}

// versions returns the visible versions of the keys that begin with prefix, from the position after on.
func (s *Service) versions(ctx context.Context, prefix string, after *es.Position) iter.Seq2[entry, error] {
	return func(yield func(entry, error) bool) {
		var h History
		if after.Version > 0 && after.Version < math.MaxInt64 { // it starts between two versions of a name
			var err error
			if h, err = s.historyUpTo(ctx, *after); err != nil {
				yield(entry{}, err)
				return
			}
		}
		for m, err := range s.all(ctx, prefix, after) {
			if err != nil {
				yield(entry{}, err)
				return
			}
			if h.IsVisible(m) && !yield(entry{m, m.Version == h.latest}, nil) {
				return
			}
		}
	}
}

// historyUpTo returns a History that has seen the versions of a name down to a position.
func (s *Service) historyUpTo(ctx context.Context, p es.Position) (History, error) {
	newest, err := s.newest(ctx, p.Name)
	if err != nil && !errors.Is(err, es.ErrNotFound) {
		return History{}, err
	}
	null, err := s.nullVersion(ctx, p.Name)
	if hasCode(err, "NoSuchVersion") {
		err = nil
	}
	return History{p.Name, newest.Version, null.Version >= p.Version}, err
}

func (s *Service) deleteObject(w http.ResponseWriter, r *request) error {
	deleted, err := s.delete(r, r.query.Get("versionId"))
	if err != nil {
		return err
	}
	if deleted.DeleteMarker {
		w.Header().Set(markerHeader, "true")
	}
	if id := cmp.Or(deleted.VersionId, deleted.DeleteMarkerVersionId); id != "" {
		w.Header().Set(versionHeader, id)
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// deleted is the result of deleting an object.
type deleted struct {
	Key                   string
	VersionId             string `xml:",omitempty"`
	DeleteMarker          bool
	DeleteMarkerVersionId string `xml:",omitempty"`
}

// delete removes the version with the given ID permanently. Without an ID, it adds a version that hides the others.
func (s *Service) delete(r *request, id string) (deleted, error) {
	if id != "" {
		return s.deleteVersion(r, id)
	}
	done, marker := deleted{Key: r.key}, newMarker(r.name(), r.settings)
	if !isMarker(marker) {
		return done, s.hide(r, marker)
	}
	var err error
	if marker.Version, err = s.Leases.Add(r.Context(), marker, s.condition(r)); err != nil {
		return done, err
	}
	done.DeleteMarker, done.DeleteMarkerVersionId = true, idOf(marker)
	return done, s.confirm(r, marker)
}

// newMarker returns the version that deletes an object. In a bucket without versioning it is not visible.
func newMarker(name string, b bucket) es.Metadata {
	m := es.Metadata{Name: name, Headers: map[string]string{"Last-Modified": now()}}
	if b.Versioning != "" {
		m.Headers[markerHeader] = "true"
	}
	if b.Versioning != "Enabled" {
		m.Headers[versionHeader] = nullID
	}
	return m
}

// hide deletes an object in a bucket without versioning.
func (s *Service) hide(r *request, marker es.Metadata) error {
	newest, err := s.newest(r.Context(), marker.Name)
	switch {
	case err == nil:
		marker.Version, err = s.Leases.Add(r.Context(), marker, s.condition(r))
	case errors.Is(err, es.ErrNotFound): // an earlier request may have failed before the last step
		marker.Version, err = newest.Version, nil
	}
	if err != nil {
		return err
	}
	return s.removeOlder(r.Context(), marker, isNative)
}

// isNative reports whether the native API has added a version. It has a number as its ID, so nothing replaces it.
func isNative(m es.Metadata) bool { return m.Headers["Last-Modified"] == "" && !isNull(m) }

func (s *Service) deleteVersion(r *request, id string) (deleted, error) {
	done := deleted{Key: r.key, VersionId: id}
	m, err := s.version(r.Context(), r.name(), id)
	if hasCode(err, "NoSuchVersion") {
		return done, nil
	}
	if allows := objects.ConditionOf(r.Header); err == nil && allows != nil {
		err = allows(withETag(m))
	}
	if err != nil {
		return done, err
	}
	if isMarker(m) {
		done.DeleteMarker, done.DeleteMarkerVersionId = true, id
	}
	return done, s.Remove(r.Context(), m)
}

// Remove removes a version permanently. The versions "null" that it has replaced must be gone first, or one of them
// would reappear. One request for all would not do, because Elasticsearch may carry out only a part of it.
func (s *Service) Remove(ctx context.Context, m es.Metadata) error {
	if isNull(m) {
		if err := s.removeOlder(ctx, m, isNull); err != nil {
			return err
		}
	}
	return s.Metadata.RemoveVersions(ctx, m)
}

// removeOlder removes the matching versions before m.
func (s *Service) removeOlder(ctx context.Context, m es.Metadata, match func(es.Metadata) bool) error {
	return s.removeEach(ctx, s.Metadata.Before(ctx, m.Name, m.Version), match)
}

func (s *Service) removeEach(ctx context.Context, all iter.Seq2[es.Metadata, error],
	match func(es.Metadata) bool) error {
	var batch []es.Metadata
	for m, err := range all {
		if err == nil && len(batch) == pageSize {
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

const maxDeleted = 1000 // objects in one request

// toDelete is an object in the body of DeleteObjects. If it has an ETag, that must match.
type toDelete struct {
	Key, VersionId string
	ETag           *string
	unknown
}

func (s *Service) deleteObjects(w http.ResponseWriter, r *request) error {
	var body struct {
		Quiet   bool
		Objects []toDelete `xml:"Object"`
		unknown
	}
	if err := s.decode(w, r, &body); err != nil {
		return err
	}
	if len(body.Objects) > maxDeleted || len(body.Objects) == 0 {
		return refuse("MalformedXML", "there are %d objects to delete: it must be 1 to %d", len(body.Objects), maxDeleted)
	}
	for _, b := range body.Objects {
		if err := b.check(); err != nil {
			return err
		}
	}
	type failure struct{ Key, VersionId, Code, Message string }
	var result struct {
		XMLName xml.Name  `xml:"http://s3.amazonaws.com/doc/2006-03-01/ DeleteResult"`
		Deleted []deleted `xml:"Deleted"`
		Errors  []failure `xml:"Error"`
	}
	all, errs := make([]deleted, len(body.Objects)), make([]error, len(body.Objects))
	var deleting errgroup.Group
	deleting.SetLimit(16) // keys at a time
	for i, b := range body.Objects {
		deleting.Go(func() error { all[i], errs[i] = s.deleteListed(*r, b); return nil })
	}
	_ = deleting.Wait() // each key has its own error
	for i, b := range body.Objects {
		switch {
		case errs[i] != nil:
			refused, _ := asError(errs[i])
			result.Errors = append(result.Errors, failure{b.Key, b.VersionId, refused.Code, refused.Message})
		case !body.Quiet:
			result.Deleted = append(result.Deleted, all[i])
		}
	}
	return send(w, result)
}

// deleteListed does what a DELETE of one object would do. r is a copy of the request for all of them.
func (s *Service) deleteListed(r request, b toDelete) (deleted, error) {
	if b.Key == "" {
		return deleted{}, refuse("InvalidArgument", "the key is empty")
	}
	r.key, r.Request = b.Key, r.Clone(r.Context())
	if b.ETag != nil {
		r.Header.Set("If-Match", *b.ETag)
		quoteTags(r.Header)
	}
	if err := cmp.Or(checkKey(b.Key), s.reauthorize(&r)); err != nil {
		return deleted{}, err
	}
	return s.delete(&r, b.VersionId)
}
