package accounts

import (
	"context"
	"net/http"
	"strings"

	"gostore/chapter12/tenants/signature"
	"gostore/common/httpd"
)

// A tus client signs only the POST that starts an upload. So the API service signs the token in the
// upload's URL with the secret of that POST. Later requests then count as requests of the same
// account, and end with its secret or its rights. Another account cannot take the upload over:
// another signature makes another token, which belongs to no upload.

const uploadsPath = "/uploads/"

// accountKey is the key under which Guard puts the account into the context of a request.
type accountKey struct{}

// SignToken binds the token of a new upload to the account of the request. If the native API is
// open, there is no account, and the token stays as it is.
func SignToken(ctx context.Context, token string) string {
	account, ok := ctx.Value(accountKey{}).(Account)
	if !ok {
		return token
	}
	return signature.SignToken(token, account.Key, account.Secret)
}

// isForUpload reports whether the URL of r has the token of an upload.
func isForUpload(r *http.Request) bool {
	return strings.HasPrefix(r.URL.EscapedPath(), uploadsPath)
}

// authenticateToken returns the account that has started the upload in the URL of r.
func (d *Directory) authenticateToken(r *http.Request) (Account, signature.Signature, error) {
	token := strings.TrimPrefix(r.URL.Path, uploadsPath)
	account, signed, err := d.Authenticate(func(secrets signature.Secrets) (signature.Signature, error) {
		return signature.VerifyToken(token, secrets)
	})
	if err != nil && !httpd.IsUnavailable(err) {
		err = httpd.Errorf(http.StatusForbidden, "%v: start a new one", err)
	}
	return account, signed, err
}
