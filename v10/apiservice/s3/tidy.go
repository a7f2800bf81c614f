package s3

import (
	"context"
	"errors"
	"strings"
	"time"

	"gostore/chapter10/es"
)

// Tidy removes versions that clients can no longer see: those that were replaced in a bucket without versioning, and
// the parts of ended uploads. It also ends uploads that have not been used for age.
func Tidy(ctx context.Context, metadata *es.Client, age time.Duration) error {
	s := &Service{Metadata: metadata}
	parts, err := s.uploadsIn(ctx, partsPrefix, func(name string) string { return strings.Split(name, "/")[1] })
	if err != nil {
		return err
	}
	// An upload is stored before its parts. If it is missing now, it has ended.
	uploads, err := s.uploadsIn(ctx, uploadsPrefix, func(name string) string { return name })
	if err != nil {
		return err
	}
	live := map[string]bool{}
	for name, begun := range uploads {
		_, id, _ := strings.Cut(name, idSeparator)
		if live[id] = time.Since(begun) < age || time.Since(parts[id]) < age; live[id] {
			continue
		}
		ended := es.Metadata{Name: name, Headers: map[string]string{versionHeader: nullID}}
		if _, err := metadata.Add(ctx, ended); err != nil {
			return err
		}
	}
	for id := range parts {
		if !live[id] {
			err = errors.Join(err, s.removeAll(ctx, partsPrefix+id+"/"))
		}
	}
	return errors.Join(err, s.removeHidden(ctx))
}

// Replaces reports whether a version replaces an older one of the same name.
func Replaces(newer, older es.Metadata) bool { return isNull(newer) && isNull(older) }

// uploadsIn returns when each upload was last changed. It reads the versions of all names with a prefix, and uploadOf
// returns the upload that a name belongs to.
func (s *Service) uploadsIn(ctx context.Context, prefix string, uploadOf func(name string) string) (
	map[string]time.Time, error) {
	if err := s.refreshed(ctx); err != nil {
		return nil, err
	}
	last := map[string]time.Time{}
	for v, err := range s.versions(ctx, prefix, es.Position{}) {
		if err != nil {
			return nil, err
		}
		if upload, at := uploadOf(v.Name), modified(v.Metadata); at.After(last[upload]) {
			last[upload] = at
		}
	}
	return last, nil
}

// removeAll removes all versions of names with a prefix.
func (s *Service) removeAll(ctx context.Context, prefix string) error {
	var batch []es.Metadata
	for m, err := range s.all(ctx, prefix, es.Position{}) {
		if err == nil && len(batch) == pageSize {
			batch, err = nil, s.Metadata.RemoveVersions(ctx, batch...)
		}
		if err != nil {
			return err
		}
		batch = append(batch, m)
	}
	return s.Metadata.RemoveVersions(ctx, batch...)
}

// removeHidden removes replaced versions "null". It also removes the versions that hide a deleted object, so that
// listings need not skip its name forever.
func (s *Service) removeHidden(ctx context.Context) error {
	if err := s.refreshed(ctx); err != nil {
		return err
	}
	var history History
	var replaced, hiding []es.Metadata
	for m, err := range s.all(ctx, "", es.Position{}) {
		if err == nil && len(replaced)+len(hiding) == pageSize {
			replaced, hiding, err = nil, nil, s.removeBatch(ctx, replaced, hiding)
		}
		switch {
		case err != nil:
			return err
		case history.replaces(m):
			replaced = append(replaced, m)
		case !history.Shows(m):
			hiding = append(hiding, m)
		}
	}
	return s.removeBatch(ctx, replaced, hiding)
}

// removeBatch removes the replaced versions, and then those in hiding that have nothing left to hide.
func (s *Service) removeBatch(ctx context.Context, replaced, hiding []es.Metadata) error {
	if err := s.Metadata.RemoveVersions(ctx, replaced...); err != nil {
		return err
	}
	var useless []es.Metadata
	for _, m := range hiding {
		hides, err := s.hasOlder(ctx, m)
		if err != nil {
			return err
		}
		if !hides {
			useless = append(useless, m)
		}
	}
	return s.Metadata.RemoveVersions(ctx, useless...)
}

// hasOlder reports whether a version before m is left. It reads by ID, because a listing may miss a recent version.
func (s *Service) hasOlder(ctx context.Context, m es.Metadata) (bool, error) {
	for _, err := range s.Metadata.Before(ctx, m.Name, m.Version) {
		return true, err
	}
	return false, nil
}
