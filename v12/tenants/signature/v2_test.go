package signature

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// codeOfV2 sends a query and some Content-Types with the signature of another query and image/png.
// It returns the error code, or "".
func codeOfV2(signedQuery, sentQuery string, contentTypes ...string) string {
	credentials := url.Values{
		"AWSAccessKeyId": {accessKey},
		"Expires":        {"60"},
		"Signature":      {signV2(secretKey, "PUT\n\nimage/png\n60\n/photos/a?"+signedQuery)},
	}
	r := httptest.NewRequest(http.MethodPut, "/photos/a?"+sentQuery+"&"+credentials.Encode(), nil)
	r.Header["Content-Type"] = contentTypes

	_, err := verifyV2(r, secrets, time.Unix(0, 0))
	return code(err)
}

// TestV2HiddenParameters moves a signed parameter into its neighbor. If that is accepted, the link
// to an old version returns the newest one.
func TestV2HiddenParameters(t *testing.T) {
	const name = "response-content-disposition"
	for _, test := range []struct{ signed, sent, want string }{
		{"tagging&versionId=1", "tagging&versionId=1", ""},
		{name + "=Q&A=terms&policy.pdf", name + "=Q%26A%3Dterms%26policy.pdf", ""},
		{name + "=policy", name + "=policy", ""},

		{name + "=a&versionId=1", name + "=a%26versionId%3D1", "AccessDenied"},
		{name + "=Q&A&versionId=1", name + "=Q%26A%26versionId%3D1", "AccessDenied"},
		{name + "=a&versionId=1", name + "%3Da%26versionId=1", "AccessDenied"},
		{name + "=a=b", name + "%3Da=b", "AccessDenied"},
		{name + "=a&tagging", name + "=a%26tagging", "AccessDenied"},
		{name + "=a&response-expires=0", name + "=a%26response-expires%3D0", "AccessDenied"},
		{"partNumber=1&uploadId=a", "partNumber=1%26uploadId%3Da", "AccessDenied"},

		{"tagging&versionId=1", "tagging%26versionId=1", "SignatureDoesNotMatch"},
		{"versionId=1", "versionId=1&versionId=2", "SignatureDoesNotMatch"},
	} {
		require.Equal(t, test.want, codeOfV2(test.signed, test.sent, "image/png"), test.sent)
	}
}

// TestV2CutValue cuts a value that a user has chosen, such as a file name, into two parameters. If
// that is accepted, the link to the newest version returns an old one.
func TestV2CutValue(t *testing.T) {
	const name = "response-content-disposition"
	for query, want := range map[string]string{
		"partNumber=1&uploadId=a":                 "",
		"partNumber=1&" + name + "=a":             "",
		name + "=a&response-content-type=image/a": "", // package s3 compares the type

		name + "=a&versionId=1":                           "AccessDenied",
		name + `="a"&versionId=1`:                         "AccessDenied",
		name + "=a&tagging":                               "AccessDenied",
		name + "=a&uploadId=1":                            "AccessDenied",
		name + "=a&response-content-encoding=gzip":        "AccessDenied",
		name + "=a.exe&response-unknown=.txt":             "AccessDenied",
		name + "=a&response-content-type=a&versionId=1":   "AccessDenied",
		"response-content-type=a&versionId=1":             "AccessDenied",
		"response-cache-control=a&response-content-type=": "AccessDenied",
	} {
		require.Equal(t, want, codeOfV2(query, query, "image/png"), query)
	}
}

// codeOfV2Lines sends a PUT to target with the signature of some lines, which follow those of the
// method and the Content-MD5. It returns the error code, or "".
func codeOfV2Lines(signed, target string) string {
	credentials := url.Values{
		"AWSAccessKeyId": {accessKey},
		"Expires":        {"60"},
		"Signature":      {signV2(secretKey, "PUT\n\n"+signed)},
	}
	r := httptest.NewRequest(http.MethodPut, target+"&"+credentials.Encode(), nil)

	_, err := verifyV2(r, secrets, time.Unix(0, 0))
	return code(err)
}

// TestV2CutLines has links whose signer let a user choose a header, with line feeds in it. If they
// are accepted, the link for one upload writes another key, reads any object, or sets a lock.
func TestV2CutLines(t *testing.T) {
	const contentType = "\n60\n/photos/other?response-expires="
	target := "/photos/other?response-expires=%0A60%0A/photos/a"
	require.Equal(t, "AccessDenied", codeOfV2Lines(contentType+"\n60\n/photos/a", target))

	for headers, want := range map[string]string{
		"x-amz-meta-a=b&x-amz-meta-c=d":                        "",
		"x-amz-acl=private&x-amz-copy-source=secret/a":         "",
		"x-amz-copy-source=secret/a&x-amz-meta-a=b":            "",
		"x-amz-object-lock-legal-hold=ON&x-amz-tagging=a":      "",
		"x-amz-checksum-sha256=a&x-amz-copy-source=secret/a":   "AccessDenied",
		"x-amz-meta-name=a&x-amz-object-lock-legal-hold=ON":    "AccessDenied",
		"x-amz-checksum-md5=a&x-amz-object-lock-legal-hold=ON": "AccessDenied",
	} {
		lines := strings.NewReplacer("=", ":", "&", "\n").Replace(headers)
		require.Equal(t, want, codeOfV2Lines("\n60\n"+lines+"\n/photos/a", "/photos/a?"+headers), headers)
	}
}

// TestV2SecondContentType adds a type to the signed one. Both would be stored, and browsers use the
// last.
func TestV2SecondContentType(t *testing.T) {
	require.Equal(t, "SignatureDoesNotMatch", codeOfV2("uploads", "uploads", "image/png", "text/html"))
}

// TestV2RefusesLocks appends parameters that Version 2 does not sign. If that is accepted, the holder of
// an upload link can end a legal hold.
func TestV2RefusesLocks(t *testing.T) {
	require.Empty(t, codeOfV2("versionId=1", "versionId=1", "image/png"))

	for _, appended := range []string{"retention", "legal-hold", "legal-hold=x", "legal%2Dhold"} {
		require.Equal(t, "AccessDenied", codeOfV2("versionId=1", "versionId=1&"+appended, "image/png"), appended)
	}
}
