// Package objects serves objects to clients. It forwards the bodies to and from data services.
//
//	PUT      /objects/NAME   stores the body as NAME, replacing an earlier object
//	GET/HEAD /objects/NAME   returns the object
package objects

import (
	"net/http"

	"gostore/chapter2/apiservice/heartbeat"
	"gostore/chapter2/apiservice/locate"
	"gostore/chapter2/apiservice/objectstream"
	"gostore/common/httpd"
	"gostore/common/names"
)

type handler struct {
	locator      *locate.Locator
	dataServices *heartbeat.Monitor
	dataClient   *objectstream.Client
}

// Handler serves /objects/NAME.
func Handler(locator *locate.Locator, dataServices *heartbeat.Monitor, dataClient *objectstream.Client) http.Handler {
	h := &handler{
		locator:      locator,
		dataServices: dataServices,
		dataClient:   dataClient,
	}

	return httpd.Methods{
		http.MethodPut:  h.put,
		http.MethodGet:  h.get,
		http.MethodHead: h.head,
	}
}

// nameOf returns the name in a request's path. It returns an error if the name cannot be a file
// name, so that the API service does not forward a body that no data service can store.
func nameOf(r *http.Request) (string, error) {
	name, err := names.FromPath(r.URL.EscapedPath())
	if err != nil {
		return "", err
	}

	if _, err := names.File(name); err != nil {
		return "", err
	}
	return name, nil
}
