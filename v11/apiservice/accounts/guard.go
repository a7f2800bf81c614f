package accounts

import (
	"context"
	"errors"
	"io"
	"net/http"
	"time"

	"gostore/chapter11/apiservice/signature"
	"gostore/common/hash"
	"gostore/common/httpd"
)

// Guard protects the native API (the store's own, as opposed to S3), which reaches the objects of
// all buckets. A request needs the signature of the root key. Only /healthz and OPTIONS need none.
// After the POST of a resumable upload, the token in its URL counts as the signature.
//
// With NATIVE_API=open, or if there is no root key, no request needs a signature.
func (c Config) Guard(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if isPublic(r) || c.OpenNative || !c.HasRoot() {
			next.ServeHTTP(w, r)
			return
		}

		admitted, err := c.admit(w, r)
		if err != nil {
			sendError(w, r, err)
			return
		}

		next.ServeHTTP(w, admitted)
	})
}

// sendError responds as if a handler had returned err.
func sendError(w http.ResponseWriter, r *http.Request, err error) {
	failing := httpd.Handler(func(http.ResponseWriter, *http.Request) error { return err })
	failing.ServeHTTP(w, r)
}

// isPublic reports whether a request needs no signature.
func isPublic(r *http.Request) bool {
	return r.URL.EscapedPath() == "/healthz" || r.Method == http.MethodOptions
}

// admit checks the signature of a request. It returns the request with its account, and with a body
// that verifies the signed hash.
func (c Config) admit(w http.ResponseWriter, r *http.Request) (*http.Request, error) {
	signed, err := c.authenticateNative(r)
	if err != nil {
		return nil, err
	}
	httpd.AddLogField(w, "account", signed.AccessKey)

	body, err := signedBody(r, signed)
	if err != nil {
		return nil, err
	}
	r.Body = guardedBody{Reader: body, Closer: r.Body}

	ctx := context.WithValue(r.Context(), accountKey{}, c.Root)
	return r.WithContext(ctx), nil
}

// authenticateNative verifies the signature of a request to the native API. The error is a 403.
func (c Config) authenticateNative(r *http.Request) (signature.Signature, error) {
	if isForUpload(r) {
		return c.authenticateToken(r)
	}

	signed, err := c.authenticateHeader(r)
	if err != nil {
		return signature.Signature{}, httpd.Errorf(http.StatusForbidden,
			"%v. Try: curl --aws-sigv4 aws:amz:us-east-1:s3 --user KEY:SECRET "+
				"-H 'x-amz-content-sha256: UNSIGNED-PAYLOAD'", err)
	}
	return signed, nil
}

// authenticateHeader verifies the signature in the headers of a request.
//
// It accepts no presigned URLs. An application may presign S3 URLs for keys that its users choose.
// The URL for the key objects/NAME would then also be valid here, where it reaches any object in
// the store.
func (c Config) authenticateHeader(r *http.Request) (signature.Signature, error) {
	if r.Header.Get("Authorization") == "" || r.URL.Query().Has("X-Amz-Signature") {
		return signature.Signature{}, errors.New("the request needs a signature in its headers")
	}

	// curl 7 signs the hash of the body, but does not send X-Amz-Content-Sha256. The header Digest
	// has the same hash.
	if r.ContentLength > 0 && r.Header.Get("X-Amz-Content-Sha256") == "" {
		if digest, err := hash.FromHeader(r.Header); err == nil {
			r.Header.Set("X-Amz-Content-Sha256", digest.Hex())
		}
	}

	return signature.Verify(r, c.Root.SecretOf, time.Now())
}

// signedBody returns a body that fails unless it has the hash that the client has signed, if any.
func signedBody(r *http.Request, signed signature.Signature) (io.Reader, error) {
	payload, err := signed.Payload(r, r.Body)
	if err != nil {
		return nil, unsupportedPayloadError()
	}
	if payload.Trailer != nil { // the body comes in chunks, which only the S3 API accepts
		return nil, unsupportedPayloadError()
	}
	if payload.SHA256 == nil {
		return r.Body, nil
	}
	if r.ContentLength < 0 {
		return nil, unsupportedPayloadError()
	}

	wantHash := hash.Hash(payload.SHA256)
	digest, _ := hash.FromHeader(r.Header) // a PUT without a valid Digest is refused later
	if r.Method == http.MethodPut && digest == wantHash {
		return r.Body, nil // the PUT compares the body with its Digest anyway
	}

	verified := hash.NewReader(r.Body, wantHash, r.ContentLength)
	if r.ContentLength == 0 { // no handler would read an empty body, so verify it now
		_, _ = verified.Read(nil) // verified.Err reports a failure
	}
	if err := verified.Err(); err != nil {
		return nil, err
	}
	return verified, nil
}

func unsupportedPayloadError() error {
	return httpd.Errorf(http.StatusBadRequest,
		"X-Amz-Content-Sha256 must be UNSIGNED-PAYLOAD, or the hash of a body with a Content-Length")
}

// guardedBody reads from the result of signedBody, and closes the original body.
type guardedBody struct {
	io.Reader
	io.Closer
}
