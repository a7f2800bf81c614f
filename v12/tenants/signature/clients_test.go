package signature

import (
	"crypto/hmac"
	"crypto/sha1"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// signedByHand returns a GET with the header X-Amz-Meta-A. The signature is for the value signed, and for a date.
func signedByHand(sent, signed, date string) *http.Request {
	const headers = "host;x-amz-date;x-amz-meta-a"
	now, scope := time.Now().UTC().Format(timeFormat), date+"/us-east-1/s3/aws4_request"
	request := sha256.Sum256(fmt.Appendf(nil, "GET\n/photos\n\nhost:example.com\nx-amz-date:%s\nx-amz-meta-a:%s\n\n%s\n%s",
		now, signed, headers, emptyHash))
	r := httptest.NewRequest(http.MethodGet, "/photos", nil)
	r.Header = http.Header{"X-Amz-Date": {now}, "X-Amz-Meta-A": {sent}, "Authorization": {
		fmt.Sprintf("%s Credential=%s/%s, SignedHeaders=%s, Signature=%s", algorithm, accessKey, scope, headers,
			sign(signingKey(secretKey, scope), algorithm, now, scope, fmt.Sprintf("%x", request))),
	}}
	return r
}

// TestSpaces signs a header as rclone does, and as aws-cli does. Both must work.
func TestSpaces(t *testing.T) {
	const sent = "a\tb\u00a0c   d"
	for signed, want := range map[string]string{"a\tb\u00a0c d": "", "a b c d": "", "a b cd": "SignatureDoesNotMatch"} {
		r := signedByHand(sent, signed, time.Now().UTC().Format("20060102"))
		_, err := Verify(r, secrets, time.Now())
		require.Equal(t, want, code(err), "%q", signed)
		require.Equal(t, sent, r.Header.Get("X-Amz-Meta-A"))
	}
}

// TestIncompleteDate signs with a key for less than a whole date. If that works, a leaked key does not expire in a day.
func TestIncompleteDate(t *testing.T) {
	for _, format := range []string{"", "2006", "200601", "20060102T"} {
		_, err := Verify(signedByHand("a", "a", time.Now().UTC().Format(format)), secrets, time.Now())
		require.Equal(t, "AuthorizationHeaderMalformed", code(err), format)
	}
}

// TestV2 checks what an old presigned URL covers. Nobody may add a header or an operation to it.
func TestV2(t *testing.T) {
	for _, test := range []struct{ signed, sent, want string }{
		{"/photos/", "/photos/?prefix=a&", "AccessDenied"},
		{"/photos/a/", "/photos/a?", "SignatureDoesNotMatch"},
		{"/photos/a", "/photos/a?tagging&", "SignatureDoesNotMatch"},
		{"x-amz-meta-a:b\n/photos/a", "/photos/a?x-amz-meta-a=b&", ""},
		{"/photos/a", "/photos/a?x-amz-copy-source=secret/a&", "SignatureDoesNotMatch"},
	} {
		h := hmac.New(sha1.New, []byte(secretKey))
		h.Write([]byte("PUT\n\n\n9999999999\n" + test.signed))
		query := url.Values{
			"AWSAccessKeyId": {accessKey}, "Expires": {"9999999999"},
			"Signature": {base64.StdEncoding.EncodeToString(h.Sum(nil))},
		}
		_, err := verifyV2(httptest.NewRequest(http.MethodPut, test.sent+query.Encode(), nil), secrets, time.Unix(9999999000, 0))
		require.Equal(t, test.want, code(err), test.sent)
	}
}
