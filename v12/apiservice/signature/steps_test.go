package signature

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7/pkg/signer"
	"github.com/stretchr/testify/require"
)

// The example "GET Object" from
// https://docs.aws.amazon.com/AmazonS3/latest/API/sig-v4-header-based-auth.html, step by step.
const (
	exampleTime    = "20130524T000000Z"
	exampleScope   = "20130524/us-east-1/s3/aws4_request"
	exampleSecret  = "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"
	exampleRequest = `GET
/test.txt

host:examplebucket.s3.amazonaws.com
range:bytes=0-9
x-amz-content-sha256:` + emptyHash + `
x-amz-date:` + exampleTime + `

host;range;x-amz-content-sha256;x-amz-date
` + emptyHash
)

// TestCanonicalRequest compares the text to sign with the example in Amazon's documentation, and tries a path and a
// query that need escaping.
func TestCanonicalRequest(t *testing.T) {
	r := httptest.NewRequest("GET", "https://examplebucket.s3.amazonaws.com/test.txt", nil)
	r.Header.Set("Range", "  bytes=0-9 ")
	r.Header.Set("X-Amz-Content-Sha256", emptyHash)
	r.Header.Set("X-Amz-Date", exampleTime)
	r.Header.Set("User-Agent", "is not signed")
	headers := strings.Split("host;range;x-amz-content-sha256;x-amz-date", ";")
	require.Equal(t, exampleRequest, canonical(r, r.URL.Query(), headers, emptyHash),
		"the text differs from Amazon's example")

	r = httptest.NewRequest("PUT", "http://localhost:9000/photos/a%20cat%2B1.jpg?uploadId=x%2Fy&partNumber=2&tagging", nil)
	require.Equal(t, "PUT\n/photos/a%20cat%2B1.jpg\npartNumber=2&tagging=&uploadId=x%2Fy\nhost:localhost:9000\n\nhost\n"+unsigned,
		canonical(r, r.URL.Query(), []string{"host"}, unsigned), "the path is not escaped, or the query is not sorted")
}

// TestSigningKey compares a signature with the example in Amazon's documentation.
func TestSigningKey(t *testing.T) {
	key := signingKey(exampleSecret, exampleScope)
	const hashOfRequest = "7344ae5b7ee6c3e7e6b0fe0640412a37625d1fbfff95c48bbb2dc43964946972"
	require.Equal(t, "f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41",
		sign(key, algorithm, exampleTime, exampleScope, hashOfRequest),
		"the key does not give the signature in Amazon's example")
	nextDay := strings.Replace(exampleScope, "24", "25", 1)
	require.NotEqual(t, key, signingKey(exampleSecret, nextDay), "a key is valid for one day")
}

// TestPresignedURL checks a link that minio-go has signed for an hour. It must work for that time and that object only.
func TestPresignedURL(t *testing.T) {
	r := received(t, signer.PreSignV4(*newRequest(t, http.MethodGet, ""), accessKey, secretKey, "", region, 3600))
	verify := func(after time.Duration) error {
		_, err := verifyURL(r, r.URL.Query(), secrets, time.Now().Add(after))
		return err
	}
	require.NoError(t, verify(30*time.Minute), "a link is refused before it has expired")
	require.Equal(t, "AccessDenied", code(verify(61*time.Minute)), "a link that has expired does not get AccessDenied")
	require.Equal(t, "AccessDenied", code(verify(-time.Hour)), "a link from the future does not get AccessDenied")
	r.URL.Path += "2"
	require.Equal(t, "SignatureDoesNotMatch", code(verify(0)), "a link is accepted for another object")
}
