// Package objects serves objects to clients. Elasticsearch has the names and versions, and the data
// services have the objects' bytes.
//
//	PUT      /objects/NAME               stores the body as the newest version of NAME
//	GET/HEAD /objects/NAME[?version=N]   returns the newest version, or version N
//	DELETE   /objects/NAME               adds a version that marks the object as deleted
package objects

import (
	"net/http"

	"gostore/chapter4/apiservice/heartbeat"
	"gostore/chapter4/apiservice/locate"
	"gostore/chapter4/apiservice/objectstream"
	"gostore/chapter4/es"
	"gostore/common/httpd"
)

type handler struct {
	locator      *locate.Locator
	dataServices *heartbeat.Monitor
	dataClient   *objectstream.Client
	esClient     *es.Client
}

// Handler serves /objects/NAME.
func Handler(locator *locate.Locator, dataServices *heartbeat.Monitor, dataClient *objectstream.Client,
	esClient *es.Client) http.Handler {
	h := &handler{
		locator:      locator,
		dataServices: dataServices,
		dataClient:   dataClient,
		esClient:     esClient,
	}

	return httpd.Methods{
		http.MethodPut:    h.put,
		http.MethodGet:    h.get,
		http.MethodDelete: h.delete,
	}
}
