package s3

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/common/httpd"
)

// TestRefusalsNameWayOut asks for features that the store lacks. The user must learn what to do.
func TestRefusalsNameWayOut(t *testing.T) {
	for line, want := range map[string]string{
		"PUT /b?cors":             "ALLOWED_ORIGINS",
		"PUT /b?website":          "bucket policy",
		"DELETE /b?object-lock":   "cannot be disabled",
		"PUT /b/k?renameObject":   "copy the object",
		"DELETE /b/k?versionid=1": "spelling",
		"POST /b":                 "multipart/form-data",
	} {
		_, err := routeLine(t, line, nil)
		require.ErrorContains(t, err, want, line)
	}

	_, err := routeLine(t, "PUT /b/k", http.Header{"X-Amz-Server-Side-Encryption": {"AES256"}})
	require.ErrorContains(t, err, "turn off server-side encryption")

	r, err := routeLine(t, "PUT /b/k", http.Header{"X-Amz-Acl": {"public-read"}})
	require.NoError(t, err)
	require.ErrorContains(t, r.checkObjectACL(), "bucket policy")
}

// TestRefusedRulesNameWayOut does the same for lifecycle rules.
func TestRefusedRulesNameWayOut(t *testing.T) {
	for rule, want := range map[string]string{
		"<Transition><Days>1</Days></Transition>":          "one storage class",
		"<Filter><And><Prefix>a</Prefix></And></Filter>":   "one Prefix",
		"<Filter><Tag><Key>a</Key></Tag></Filter>":         "applies to all keys",
		"<Expiration><Date>2030-01-01</Date></Expiration>": "older objects may expire",
	} {
		var body lifecycleBody
		err := decodeXML([]byte("<LifecycleConfiguration><Rule>"+rule+"</Rule></LifecycleConfiguration>"), &body)
		if err == nil {
			err = checkAndNameRules(body.Rules)
		}
		require.ErrorContains(t, err, want, rule)
	}
}

// TestRefusalIsLoggedOnce checks that the log gets the code and the cause of an error, each once.
func TestRefusalIsLoggedOnce(t *testing.T) {
	r := httptest.NewRequest(http.MethodGet, "/b/k", nil)
	for want, cause := range map[string]error{
		"NotImplemented: no locks":     refuse("NotImplemented", "no locks"),
		"ServiceUnavailable: no index": httpd.Unavailable("no index"),
		"InternalError: a detail":      errors.New("a detail"),
	} {
		err := toXMLError(r, cause)
		require.EqualError(t, err, want)
		require.Contains(t, httpd.AsError(err).Body, "<Code>")
		require.NotContains(t, httpd.AsError(err).Body, "a detail")
	}
}
