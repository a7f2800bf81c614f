package admin

import (
	"net/http"
	"strings"
	"testing"

	"gostore/tests/s3"
	"gostore/tests/suite"
)

// statusSeesServerErrors breaks only the listings of one bucket, which no health check notices.
// Signed listings must show in status, on both APIs. A stranger's must not.
func statusSeesServerErrors(t *testing.T, s *suite.Store) {
	s, setFault := s.Interfere(t, "NATIVE_API=")
	bucket := s3.NewBucket(t, s)
	owner := bucket.Owner(t, 0)
	owner.Want(t, "200", "PUT ?acl", "", "X-Amz-Acl", "public-read")
	await(t, s, yes("^healthy"), "status")

	const prefix = "unlistable"
	setFault(func(_ *http.Request, body string) (int, string) {
		if strings.Contains(body, prefix) {
			return http.StatusTooManyRequests, "{}"
		}
		return 0, ""
	})

	native := owner
	native.URL = s.API[1]
	suite.Eventually(t, suite.MaintenanceTimeout, func() error {
		owner.Want(t, "503 ServiceUnavailable", "GET ?prefix="+prefix, "")
		owner.Want(t, "200", "GET ?prefix=other", "")
		native.Want(t, "503", "GET /versions/"+prefix, "")
		return check(t, s, no(`(API service \S+ keeps answering requests with 503.*\n.*){2}`), "status")
	})

	stranger := s3.User{Store: s, URL: owner.URL}
	suite.Eventually(t, suite.MaintenanceTimeout, func() error {
		stranger.Want(t, "503 ServiceUnavailable", "GET ?prefix="+prefix, "")
		return check(t, s, yes("^healthy"), "status")
	})
}
