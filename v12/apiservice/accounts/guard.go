package accounts

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"time"

	"gostore/chapter12/apiservice/signature"
	"gostore/common/hash"
	"gostore/common/httpd"
)

// Guard protects the native API, which reaches the objects of all buckets. A request needs the signature of an account
// that may write to all buckets, or for GET and HEAD read them. next runs up to permits requests at a time.
func (f *File) Guard(permits int, next http.Handler) http.Handler {
	shares := NewShares(permits)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.EscapedPath() == "/healthz" || r.Method == http.MethodOptions {
			next.ServeHTTP(w, r)
			return
		}
		leave, err := f.enter(w, r, shares)
		if err != nil {
			httpd.Handler(func(http.ResponseWriter, *http.Request) error { return err }).ServeHTTP(w, r)
			return
		}
		defer leave()
		next.ServeHTTP(w, r)
	})
}

func (f *File) enter(w http.ResponseWriter, r *http.Request, shares *Shares) (leave func(), err error) {
	if strings.HasPrefix(r.URL.EscapedPath(), "/uploads/") { // the ID is a secret, so it needs no signature
		return httpd.Enter(w, r, shares.Of("/uploads/"))
	}
	account, signed, err := f.authenticate(r)
	if err != nil {
		return nil, httpd.Errorf(http.StatusForbidden, "%v. Try: curl --aws-sigv4 aws:amz:us-east-1:s3 --user KEY:SECRET "+
			"-H 'x-amz-content-sha256: UNSIGNED-PAYLOAD'", err)
	}
	httpd.Note(w, "account", account.Key)
	allowed := func() error { return authorize(f.Current(account), r) }
	if err := allowed(); err != nil {
		return nil, err
	}
	body, err := signedBody(r, signed)
	if err != nil {
		return nil, err
	}
	r.Body = &guardedBody{body, r.Body, allowed}
	return httpd.Enter(w, r, shares.Of(account.Key))
}

// authenticate returns the account that has signed a request.
//
// It accepts no presigned URLs. An application that signs them for names of its users' choice would open the whole
// store: in a URL for S3, /objects/NAME is just a key.
func (f *File) authenticate(r *http.Request) (account Account, signed signature.Signature, err error) {
	if r.Header.Get("Authorization") == "" || r.URL.Query().Has("X-Amz-Signature") {
		return account, signed, errors.New("the request needs a signature in its headers")
	}
	digest, err := hash.FromHeader(r.Header)
	if err == nil && r.ContentLength > 0 && r.Header.Get("X-Amz-Content-Sha256") == "" {
		r.Header.Set("X-Amz-Content-Sha256", digest.Hex()) // curl 7 signs the hash, but does not send this header
	}
	return f.Authenticate(func(secrets signature.Secrets) (signature.Signature, error) {
		return signature.Verify(r, secrets, time.Now())
	})
}

// signedBody returns a body that fails unless it has the hash that the client has signed, if any.
func signedBody(r *http.Request, signed signature.Signature) (io.Reader, error) {
	payload, err := signed.Payload(r, r.Body)
	if err != nil || payload.Trailer != nil || payload.SHA256 != nil && r.ContentLength < 0 {
		return nil, httpd.Errorf(http.StatusBadRequest,
			"X-Amz-Content-Sha256 must be UNSIGNED-PAYLOAD, or the hash of a body with a Content-Length")
	}
	if payload.SHA256 == nil {
		return r.Body, nil
	}
	if digest, _ := hash.FromHeader(r.Header); r.Method == http.MethodPut && digest == hash.Hash(payload.SHA256) {
		return r.Body, nil // the PUT compares the body with its Digest anyway
	}
	verified := hash.NewReader(r.Body, hash.Hash(payload.SHA256), r.ContentLength)
	if r.ContentLength == 0 { // no handler would read it
		_, _ = verified.Read(nil)
	}
	return verified, verified.Err()
}

func authorize(a Account, r *http.Request) error {
	bucket, _, isInBucket := strings.Cut(strings.TrimPrefix(r.URL.Path, "/objects/"), "/")
	switch isRead := r.Method == http.MethodGet || r.Method == http.MethodHead; {
	case !a.MayWrite(All) && (!isRead || !a.MayRead(All)):
		return httpd.Errorf(http.StatusForbidden, "account %s may not %s the objects of all buckets: use S3", a.Key, r.Method)
	case !isRead && r.URL.Query().Has("version") && !a.MayAdminister(All) && (!isInBucket || !a.MayAdminister(bucket)):
		return httpd.Errorf(http.StatusForbidden, "account %s needs the right admin to delete a version", a.Key)
	}
	return nil
}

// guardedBody is a body that fails as soon as its account loses the permission.
type guardedBody struct {
	from io.Reader
	io.Closer
	allowed func() error
}

func (b *guardedBody) Read(p []byte) (int, error) {
	n, err := b.from.Read(p)
	if err := b.allowed(); err != nil {
		return 0, err
	}
	return n, err
}
