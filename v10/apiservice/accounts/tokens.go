package accounts

import (
	"context"
	"net/http"
	"strings"

	"gostore/chapter10/apiservice/signature"
	"gostore/common/httpd"
)

// A tus client signs only the POST that starts an upload. So the API service signs the token in the
// upload's URL with the secret of that POST. Later requests then count as signed, until the secret
// changes.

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

// authenticateToken verifies the token in the URL of r.
func (c Config) authenticateToken(r *http.Request) (signature.Signature, error) {
	token := strings.TrimPrefix(r.URL.Path, uploadsPath)
	signed, err := signature.VerifyToken(token, c.Root.SecretOf)
	if err != nil {
		return signature.Signature{}, httpd.Errorf(http.StatusForbidden, "%v: start a new one", err)
	}
	return signed, nil
}
