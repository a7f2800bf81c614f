package s3

import (
	"io"
	"net/http"

	"gostore/common/httpd"
)

// isHealthCheck reports whether r asks for /_health, which is not a valid name for a bucket. But
// if the bucket is in the host name, every path is a key.
func (s *Service) isHealthCheck(r *http.Request) bool {
	isRead := r.Method == http.MethodGet || r.Method == http.MethodHead
	if !isRead || r.URL.Path != "/_health" {
		return false
	}

	bucket, _ := s.bucketInHost(r.Host) // a load balancer may send a host that we do not know
	return bucket == ""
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
