package s3

import (
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"unicode"

	"golang.org/x/sync/errgroup"

	"gostore/chapter12/apiservice/objects"
	"gostore/chapter12/buckets"
	"gostore/chapter12/es"
)

// version returns the version with the given ID.
func (s *Service) version(ctx context.Context, name, id string) (es.Metadata, error) {
	if id == buckets.NullID {
		m, err := s.buckets.NullVersion(ctx, name)
		if errors.Is(err, es.ErrNotFound) {
			err = refuse("NoSuchVersion", "the object has no version null")
		}
		return m, err
	}
	if strings.ContainsFunc(id, func(c rune) bool { return !unicode.IsLetter(c) && !unicode.IsDigit(c) && c != '-' }) {
		return es.Metadata{}, refuse("InvalidArgument", "%.80q is not the ID of a version", id)
	}
	number, _ := strconv.ParseInt(id, 10, 64) // 0 if malformed: no version has that number
	m, err := es.Metadata{}, error(es.ErrNotFound)
	if number > 0 {
		m, err = s.Metadata.Version(ctx, name, number)
	}
	if err == nil && (buckets.IDOf(m) != id || m.Hash == "" && !buckets.IsMarker(m)) {
		err = es.ErrNotFound
	}
	if errors.Is(err, es.ErrNotFound) {
		err = refuse("NoSuchVersion", "the object has no version %s", id)
	}
	return m, err
}

// findVersion returns the version with the request's versionId, or else the newest one. A delete marker is an error.
func (s *Service) findVersion(w http.ResponseWriter, r *request) (m es.Metadata, err error) {
	id := r.query.Get("versionId")
	if id != "" {
		m, err = s.version(r.Context(), r.name(), id)
	} else {
		m, err = s.buckets.Newest(r.Context(), r.name())
	}
	if err != nil || !buckets.IsMarker(m) {
		return m, err
	}
	refused := &Error{Code: "NoSuchKey", Message: "the object is deleted", Header: http.Header{}}
	if id != "" {
		refused.Code = "MethodNotAllowed"
		refused.Message = "this version marks the object as deleted: it can only be deleted itself"
		refused.Header.Set("Last-Modified", buckets.Modified(m).Format(http.TimeFormat))
	}
	refused.Header.Set(buckets.MarkerHeader, "true")
	refused.Header.Set(buckets.VersionHeader, buckets.IDOf(m))
	return m, refused
}

func (s *Service) deleteObject(w http.ResponseWriter, r *request) error {
	deleted, err := s.delete(r, r.query.Get("versionId"))
	if err != nil {
		return err
	}
	if deleted.DeleteMarker {
		w.Header().Set(buckets.MarkerHeader, "true")
	}
	if id := cmp.Or(deleted.VersionId, deleted.DeleteMarkerVersionId); id != "" {
		w.Header().Set(buckets.VersionHeader, id)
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
	done, marker := deleted{Key: r.key}, buckets.NewMarker(r.name(), r.settings)
	if !buckets.IsMarker(marker) {
		return done, s.hide(r, marker)
	}
	var err error
	if marker.Version, err = s.Leases.Add(r.Context(), marker, s.condition(r)); err != nil {
		return done, err
	}
	done.DeleteMarker, done.DeleteMarkerVersionId = true, buckets.IDOf(marker)
	return done, s.confirm(r, marker)
}

// hide deletes an object in a bucket without versioning.
func (s *Service) hide(r *request, marker es.Metadata) error {
	newest, err := s.buckets.Newest(r.Context(), marker.Name)
	switch {
	case err == nil:
		marker.Version, err = s.Leases.Add(r.Context(), marker, s.condition(r))
	case errors.Is(err, es.ErrNotFound): // an earlier request may have failed before the last step
		marker.Version, err = newest.Version, nil
	}
	if err != nil {
		return err
	}
	return s.buckets.RemoveOlder(r.Context(), marker, buckets.IsNative)
}

func (s *Service) deleteVersion(r *request, id string) (deleted, error) {
	done := deleted{Key: r.key, VersionId: id}
	if r.settings.Versioning != "" || id != buckets.NullID { // otherwise a plain DELETE would do the same
		if err := r.needAdmin("delete a version"); err != nil {
			return done, err
		}
	}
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
	if buckets.IsMarker(m) {
		done.DeleteMarker, done.DeleteMarkerVersionId = true, id
	}
	return done, s.buckets.Remove(r.Context(), m)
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
