package signature

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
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

	r = httptest.NewRequest("GET", "http://localhost/photos//../a+b=%c3%a9%7E/?X-Amz-Signature=1", nil)
	r.Header["X-Amz-Meta-A"] = []string{"1", "2  3"}
	lines := strings.Split(canonical(r, url.Values{"a": {"b c"}}, []string{"x-amz-meta-a", "x-empty"}, unsigned), "\n")
	require.Len(t, lines, 8, "each signed header needs one line, even if it has several values or none")
	require.Equal(t, "/photos//../a%2Bb%3D%C3%A9~/", lines[1], "the path must be r.URL.Path, not cleaned, through escape")
	require.Equal(t, "a=b%20c", lines[2], "the query must be the argument query, through canonicalQuery")
	require.Equal(t, "x-amz-meta-a:1,2 3", lines[3], "the value of a header must come from headerValue")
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
	elsewhere := strings.Replace(exampleScope, "us-east-1", "eu-west-1", 1)
	require.NotEqual(t, key, signingKey(exampleSecret, elsewhere), "a key is valid for one region")
	require.NotEqual(t, key, signingKey("another secret", exampleScope), "a key depends on the secret")
}

// TestChunkSignature verifies a second chunk. Only its whole signature may pass, and only after the first chunk.
func TestChunkSignature(t *testing.T) {
	s := Signature{time: exampleTime, scope: exampleScope, key: []byte("key"), value: "of the request"}
	signatureOf := func(previous string) string {
		return sign(s.key, "kind", s.time, s.scope, previous, "a", "b", fmt.Sprintf("%x", sha256.Sum256([]byte("chunk"))))
	}
	first := signatureOf(s.value)
	second := signatureOf(first)
	verify := func(want string) error {
		c := &chunkReader{signature: s, isSigned: true, previous: s.value, hash: sha256.New()}
		c.hash.Write([]byte("chunk"))
		require.NoError(t, c.verify("kind", first, "a", "b"), "the right signature of a first chunk is refused")
		c.hash.Write([]byte("chunk"))
		return c.verify("kind", want, "a", "b")
	}
	require.NoError(t, verify(second), "the right signature of a second chunk is refused")
	require.Equal(t, "SignatureDoesNotMatch", code(verify(first)), "a repeated chunk does not get SignatureDoesNotMatch")
	for _, want := range []string{"", second[:32], second + "0"} {
		require.Equal(t, "IncompleteBody", code(verify(want)), "a signature of %d digits does not get IncompleteBody", len(want))
	}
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

// TestLimitsOfLink signs links by hand, so that nothing but one parameter or the time is wrong with each.
func TestLimitsOfLink(t *testing.T) {
	const malformed, denied = "AuthorizationQueryParametersError", "AccessDenied"
	signed, err := time.Parse(timeFormat, exampleTime)
	require.NoError(t, err)
	for _, test := range []struct {
		name, value string
		after       time.Duration
		want        string
	}{
		{"Expires", "60", -maxSkew, ""}, {"Expires", "60", -maxSkew - time.Second, denied},
		{"Expires", "60", time.Minute, ""}, {"Expires", "60", time.Minute + time.Second, denied},
		{"Expires", "604800", maxExpiry, ""}, {"Expires", "604801", 0, malformed},
		{"Expires", "", 0, malformed}, {"Expires", "soon", 0, malformed}, {"Expires", "-1", -time.Minute, malformed},
		{"Expires", "18446744074", 0, malformed}, // in nanoseconds, this overflows to less than a second
		{"Date", "20130524T", 0, malformed}, {"Algorithm", "AWS4-HMAC-MD5", 0, malformed}, {"Algorithm", "", 0, malformed},
		{"SignedHeaders", "range", 0, malformed}, {"Credential", accessKey + "/20130524/r/s3express/aws4_request", 0, "NotImplemented"},
		{"Credential", "bob/" + exampleScope, 0, "InvalidAccessKeyId"},
	} {
		query := url.Values{
			"X-Amz-Algorithm": {algorithm}, "X-Amz-Credential": {accessKey + "/" + exampleScope}, "versionId": {"1"},
			"X-Amz-Date": {exampleTime}, "X-Amz-Expires": {"60"}, "X-Amz-SignedHeaders": {"host"},
		}
		query.Set("X-Amz-"+test.name, test.value)
		r := httptest.NewRequest(http.MethodGet, "/photos/cat.jpg", nil)
		r.Header.Set("X-Amz-Content-Sha256", emptyHash) // a link does not cover it
		sum := sha256.Sum256([]byte(canonical(r, query, query["X-Amz-SignedHeaders"], unsigned)))
		query.Set("X-Amz-Signature", sign(signingKey(secretKey, exampleScope),
			algorithm, query.Get("X-Amz-Date"), exampleScope, fmt.Sprintf("%x", sum)))
		r.URL.RawQuery = query.Encode()
		s, err := Verify(r, secrets, signed.Add(test.after))
		link := fmt.Sprintf("a link with X-Amz-%s=%s, %v after its date,", test.name, test.value, test.after)
		if test.want != "" {
			require.Equal(t, test.want, code(err), "%s does not get %s", link, test.want)
			continue
		}
		require.NoError(t, err, "%s is refused", link)
		require.Equal(t, accessKey, s.AccessKey, "verifyURL does not return the Signature from authorization.verify")
	}
}
