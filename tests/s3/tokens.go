package s3

import (
	"net/http"
	"path"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7/pkg/signer"
	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/cluster"
)

// beginTus starts a resumable upload of four bytes to a key, and returns its path.
func (b *Bucket) beginTus(t *testing.T, u User, key string) string {
	u.URL = b.store.API[0]
	got := u.Want(t, "201", "POST /objects/"+b.Name+"%2F"+key, "", "Tus-Resumable", "1.0.0", "Upload-Length", "4")
	return got.Header.Get("Location")
}

// patchAt returns the headers of a PATCH, and more.
func patchAt(offset string, more ...string) []string {
	return append(more,
		"Tus-Resumable", "1.0.0", "Upload-Offset", offset, "Content-Type", "application/offset+octet-stream")
}

// uploadEndsWithAccount removes an account in the middle of its resumable upload. No request may continue the upload,
// even if another account gets the same key.
func uploadEndsWithAccount(t *testing.T, s *suite.Store) {
	s = s.Maintained(t, "NATIVE_API=")
	b := NewBucket(t, s)
	owner := b.Owner(t, 0)
	nobody := User{Store: s, URL: s.API[0]}
	account := cluster.Account{Key: "leaving", Write: []string{allBuckets}}
	leaving := addAccount(t, owner, account)

	upload := b.beginTus(t, leaving, "key")
	nobody.Want(t, "204", "PATCH "+upload, "bo", patchAt("0")...)
	finish := nobody.begin(t, "PATCH "+upload, "dy", patchAt("2")...)
	removeAccount(t, leaving)
	require.Equal(t, "403", outcome(finish()))

	for _, method := range []string{"PATCH", "HEAD", "DELETE"} {
		got := nobody.Want(t, "403", method+" "+upload, "", patchAt("2")...)
		require.Equal(t, "1.0.0", got.Header.Get("Tus-Resumable"))
	}
	for _, method := range []string{"POST", "GET", "OPTIONS"} {
		nobody.Want(t, "403", method+" "+upload, "dy", patchAt("2", "X-HTTP-Method-Override", "PATCH")...)
	}
	nobody.Want(t, "204", "OPTIONS "+upload, "")

	successor := addAccount(t, owner, account)
	nobody.Want(t, "403", "PATCH "+upload, "dy", patchAt("2")...)
	b.RequireBody(t, "key", "")

	nobody.Want(t, "204", "PATCH "+b.beginTus(t, successor, "key"), "body", patchAt("0")...)
	b.RequireBody(t, "key", "body")
}

// logsShowNoSecrets sends accepted and refused requests with each kind of signature. No log may help to repeat them.
func logsShowNoSecrets(t *testing.T, s *suite.Store) {
	s = s.Maintained(t, "NATIVE_API=", "LOG_LEVEL=debug")
	b := NewBucket(t, s)
	requireSignaturesNotShown(t, b, b.Owner(t, 0))
}

// logsShowNoAccountSecrets is logsShowNoSecrets for a stored account, which also signs forms.
func logsShowNoAccountSecrets(t *testing.T, s *suite.Store) {
	s = s.Maintained(t, "NATIVE_API=", "LOG_LEVEL=debug")
	b := NewBucket(t, s)
	owner := b.Owner(t, 0)
	u := addAccount(t, owner, cluster.Account{Write: []string{allBuckets}})

	form := u.newForm("")
	u.post(t, "204", form.encode("body"))
	u.post(t, "403 AccessDenied", form.with("key", "other").encode("body"))
	swapped := User{Store: s, URL: u.URL, Key: u.Secret, Secret: u.Key}
	swapped.post(t, "403 InvalidAccessKeyId", swapped.newForm("").encode("body"))

	requireSignaturesNotShown(t, b, u)
	s.RequireNotShown(t, owner.Secret, cluster.AccountsKey, form["x-amz-signature"])
}

// requireSignaturesNotShown sends requests as u, and searches the logs for their secrets.
func requireSignaturesNotShown(t *testing.T, b *Bucket, u User) {
	s := b.store
	nobody := User{Store: s, URL: u.URL}
	native := User{Store: s, URL: s.API[0]}

	upload := b.beginTus(t, u, "key")
	token := strings.Split(path.Base(upload), ".")
	v4 := signer.PreSignV4(*nobody.request(t.Context(), http.MethodGet, "/key", nil), u.Key, u.Secret, "", "any", 600)
	v2 := signer.PreSignV2(*nobody.request(t.Context(), http.MethodGet, "/key", nil), u.Key, u.Secret, 600, false)
	signed := u.request(t.Context(), http.MethodGet, "/key", nil)
	_, inHeader, _ := strings.Cut(signed.Header.Get("Authorization"), "Signature=")

	native.Want(t, "204", "PATCH "+upload, "body", patchAt("0")...)
	for _, r := range []*http.Request{v4, v2, signed} {
		require.Equal(t, "200", outcome(answerTo(s, r)))
		r.Method = http.MethodDelete
		require.Equal(t, "403 SignatureDoesNotMatch", outcome(answerTo(s, r)))
	}

	swapped := User{Store: s, URL: u.URL, Key: u.Secret, Secret: u.Key}
	swapped.Want(t, "403 InvalidAccessKeyId", "GET /key", "")
	native.Want(t, "403", "PATCH "+upload+"x", "", patchAt("4")...)

	suite.AwaitLine(t, s.Cluster.API[0].LogFile(), "method=PATCH .* status=403")
	s.RequireNotShown(t, u.Secret, token[0], token[1], inHeader,
		v4.URL.Query().Get("X-Amz-Signature"), v2.URL.Query().Get("Signature"))
}
