package elastic

import (
	"fmt"
	"net"
	"net/http"

	"gostore/common/httpd"
)

// checkHost returns an error for a request that may come from a web page: see [httpd.Hosts]. The
// real server has no such check, but this one runs beside a reader's browser.
func checkHost(r *http.Request, hosts httpd.Hosts) error {
	local, _ := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	if hosts.Admits(r, local) {
		return nil
	}

	reason := fmt.Sprintf("the embedded Elasticsearch does not know the host %.255q: "+
		"use localhost or an IP address, also in the Host that a proxy sends", r.Host)
	return &apiError{status: http.StatusForbidden, kind: "security_exception", reason: reason}
}
