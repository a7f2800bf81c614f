package signature

import (
	"crypto/hmac"
	"strings"
)

// tokenScope gives tokens a signing key of their own, which no request or form can have.
const tokenScope = "upload"

// SignToken returns RANDOM.SIGNATURE.ACCESSKEY, the token for the URL of a resumable upload. random
// must contain no dot. This format is not part of S3.
func SignToken(random, accessKey, secret string) string {
	signature := sign(signingKey(secret, tokenScope), random, accessKey)
	return random + "." + signature + "." + accessKey
}

// VerifyToken checks a result of SignToken. Its errors show no part of the token.
func VerifyToken(token string, secrets Secrets) (Signature, error) {
	random, rest, _ := strings.Cut(token, ".")
	_, accessKey, _ := strings.Cut(rest, ".")

	secret, known := secrets(accessKey)
	computed := SignToken(random, accessKey, secret)
	if !known || !hmac.Equal([]byte(computed), []byte(token)) {
		return Signature{}, refuse("AccessDenied", "the upload was not started with a key that is still valid")
	}
	return Signature{AccessKey: accessKey}, nil
}
