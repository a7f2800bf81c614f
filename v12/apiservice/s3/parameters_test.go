package s3

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// routeLine finds the operation for a signed request such as "GET /bucket?acl".
func routeLine(t *testing.T, line string, header http.Header) (*request, error) {
	service := &Service{accepted: acceptedInputs()}
	service.operations = service.supportedOperations()

	method, target, _ := strings.Cut(line, " ")
	r := &request{Request: httptest.NewRequest(method, "http://localhost"+target, nil)}
	r.Header = header
	r.signature.AccessKey = "alice"
	require.NoError(t, service.parseURL(r))

	_, err := service.findOperation(r)
	return r, err
}

// TestIgnoredParameters checks which parameters reach an operation. If it lost its versionId, it
// would use the newest version.
func TestIgnoredParameters(t *testing.T) {
	for line, want := range map[string]string{
		"GET /?Version=2006-03-01":           "",
		"GET /b?Version=2006-03-01&prefix=a": "prefix=a",
		"GET /b?versions&v=1&v=2":            "versions=",
		"GET /b?prefix=a&prefix=a":           "prefix=a&prefix=a",
		"HEAD /b?prefix=a":                   "",
		"GET /b/k?12345&versionId=1":         "versionId=1",
		"GET /b/k?events=1&Action=view":      "",
		"GET /b/k?response-expires=0":        "response-expires=0",
		"HEAD /b/k?partNumber=1&versionId=1": "partNumber=1&versionId=1",
		"GET /b/k?acl&versionId=1":           "acl=&versionId=1",
		"GET /b/k?tagging&versionId=1":       "tagging=&versionId=1",
		"GET /b/k?attributes&versionId=1":    "attributes=&versionId=1",

		"GET /b/k?max-parts=1&part-number-marker=2&uploadId=3": "max-parts=1&part-number-marker=2&uploadId=3",

		"PUT /b?Version=2006-03-01":         "",
		"PUT /b/k?x-purpose=a&X-Trace":      "",
		"PUT /b/k?X-Amz-Meta-A=b":           "X-Amz-Meta-A=b",
		"POST /b?delete&response-expires=0": "delete=",
		"DELETE /b/k?versionId=1&Version=a": "versionId=1",
	} {
		r, err := routeLine(t, line, nil)
		require.NoError(t, err, line)
		require.Equal(t, want, r.query.Encode(), line)
	}
}

// TestRefusedParameters sends parameters that may mean something else than the store would do.
func TestRefusedParameters(t *testing.T) {
	for line, want := range map[string]string{
		"DELETE /b/k?versionid=1": "NotImplemented",
		"DELETE /b/k?VersionId=1": "NotImplemented",
		"DELETE /b/k?version=1":   "NotImplemented",
		"PUT /b/k?append=true":    "NotImplemented",
		"GET /b?invented":         "NotImplemented",
		"GET /b?invented=":        "NotImplemented",
		"GET /b?logging=1":        "NotImplemented",

		"GET /b?prefix=&prefix=a":         "InvalidArgument",
		"GET /b/k?versionId=&versionId=1": "InvalidArgument",
	} {
		_, err := routeLine(t, line, nil)
		require.ErrorContains(t, err, want, line)
	}
}

// TestFormWithLabel checks that a label in the URL does not turn a form into an unknown operation.
func TestFormWithLabel(t *testing.T) {
	r, _ := routeLine(t, "POST /b?x-purpose=a", http.Header{"Content-Type": {"multipart/form-data"}})
	require.True(t, r.isForm())
}
