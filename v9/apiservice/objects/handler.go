// Package objects serves objects to clients. Elasticsearch has the names and versions, and the data
// services have the objects' bytes.
//
//	PUT      /objects/NAME               stores the body as the newest version of NAME
//	GET/HEAD /objects/NAME[?version=N]   returns the newest version, or version N
//	DELETE   /objects/NAME               adds a version that marks the object as deleted
//	DELETE   /objects/NAME?version=N     removes version N permanently
package objects

import (
	"maps"
	"net/http"

	"gostore/chapter9/apiservice/erasure"
	"gostore/chapter9/apiservice/leases"
	"gostore/chapter9/apiservice/placement"
	"gostore/chapter9/buffers"
	"gostore/chapter9/es"
	"gostore/common/httpd"
)

type handler struct {
	*Blobs
	esClient    *es.Client
	leaseClient *leases.Client
	homes       *placement.Homes
	pool        *buffers.Pool // for small objects
}

// Handler serves /objects/NAME.
// uploadMethods are the methods that start resumable uploads.
func Handler(blobs *Blobs, esClient *es.Client, leaseClient *leases.Client, homes *placement.Homes,
	uploadMethods httpd.Methods) http.Handler {
	h := &handler{
		Blobs:       blobs,
		esClient:    esClient,
		leaseClient: leaseClient,
		homes:       homes,
		pool:        buffers.New(erasure.MaxSmall),
	}

	methods := httpd.Methods{
		http.MethodPut:    h.put,
		http.MethodGet:    h.get,
		http.MethodDelete: h.delete,
	}
	maps.Copy(methods, uploadMethods)
	return methods
}
