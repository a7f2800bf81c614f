package objects

import (
	"context"
	"net/http"

	"gostore/common/httpd"
)

// put streams the body to the data service that already holds the name, so that no other data
// service keeps an old body. A new object goes to a random data service.
//
// Two problems remain: two concurrent PUTs of a new name may choose different data services, and
// the data service that holds the name may be down. Chapter 3 solves both by storing every body as
// a separate version.
func (h *handler) put(w http.ResponseWriter, r *http.Request) error {
	if err := httpd.NoPartialPut(r); err != nil {
		return err
	}
	name, err := nameOf(r)
	if err != nil {
		return err
	}

	targets, err := h.chooseTargets(r.Context(), name, r.ContentLength)
	if err != nil {
		return err
	}

	body := httpd.NewBody(w, r)
	err = h.dataClient.Put(r.Context(), targets, name, body, r.ContentLength)
	if body.Err() != nil {
		return body.Err() // the client's fault, not the data service's
	}
	return err
}

// chooseTargets returns the data services that may store an object of size bytes: the one that
// holds the name or, for a new name, those with enough space in random order.
func (h *handler) chooseTargets(ctx context.Context, name string, size int64) ([]string, error) {
	holder, _, err := h.locator.Find(ctx, name) // _ says whether the result is certain
	if err != nil {
		return nil, err
	}

	if holder != "" {
		return []string{holder}, nil
	}
	return h.dataServices.Choose(size, 1)
}
