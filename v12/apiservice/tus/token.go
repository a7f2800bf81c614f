package tus

import (
	"crypto/rand"
	"encoding/hex"
	"net/http"

	"gostore/common/hash"
	"gostore/common/names"
)

// newToken returns the secret in the URL of a new upload. A client that knows it can write to the
// upload, so it is never stored or logged.
func newToken() string {
	var token [32]byte
	_, _ = rand.Read(token[:]) // never fails
	return hex.EncodeToString(token[:])
}

// idOf returns the ID under which an upload is stored. The ID does not reveal the token.
func idOf(token string) string {
	return hash.Of([]byte(token)).Hex()
}

// requestedID returns the ID of the upload whose token is in the URL of r.
func requestedID(r *http.Request) (string, error) {
	token, err := names.FromPath(r.URL.EscapedPath())
	if err != nil {
		return "", err
	}
	return idOf(token), nil
}
