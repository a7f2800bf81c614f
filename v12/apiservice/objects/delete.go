package objects

import (
	"net/http"

	"gostore/chapter12/buckets"
	"gostore/chapter12/es"
	"gostore/common/names"
)

// delete adds a version that marks the object as deleted. Earlier versions can still be read by their number.
func (h *Service) delete(w http.ResponseWriter, r *http.Request) error {
	name, err := names.FromPath(r.URL.EscapedPath())
	if err != nil {
		return err
	}
	switch version, err := versionOf(r); {
	case err != nil:
		return err
	case version > 0:
		return h.deleteVersion(w, r, name, version)
	}
	allows := ConditionOf(r.Header)
	_, err = h.leases.Add(r.Context(), es.Metadata{Name: name}, func(newest es.Metadata) (err error) {
		if allows != nil {
			err = allows(newest)
		}
		if err == nil && newest.Hash == "" {
			err = es.ErrNotFound // already deleted
		}
		return err
	})
	if err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// deleteVersion removes a version permanently, if that version meets the request's condition. It needs no data service,
// so it also works for a lost object.
func (h *Service) deleteVersion(w http.ResponseWriter, r *http.Request, name string, version int64) error {
	m, err := h.versions.Version(r.Context(), name, version)
	if allows := ConditionOf(r.Header); err == nil && allows != nil {
		err = allows(m)
	}
	if err == nil {
		err = (&buckets.Store{Metadata: h.versions}).Remove(r.Context(), m) // with the versions that S3 hides behind it
	}
	if err == nil {
		w.WriteHeader(http.StatusNoContent)
	}
	return err
}
