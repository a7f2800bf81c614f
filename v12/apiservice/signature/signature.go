// Package signature checks who sent an S3 request. A client never sends its secret. It signs each request with a key
// derived from the secret. The server computes the same signature and compares.
//
// The signature is AWS Signature Version 4, in headers or in a presigned URL:
// https://docs.aws.amazon.com/AmazonS3/latest/API/sig-v4-authenticating-requests.html
package signature

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	algorithm  = "AWS4-HMAC-SHA256"
	timeFormat = "20060102T150405Z"
	maxSkew    = 15 * time.Minute   // between the clocks of client and server
	maxExpiry  = 7 * 24 * time.Hour // of a presigned URL
)

// Error says why a request was refused. Code is one of S3's error codes.
type Error struct{ Code, Message string }

func (e *Error) Error() string { return e.Code + ": " + e.Message }

func refuse(code, format string, args ...any) error {
	return &Error{code, fmt.Sprintf(format, args...)}
}

// Secrets returns the secret of an access key.
type Secrets func(accessKey string) (secret string, known bool)

// Signature is a verified signature of a request. The zero value stands for an anonymous request.
type Signature struct {
	AccessKey string

	value string // in hexadecimal; the signature of the first chunk covers it
	time  string
	scope string // date/region/s3/aws4_request
	key   []byte // derived from the secret, for this scope
}

// Verify checks the signature of a request. It does not read the body, which Payload verifies. The signature covers the
// query, and all headers that begin with x-amz-.
func Verify(r *http.Request, secrets Secrets, now time.Time) (Signature, error) {
	query := r.URL.Query()
	switch {
	case query.Has("X-Amz-Signature"), query.Has("X-Amz-Algorithm"), query.Has("X-Amz-Credential"):
		signature, err := verifyURL(r, query, secrets, now)
		return signature, aboutQuery(err)
	case strings.HasPrefix(r.Header.Get("Authorization"), "AWS "):
		return Signature{}, refuse("InvalidRequest", "only URLs can have a Signature Version 2: set the client to Version 4")
	case r.Header.Get("Authorization") != "":
		return verifyHeader(r, secrets, now)
	}
	return Signature{}, nil
}

func verifyHeader(r *http.Request, secrets Secrets, now time.Time) (Signature, error) {
	auth, err := parseAuthorization(r.Header.Get("Authorization"))
	if err != nil {
		return Signature{}, err
	}
	auth.time = r.Header.Get("X-Amz-Date")
	signed, err := time.Parse(timeFormat, auth.time)
	if err != nil {
		return Signature{}, refuse("AccessDenied", "the header X-Amz-Date must be a time such as 20261218T120000Z")
	}
	if skew := now.Sub(signed); skew.Abs() > maxSkew {
		return Signature{}, refuse("RequestTimeTooSkewed",
			"the request was signed at %s, but the server's time is %s: check the client's clock", auth.time,
			now.UTC().Format(timeFormat))
	}
	return auth.verify(r, r.URL.Query(), payloadHash(r), secrets)
}

func verifyURL(r *http.Request, query url.Values, secrets Secrets, now time.Time) (Signature, error) {
	if query.Get("X-Amz-Algorithm") != algorithm {
		return Signature{}, refuse("AuthorizationQueryParametersError", "X-Amz-Algorithm must be %s", algorithm)
	}
	auth, err := newAuthorization(query.Get("X-Amz-Credential"), query.Get("X-Amz-SignedHeaders"),
		query.Get("X-Amz-Signature"))
	if err != nil {
		return Signature{}, err
	}
	auth.time = query.Get("X-Amz-Date")
	signed, err := time.Parse(timeFormat, auth.time)
	seconds, noNumber := strconv.ParseUint(query.Get("X-Amz-Expires"), 10, 31)
	expiry := time.Duration(seconds) * time.Second
	switch {
	case err != nil || noNumber != nil || expiry > maxExpiry:
		return Signature{}, refuse("AuthorizationQueryParametersError",
			"the URL needs X-Amz-Date, and X-Amz-Expires of at most %d seconds", int(maxExpiry.Seconds()))
	case now.Before(signed.Add(-maxSkew)):
		return Signature{}, refuse("AccessDenied", "the URL is not valid before %s", auth.time)
	case now.After(signed.Add(expiry)):
		return Signature{}, refuse("AccessDenied", "the URL expired at %s", signed.Add(expiry).Format(timeFormat))
	}
	query.Del("X-Amz-Signature")
	return auth.verify(r, query, unsigned, secrets)
}

// aboutQuery changes the code of an error about the Authorization header. A presigned URL has the same fields, but S3
// has another error code for them.
func aboutQuery(err error) error {
	var refusal *Error
	if errors.As(err, &refusal) && refusal.Code == "AuthorizationHeaderMalformed" {
		return &Error{"AuthorizationQueryParametersError", refusal.Message}
	}
	return err
}

// authorization is a signature that has not been verified yet.
type authorization struct {
	accessKey, scope, time string
	headers                []string // names, in lower case
	signature              string
}

// parseAuthorization reads a header such as
//
//	AWS4-HMAC-SHA256 Credential=KEY/20261218/us-east-1/s3/aws4_request, SignedHeaders=host;x-amz-date, Signature=…
func parseAuthorization(header string) (authorization, error) {
	fields, isV4 := strings.CutPrefix(header, algorithm+" ")
	if !isV4 {
		return authorization{}, refuse("InvalidArgument", "the header Authorization must begin with %s", algorithm)
	}
	values := map[string]string{}
	for field := range strings.SplitSeq(fields, ",") {
		name, value, _ := strings.Cut(strings.TrimSpace(field), "=")
		values[name] = value
	}
	return newAuthorization(values["Credential"], values["SignedHeaders"], values["Signature"])
}

func newAuthorization(credential, headers, signature string) (authorization, error) {
	// An access key may contain slashes. A scope always has three.
	parts := strings.Split(credential, "/")
	if len(parts) >= 5 && slices.Contains([]string{"s3express", "s3-object-lambda"}, parts[len(parts)-2]) {
		return authorization{}, refuse("NotImplemented", "the service %s is not supported", parts[len(parts)-2])
	}
	if len(parts) < 5 || !strings.HasSuffix(credential, "/s3/aws4_request") {
		return authorization{}, refuse("AuthorizationHeaderMalformed",
			"the credential must be KEY/DATE/REGION/s3/aws4_request")
	}
	split := len(parts) - 4
	a := authorization{
		accessKey: strings.Join(parts[:split], "/"), scope: strings.Join(parts[split:], "/"),
		headers: strings.Split(headers, ";"), signature: signature,
	}
	if !slices.Contains(a.headers, "host") || signature == "" {
		return authorization{}, refuse("AuthorizationHeaderMalformed",
			"the signature is missing or does not cover the header Host")
	}
	return a, nil
}

// verify computes the signature of the request and compares it with the client's.
func (a authorization) verify(r *http.Request, query url.Values, payload string, secrets Secrets) (Signature, error) {
	date, _, _ := strings.Cut(a.scope, "/")
	if !strings.HasPrefix(a.time, date+"T") { // the key for a date such as 2026 would be valid all year
		return Signature{}, refuse("AuthorizationHeaderMalformed",
			"the credential is for %s, but the request has the time %s", date, a.time)
	}
	if err := a.checkSigned(r); err != nil {
		return Signature{}, err
	}
	secret, known := secrets(a.accessKey)
	if !known {
		return Signature{}, refuse("InvalidAccessKeyId", "there is no access key %.64q", a.accessKey)
	}
	key := signingKey(secret, a.scope)
	matches := func(request string) bool {
		sum := sha256.Sum256([]byte(request))
		return hmac.Equal([]byte(sign(key, algorithm, a.time, a.scope, hex.EncodeToString(sum[:]))), []byte(a.signature))
	}
	if !matches(canonical(r, query, a.headers, payload)) && !slices.ContainsFunc(a.variants(r, query, payload), matches) {
		return Signature{}, a.errWrong(r)
	}
	return Signature{AccessKey: a.accessKey, value: a.signature, time: a.time, scope: a.scope, key: key}, nil
}

// errWrong returns the error for a wrong signature, with its likely cause.
func (a authorization) errWrong(r *http.Request) error {
	for _, name := range a.headers {
		if headerValue(r, name) == "" && r.Header.Values(name) == nil {
			return refuse("SignatureDoesNotMatch", "the signed header %.80q did not arrive: has a proxy dropped it?", name)
		}
	}
	return refuse("SignatureDoesNotMatch", "the signature is wrong: check the secret key, "+
		"and whether a proxy has changed the request. It arrived for host %q", r.Host)
}

// variants returns the canonical request as some clients write it. curl does not decode a %2F in the path.
func (a authorization) variants(r *http.Request, query url.Values, payload string) []string {
	return []string{
		strings.Replace(canonical(r, query, a.headers, payload), escape(r.URL.Path, "/"), r.URL.EscapedPath(), 1),
		canonical(withPlainSpaces(r), query, a.headers, payload),
	}
}

// withPlainSpaces returns a request as aws-cli and mc sign it: they treat tabs and Unicode spaces in headers as
// ordinary spaces. rclone and the Go SDK do not.
func withPlainSpaces(r *http.Request) *http.Request {
	r = r.Clone(r.Context())
	for _, values := range r.Header {
		for i, value := range values {
			values[i] = strings.Join(strings.Fields(value), " ")
		}
	}
	return r
}

// checkSigned refuses unsigned x-amz- headers. They change what a request does, and a proxy could have added them.
func (a authorization) checkSigned(r *http.Request) error {
	for name := range r.Header {
		name = strings.ToLower(name)
		if strings.HasPrefix(name, "x-amz-") && !slices.Contains(a.headers, name) && name != "x-amz-content-sha256" {
			return refuse("AccessDenied", "the header %s is not signed", name)
		}
	}
	return nil
}

// canonical returns a request in the form that both sides sign.
func canonical(r *http.Request, query url.Values, headers []string, payload string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n%s\n%s\n", r.Method, escape(r.URL.Path, "/"), canonicalQuery(query))
	for _, name := range headers {
		fmt.Fprintf(&b, "%s:%s\n", name, headerValue(r, name))
	}
	fmt.Fprintf(&b, "\n%s\n%s", strings.Join(headers, ";"), payload)
	return b.String()
}

// canonicalQuery sorts by name first. In a sorted list of NAME=VALUE, "a-b=1" would come before "a=1".
func canonicalQuery(query url.Values) string {
	escaped := url.Values{}
	for name, values := range query {
		for _, value := range values {
			escaped.Add(escape(name, ""), escape(value, ""))
		}
	}
	var pairs []string
	for _, name := range slices.Sorted(maps.Keys(escaped)) {
		for _, value := range slices.Sorted(slices.Values(escaped[name])) {
			pairs = append(pairs, name+"="+value)
		}
	}
	return strings.Join(pairs, "&")
}

// headerValue returns the value of a header in the form that is signed. Package net/http moves some headers from
// r.Header to fields of r.
func headerValue(r *http.Request, name string) string {
	switch name {
	case "host":
		return r.Host
	case "content-length":
		return strconv.FormatInt(r.ContentLength, 10)
	case "transfer-encoding":
		return strings.Join(r.TransferEncoding, ",")
	}
	var values []string
	for _, value := range r.Header.Values(name) {
		words := strings.FieldsFunc(strings.TrimSpace(value), func(a rune) bool { return a == ' ' })
		values = append(values, strings.Join(words, " "))
	}
	return strings.Join(values, ",")
}

// escape percent-encodes all bytes except letters, digits, -_.~ and those in keep.
func escape(text, keep string) string {
	var b strings.Builder
	for i := range len(text) {
		c := text[i]
		if 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || strings.IndexByte("-_.~"+keep, c) >= 0 {
			b.WriteByte(c)
		} else {
			fmt.Fprintf(&b, "%%%02X", c)
		}
	}
	return b.String()
}

// signingKey derives a key that is valid for one day, region and service only.
func signingKey(secret, scope string) []byte {
	key := []byte("AWS4" + secret)
	for part := range strings.SplitSeq(scope, "/") {
		key = mac(key, part)
	}
	return key
}

// sign returns the signature of some lines, in hexadecimal.
func sign(key []byte, lines ...string) string {
	return hex.EncodeToString(mac(key, strings.Join(lines, "\n")))
}

func mac(key []byte, text string) []byte {
	h := hmac.New(sha256.New, key)
	h.Write([]byte(text))
	return h.Sum(nil)
}
