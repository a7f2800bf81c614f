package s3

import (
	"io"
	"net/http"

	"gostore/common/httpd"
)

// isHealthCheck reports whether r asks for /?healthz. No path would do: if the bucket is in the
// host name, every path is a key.
func isHealthCheck(r *http.Request) bool {
	isRead := r.Method == http.MethodGet || r.Method == http.MethodHead
	return isRead && r.URL.Path == "/" && r.URL.Query().Has("healthz")
}

// serveHealth tells a load balancer whether the service is ready. Anyone may ask, so the response
// omits the reason, which may name internal servers.
func (s *Service) serveHealth(w http.ResponseWriter) error {
	httpd.SetRouteName(w, "healthz")

	for _, check := range s.HealthChecks {
		if check() != nil {
			return httpd.Unavailable("not ready: /healthz of the native API has the reason")
		}
	}

	_, err := io.WriteString(w, "ok\n")
	return err
}
