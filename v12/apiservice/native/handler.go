// Package native serves the store's own API.
//
//	PUT      /objects/NAME               stores the body as the newest version of NAME
//	GET/HEAD /objects/NAME[?version=N]   returns the newest version, or version N
//	DELETE   /objects/NAME               adds a version that marks the object as deleted
//	DELETE   /objects/NAME?version=N     removes version N permanently, unless it is locked
//	GET      /versions/[NAME]            lists the versions of one object, or of all
//	GET      /locate/HASH                names the data services that hold the shards of a blob
package native

import (
	"maps"
	"net/http"
	"time"

	"gostore/chapter12/apiservice/objects"
	"gostore/chapter12/blobs/leases"
	"gostore/chapter12/blobs/locate"
	"gostore/chapter12/es"
	"gostore/chapter12/tenants/quota"
	"gostore/common/httpd"
)

// Service answers requests of the native API. It is safe for concurrent use.
type Service struct {
	Objects  *objects.Service
	Metadata *es.Client
	Leases   *leases.Client
	Locator  *locate.Locator
	Quotas   *quota.Ledger

	// TimeReached returns the time by which retentions end: see lock.Actor.
	TimeReached func() time.Time
}

// Routes returns the handlers of all paths. uploadMethods start resumable uploads at /objects/NAME.
func (s *Service) Routes(uploadMethods httpd.Methods) httpd.Routes {
	methods := httpd.Methods{
		http.MethodPut:    s.put,
		http.MethodGet:    s.get,
		http.MethodDelete: s.delete,
	}
	maps.Copy(methods, uploadMethods)

	return httpd.Routes{
		"objects":  methods,
		"versions": httpd.Methods{http.MethodGet: s.listVersions},
		"locate":   httpd.Methods{http.MethodGet: s.locate},
	}
}
