// Package signature checks who sent an S3 request. A client never sends its secret. It signs each
// request with a key derived from the secret. The server computes the same signature and compares.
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
	dateFormat = "20060102"
	timeFormat = "20060102T150405Z"
	maxSkew    = 15 * time.Minute   // between the clocks of client and server
	maxExpiry  = 7 * 24 * time.Hour // of a presigned URL
)

// Error says why a request was refused.
type Error struct {
	Code    string // one of S3's error codes
	Message string
}

func (e *Error) Error() string { return e.Code + ": " + e.Message }

// refuse returns an *Error with a formatted message.
func refuse(code, format string, args ...any) error {
	return &Error{Code: code, Message: fmt.Sprintf(format, args...)}
}

// unknownKeyError does not quote the key. Errors are logged, and the client may have swapped its key
// and its secret.
func unknownKeyError() error {
	return refuse("InvalidAccessKeyId", "there is no account with this access key")
}

// Secrets returns the secret of an access key.
type Secrets func(accessKey string) (secret string, known bool)

// Signature is a verified signature of a request. The zero value stands for an anonymous request.
type Signature struct {
	AccessKey string

	value string // in hexadecimal; if the body has signed chunks, the first one covers it
	time  string
	scope string // date/region/s3/aws4_request
	key   []byte // derived from the secret, for this scope
}

// Verify checks the signature of a request. It does not read the body, which Payload verifies. The
// signature covers the query, and all headers that begin with x-amz-. For a request without a
// signature, Verify returns the zero value and no error.
func Verify(r *http.Request, secrets Secrets, now time.Time) (Signature, error) {
	query := r.URL.Query()
	isPresigned := query.Has("X-Amz-Signature") || query.Has("X-Amz-Algorithm") || query.Has("X-Amz-Credential")
	if isPresigned {
		signature, err := verifyURL(r, query, secrets, now)
		if err != nil {
			return Signature{}, toQueryError(err)
		}
		return signature, nil
	}

	header := r.Header.Get("Authorization")
	if header == "" {
		return Signature{}, nil // anonymous
	}
	if strings.HasPrefix(header, "AWS ") {
		return Signature{}, refuse("InvalidRequest",
			"only URLs can have a Signature Version 2: set the client to Version 4")
	}
	return verifyHeader(r, secrets, now)
}

// verifyHeader checks the signature in the Authorization header, which must be recent.
func verifyHeader(r *http.Request, secrets Secrets, now time.Time) (Signature, error) {
	auth, err := parseAuthorization(r.Header.Get("Authorization"))
	if err != nil {
		return Signature{}, err
	}

	auth.time = r.Header.Get("X-Amz-Date")
	signedAt, err := time.Parse(timeFormat, auth.time)
	if err != nil {
		return Signature{}, refuse("AccessDenied", "the header X-Amz-Date must be a time such as 20261218T120000Z")
	}
	if skew := now.Sub(signedAt); skew.Abs() > maxSkew {
		return Signature{}, refuse("RequestTimeTooSkewed",
			"the request was signed at %s, but the server's time is %s: check the client's clock",
			auth.time, now.UTC().Format(timeFormat))
	}

	return auth.verify(r, r.URL.Query(), payloadHash(r), secrets)
}

// verifyURL checks the signature and the lifetime of a presigned URL. It may change query.
func verifyURL(r *http.Request, query url.Values, secrets Secrets, now time.Time) (Signature, error) {
	if query.Get("X-Amz-Algorithm") != algorithm {
		return Signature{}, refuse("AuthorizationQueryParametersError", "X-Amz-Algorithm must be %s", algorithm)
	}
	auth, err := newAuthorization(
		query.Get("X-Amz-Credential"), query.Get("X-Amz-SignedHeaders"), query.Get("X-Amz-Signature"))
	if err != nil {
		return Signature{}, err
	}

	auth.time = query.Get("X-Amz-Date")
	signedAt, err := time.Parse(timeFormat, auth.time)
	if err != nil {
		return Signature{}, invalidLifetimeError()
	}

	seconds, err := strconv.ParseUint(query.Get("X-Amz-Expires"), 10, 31) // 31 bits: expiry cannot overflow
	if err != nil {
		return Signature{}, invalidLifetimeError()
	}
	expiry := time.Duration(seconds) * time.Second
	if expiry > maxExpiry {
		return Signature{}, invalidLifetimeError()
	}

	expiresAt := signedAt.Add(expiry)
	if now.Before(signedAt.Add(-maxSkew)) {
		return Signature{}, refuse("AccessDenied", "the URL is not valid before %s", auth.time)
	}
	if now.After(expiresAt) {
		return Signature{}, refuse("AccessDenied", "the URL expired at %s", expiresAt.Format(timeFormat))
	}

	query.Del("X-Amz-Signature") // it cannot cover itself
	return auth.verify(r, query, unsigned, secrets)
}

func invalidLifetimeError() error {
	return refuse("AuthorizationQueryParametersError",
		"the URL needs X-Amz-Date, and X-Amz-Expires of at most %d seconds", int(maxExpiry.Seconds()))
}

// toQueryError changes the code of an error about the Authorization header. A presigned URL has the
// same fields, but S3 has another error code for them.
func toQueryError(err error) error {
	var refusal *Error
	if errors.As(err, &refusal) && refusal.Code == "AuthorizationHeaderMalformed" {
		return &Error{Code: "AuthorizationQueryParametersError", Message: refusal.Message}
	}
	return err
}

// authorization is a signature that has not been verified yet.
type authorization struct {
	accessKey string
	scope     string   // date/region/s3/aws4_request
	time      string   // in timeFormat
	headers   []string // names of the signed headers, in lower case
	signature string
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

// newAuthorization parses the three fields of a signature. The caller sets the time.
func newAuthorization(credential, signedHeaders, signature string) (authorization, error) {
	accessKey, scope, err := parseCredential(credential)
	if err != nil {
		return authorization{}, err
	}

	headers := strings.Split(signedHeaders, ";")
	if signature == "" || !slices.Contains(headers, "host") {
		return authorization{}, refuse("AuthorizationHeaderMalformed",
			"the signature is missing or does not cover the header Host")
	}

	return authorization{accessKey: accessKey, scope: scope, headers: headers, signature: signature}, nil
}

// parseCredential splits KEY/DATE/REGION/s3/aws4_request into the key and the rest.
func parseCredential(credential string) (accessKey, scope string, err error) {
	const scopeParts = 4
	const malformed = "the credential must be KEY/DATE/REGION/s3/aws4_request"

	// An access key may contain slashes, so count from the end.
	parts := strings.Split(credential, "/")
	keyParts := len(parts) - scopeParts
	if keyParts < 1 {
		return "", "", refuse("AuthorizationHeaderMalformed", malformed)
	}

	service := parts[len(parts)-2]
	if service == "s3express" || service == "s3-object-lambda" {
		return "", "", refuse("NotImplemented", "the service %s is not supported", service)
	}
	if !strings.HasSuffix(credential, "/s3/aws4_request") {
		return "", "", refuse("AuthorizationHeaderMalformed", malformed)
	}

	accessKey = strings.Join(parts[:keyParts], "/")
	scope = strings.Join(parts[keyParts:], "/")
	return accessKey, scope, nil
}

// verify computes the signature of the request and compares it with the client's. payload is the
// hash of the body, or a word such as UNSIGNED-PAYLOAD.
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
		return Signature{}, unknownKeyError()
	}
	if err := a.checkUnique(); err != nil {
		return Signature{}, err
	}
	key := signingKey(secret, a.scope)

	matches := func(request string) bool {
		sum := sha256.Sum256([]byte(request))
		computed := sign(key, algorithm, a.time, a.scope, hex.EncodeToString(sum[:]))
		return hmac.Equal([]byte(computed), []byte(a.signature))
	}

	if !matches(canonical(r, query, a.headers, payload)) {
		// Some clients sign a slightly different text.
		variants := a.canonicalVariants(r, query, payload)
		if !slices.ContainsFunc(variants, matches) {
			return Signature{}, a.mismatchError(r)
		}
	}

	return Signature{
		AccessKey: a.accessKey,
		value:     a.signature,
		time:      a.time,
		scope:     a.scope,
		key:       key,
	}, nil
}

// checkSigned refuses unsigned x-amz- headers. They change what a request does, and a proxy could
// have added them.
func (a authorization) checkSigned(r *http.Request) error {
	for name := range r.Header {
		name = strings.ToLower(name)
		mustBeSigned := strings.HasPrefix(name, "x-amz-") && name != "x-amz-content-sha256"
		if mustBeSigned && !slices.Contains(a.headers, name) {
			return refuse("AccessDenied", "the header %s is not signed", name)
		}
	}
	return nil
}

// checkUnique refuses a header that is signed twice. The canonical request would repeat its value
// each time, so a request of 32 KiB could grow to more than 100 MiB.
func (a authorization) checkUnique() error {
	seen := map[string]bool{}
	for _, name := range a.headers {
		name = strings.ToLower(name)
		if seen[name] {
			return refuse("SignatureDoesNotMatch", "the header %.80q is signed twice", name)
		}
		seen[name] = true
	}
	return nil
}

// canonical returns a request in the form that both sides sign.
func canonical(r *http.Request, query url.Values, headers []string, payload string) string {
	var text strings.Builder
	path := escape(r.URL.Path, "/")
	fmt.Fprintf(&text, "%s\n%s\n%s\n", r.Method, path, canonicalQuery(query))

	for _, name := range headers {
		fmt.Fprintf(&text, "%s:%s\n", name, headerValue(r, name))
	}

	fmt.Fprintf(&text, "\n%s\n%s", strings.Join(headers, ";"), payload)
	return text.String()
}

// canonicalQuery returns the query, escaped and sorted by name and then by value. Sorting the
// NAME=VALUE pairs would not do: "a-b=1" would come before "a=1".
func canonicalQuery(query url.Values) string {
	const keepNothing = "" // escape slashes too
	escaped := url.Values{}
	for name, values := range query {
		for _, value := range values {
			escaped.Add(escape(name, keepNothing), escape(value, keepNothing))
		}
	}

	var pairs []string
	sortedNames := slices.Sorted(maps.Keys(escaped))
	for _, name := range sortedNames {
		values := escaped[name]
		slices.Sort(values)
		for _, value := range values {
			pairs = append(pairs, name+"="+value)
		}
	}
	return strings.Join(pairs, "&")
}

// headerValue returns a header in the form that is signed: its values joined by commas, with one
// space between words.
func headerValue(r *http.Request, name string) string {
	// Package net/http moves these headers from r.Header to fields of r.
	switch name {
	case "host":
		return r.Host
	case "content-length":
		return strconv.FormatInt(r.ContentLength, 10)
	}

	// A proxy may handle these two itself, and drop them. Each has only one possible value.
	if name == "transfer-encoding" {
		return "chunked"
	}
	if name == "expect" && r.Header.Get(name) == "" {
		return "100-continue"
	}

	isSpace := func(c rune) bool { return c == ' ' }
	var values []string
	for _, value := range r.Header.Values(name) {
		words := strings.FieldsFunc(strings.TrimSpace(value), isSpace)
		values = append(values, strings.Join(words, " "))
	}
	return strings.Join(values, ",")
}

// escape percent-encodes all bytes except letters, digits, -_.~ and those in keep.
func escape(text, keep string) string {
	var escaped strings.Builder
	for i := range len(text) {
		c := text[i]
		if isUnreserved(c) || strings.IndexByte(keep, c) >= 0 {
			escaped.WriteByte(c)
		} else {
			fmt.Fprintf(&escaped, "%%%02X", c)
		}
	}
	return escaped.String()
}

// isUnreserved reports whether c never needs escaping in a URL (RFC 3986, section 2.3).
func isUnreserved(c byte) bool {
	const unreserved = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.~"
	return strings.IndexByte(unreserved, c) >= 0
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
	text := strings.Join(lines, "\n")
	return hex.EncodeToString(mac(key, text))
}

// mac returns the HMAC-SHA256 of text.
func mac(key []byte, text string) []byte {
	h := hmac.New(sha256.New, key)
	h.Write([]byte(text))
	return h.Sum(nil)
}

// canonicalVariants returns the texts that some clients sign instead of the canonical request.
func (a authorization) canonicalVariants(r *http.Request, query url.Values, payload string) []string {
	// curl signs the path as it sends it: it does not decode a %2F.
	standard := canonical(r, query, a.headers, payload)
	textWithRawPath := strings.Replace(standard, escape(r.URL.Path, "/"), r.URL.EscapedPath(), 1)

	textWithPlainSpaces := canonical(withPlainSpaces(r), query, a.headers, payload)
	return []string{textWithRawPath, textWithPlainSpaces}
}

// withPlainSpaces returns a request as aws-cli and mc sign it: they treat tabs and Unicode spaces
// in headers as ordinary spaces. rclone and the Go SDK do not.
func withPlainSpaces(r *http.Request) *http.Request {
	r = r.Clone(r.Context())
	for _, values := range r.Header {
		for i, value := range values {
			values[i] = strings.Join(strings.Fields(value), " ")
		}
	}
	return r
}

// mismatchError returns the error for a wrong signature, with its likely cause.
func (a authorization) mismatchError(r *http.Request) error {
	for _, name := range a.headers {
		isMissing := headerValue(r, name) == "" && r.Header.Values(name) == nil
		if isMissing {
			return refuse("SignatureDoesNotMatch",
				"the signed header %.80q did not arrive: has a proxy dropped it?", name)
		}
	}

	// curl 7 signs the body's hash, but omits the header.
	isInHeaders := r.Header.Get("Authorization") != ""
	if isInHeaders && r.ContentLength != 0 && r.Header.Get("X-Amz-Content-Sha256") == "" {
		return refuse("SignatureDoesNotMatch", "a request with a body needs the header X-Amz-Content-Sha256: "+
			"send and sign the body's SHA-256 in hexadecimal, or UNSIGNED-PAYLOAD")
	}

	return refuse("SignatureDoesNotMatch", "the signature is wrong: check the secret key, "+
		"and whether a proxy has changed the request. It arrived for host %q", r.Host)
}
