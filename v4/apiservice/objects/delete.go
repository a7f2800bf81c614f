package objects

import (
	"net/http"

	"gostore/chapter4/es"
	"gostore/common/names"
)

// delete adds a version that marks the object as deleted. Earlier versions can still be read by
// their number.
func (h *handler) delete(w http.ResponseWriter, r *http.Request) error {
	name, err := names.FromPath(r.URL.EscapedPath())
	if err != nil {
		return err
	}
	if err := refuseVersion(r); err != nil {
		return err
	}

	canDelete := func(newest es.Metadata) error {
		if err := checkConditions(r.Header, newest); err != nil {
			return err
		}
		if newest.Hash == "" {
			return es.ErrNotFound // already deleted, or never stored
		}
		return nil
	}

	marker := es.Metadata{Name: name} // a version without a hash
	if _, err := h.addVersion(r.Context(), marker, canDelete); err != nil {
		return err
	}

	w.WriteHeader(http.StatusNoContent)
	return nil
}
