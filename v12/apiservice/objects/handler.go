// Package objects serves objects to clients. Elasticsearch has the names and versions, and the data services have the
// objects' bytes.
//
//	PUT      /objects/NAME               stores the body as the newest version of NAME
//	GET/HEAD /objects/NAME[?version=N]   returns the newest version, or version N
//	DELETE   /objects/NAME               adds a version that marks the object as deleted
//	DELETE   /objects/NAME?version=N     removes version N permanently
package objects

import (
	"maps"
	"net/http"

	"gostore/chapter12/apiservice/erasure"
	"gostore/chapter12/apiservice/leases"
	"gostore/chapter12/buffers"
	"gostore/chapter12/es"
	"gostore/common/httpd"
)

// Service stores and serves objects. It is safe for concurrent use.
type Service struct {
	*Blobs
	versions *es.Client
	leases   *leases.Client
	memory   memory
}

// New returns a service.
func New(blobs *Blobs, versions *es.Client, leases *leases.Client) *Service {
	h := &Service{Blobs: blobs, versions: versions, leases: leases}
	h.memory.objects = buffers.New(erasure.MaxSmall)
	return h
}

// Handler serves /objects/NAME. more has the methods that start resumable uploads.
func (h *Service) Handler(more httpd.Methods) http.Handler {
	methods := httpd.Methods{http.MethodPut: h.put, http.MethodGet: h.get, http.MethodDelete: h.delete}
	maps.Copy(methods, more)
	return methods
}
