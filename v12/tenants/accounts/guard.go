package accounts

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"time"

	"gostore/chapter12/cluster/clock"
	"gostore/chapter12/tenants/signature"
	"gostore/common/budget"
	"gostore/common/hash"
	"gostore/common/httpd"
)

// Guard protects the native API (the store's own, as opposed to S3), which reaches the objects of
// all buckets. A request needs the signature of an account that may write to all buckets, or for
// GET and HEAD read them. Only /healthz and OPTIONS need none. An upload has it in its token.
//
// With NATIVE_API=open, no request needs a signature.
//
// clockOffset returns how far our clock is ahead. Unless that is 0, Guard refuses writes.
func (d *Directory) Guard(next http.Handler, clockOffset func() clock.Offset) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if IsPublic(r) {
			next.ServeHTTP(w, r)
			return
		}

		admitted, err := d.admit(w, r, clockOffset())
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

// IsPublic reports whether a request to the native API needs no account.
func IsPublic(r *http.Request) bool {
	return r.URL.EscapedPath() == "/healthz" || r.Method == http.MethodOptions
}

// admit checks the signature and the permission of a request. It returns the request with its
// account, and with a body that keeps checking. The request's memory then counts for that account.
func (d *Directory) admit(w http.ResponseWriter, r *http.Request, offset clock.Offset) (*http.Request, error) {
	// This comes before the signature, which a wrong clock would blame on the client.
	if offset != 0 && !isRead(r) {
		return nil, clock.Refusal(offset)
	}
	if d.cfg.OpenNative {
		return r, nil
	}

	account, signed, err := d.authenticateNative(r, offset)
	if err != nil {
		return nil, err
	}
	httpd.AddLogField(w, "account", account.Key)

	checkPermission := func() error {
		current, err := d.Current(account)
		if err != nil {
			return err
		}
		return authorize(current, r)
	}
	if err := checkPermission(); err != nil {
		return nil, err
	}

	body, err := signedBody(r, signed)
	if err != nil {
		return nil, err
	}
	r.Body = &guardedBody{body: body, Closer: r.Body, request: r, checkPermission: checkPermission}

	budget.SetOwner(r.Context(), account.Key)
	ctx := context.WithValue(r.Context(), accountKey{}, account)
	return r.WithContext(ctx), nil
}

// authenticateNative returns the account of a request to the native API. The error is a 403, or a
// 503 while the accounts cannot be read.
func (d *Directory) authenticateNative(r *http.Request, offset clock.Offset) (Account, signature.Signature, error) {
	if isForUpload(r) {
		return d.authenticateToken(r)
	}

	account, signed, err := d.authenticateHeader(r, offset)
	if err != nil && !httpd.IsUnavailable(err) {
		err = httpd.Errorf(http.StatusForbidden,
			"%v. Try: curl --aws-sigv4 aws:amz:us-east-1:s3 --user KEY:SECRET "+
				"-H 'x-amz-content-sha256: UNSIGNED-PAYLOAD'", err)
	}
	return account, signed, err
}

// authenticateHeader returns the account whose signature is in the headers of a request.
//
// It accepts no presigned URLs. An application may presign S3 URLs for keys that its users choose.
// The URL for the key objects/NAME would then also be valid here, where it reaches any object in
// the store.
func (d *Directory) authenticateHeader(r *http.Request, offset clock.Offset) (Account, signature.Signature, error) {
	if r.Header.Get("Authorization") == "" || r.URL.Query().Has("X-Amz-Signature") {
		return Account{}, signature.Signature{}, errors.New("the request needs a signature in its headers")
	}

	// curl 7 signs the hash of the body, but does not send X-Amz-Content-Sha256. The header Digest
	// has the same hash.
	if r.ContentLength > 0 && r.Header.Get("X-Amz-Content-Sha256") == "" {
		if digest, err := hash.FromHeader(r.Header); err == nil {
			r.Header.Set("X-Amz-Content-Sha256", digest.Hex())
		}
	}

	return d.Authenticate(func(secrets signature.Secrets) (signature.Signature, error) {
		return signature.VerifyWithOffset(r, secrets, time.Now(), time.Duration(offset))
	})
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

// isRead reports whether a request to the native API changes nothing.
func isRead(r *http.Request) bool {
	if isForUpload(r) {
		return false // even a HEAD can add the version
	}
	return r.Method == http.MethodGet || r.Method == http.MethodHead
}

// authorize returns a 403 unless the account may send this request to the native API.
func authorize(account Account, r *http.Request) error {
	if isRead(r) && account.MayRead(All) {
		return nil
	}
	if !account.MayWrite(All) {
		return httpd.Errorf(http.StatusForbidden,
			"account %s may not %s the objects of all buckets: use S3", account.Key, r.Method)
	}

	deletesVersion := r.URL.Query().Has("version")
	if !deletesVersion {
		return nil
	}

	name := strings.TrimPrefix(r.URL.Path, "/objects/")
	bucket, _, isInBucket := strings.Cut(name, "/")
	if !isInBucket {
		bucket = All // an object outside the buckets needs the right for all of them
	}
	if !account.MayAdminister(bucket) {
		return httpd.Errorf(http.StatusForbidden, "account %s needs the right admin to delete a version", account.Key)
	}
	return nil
}

// guardedBody is a body that fails as soon as its account loses the permission.
type guardedBody struct {
	io.Closer
	body            io.Reader
	request         *http.Request
	checkPermission func() error
	received        int64
}

func (b *guardedBody) Read(p []byte) (int, error) {
	n, readErr := b.body.Read(p)
	b.received += int64(n)
	isEnd := readErr != nil || b.received == b.request.ContentLength

	// Check afterwards, because the read may have waited for a long time.
	err := b.checkPermission()

	// A PUT cannot be resumed, and adds no version before its end. So until then it may outlast a
	// time in which the accounts cannot be read.
	if httpd.IsUnavailable(err) && b.request.Method == http.MethodPut && !isEnd {
		return n, nil
	}
	if err != nil {
		return 0, err
	}
	return n, readErr
}
