package accounts

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/minio/minio-go/v7/pkg/signer"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/chapter12/tenants/signature"
	"gostore/common/budget"
	"gostore/common/hash"
	"gostore/common/metrics"
)

// TestWhatRightsAllow checks that a right includes the lower ones, and only for its buckets.
func TestWhatRightsAllow(t *testing.T) {
	for _, test := range []struct {
		rights, bucket     string
		read, write, admin bool
	}{
		{"photos:read", "photos", true, false, false},
		{"photos", "photos", true, true, false},
		{"photos:admin", "photos", true, true, true},
		{"films:admin logs:read photos:read", "photos", true, false, false},
		{"*:read", "photos", true, false, false},
		{"photos*", "photos", true, true, false},
		{"photos*", "photos2", true, true, false},
		{"photos*", "photo", false, false, false},
		{"photos*", "my-photos", false, false, false},
		{"photos*", All, false, false, false},
		{"photos:admin", "photos2", false, false, false},
		{"", "photos", false, false, false},
	} {
		account, err := Parse("alice", strings.Fields(test.rights))
		require.NoError(t, err)

		assert.Equal(t, test.read, account.MayRead(test.bucket), "read: %+v", test)
		assert.Equal(t, test.write, account.MayWrite(test.bucket), "write: %+v", test)
		assert.Equal(t, test.admin, account.MayAdminister(test.bucket), "admin: %+v", test)
	}
}

// directoryWith returns a Directory with these accounts.
func directoryWith(t *testing.T, stored ...Account) *Directory {
	root := Account{Key: "root", Secret: "secret", Admin: []string{All}}
	d := startDirectory(t, Config{Root: root}, func(context.Context) ([]Account, error) { return stored, nil })
	require.NoError(t, d.Ready(t.Context()))
	return d
}

// TestWhichSecretsSign checks that a missing secret does not count as an empty one.
func TestWhichSecretsSign(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := directoryWith(t, Account{Key: "alice", Secret: "new", OldSecret: "old"})

		for _, test := range []struct {
			key, secret string
			want        bool
		}{
			{"alice", "new", true},
			{"alice", "old", true},
			{"alice", "", false},
			{"root", "", false},
			{"unknown", "", false},
		} {
			_, _, err := d.Authenticate(func(secrets signature.Secrets) (signature.Signature, error) {
				secret, ok := secrets(test.key)
				if !ok || secret != test.secret {
					return signature.Signature{}, errors.New("wrong signature")
				}
				return signature.Signature{}, nil
			})
			assert.Equal(t, test.want, err == nil, "%+v", test)
		}
	})
}

// nativeRequest returns the request "METHOD TARGET". It is signed, unless key is "anonymous".
func nativeRequest(line, key, secret string) *http.Request {
	method, target, _ := strings.Cut(line, " ")
	r := httptest.NewRequest(method, "http://localhost"+target, nil)
	if key == "anonymous" {
		return r
	}

	r.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")
	return signer.SignV4(*r, key, secret, "", "us-east-1")
}

// throughGuard returns the request that the handler behind Guard gets, or nil.
func throughGuard(d *Directory, r *http.Request) *http.Request {
	var admitted *http.Request
	next := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { admitted = r })
	d.Guard(next, rightClock).ServeHTTP(httptest.NewRecorder(), r)
	return admitted
}

// TestRightsInNativeAPI says who may send each request.
func TestRightsInNativeAPI(t *testing.T) {
	const (
		writers   = "writer photo-admin root"
		readers   = "reader " + writers
		everybody = "anonymous unknown only-photos " + readers
	)

	synctest.Test(t, func(t *testing.T) {
		d := directoryWith(t,
			Account{Key: "only-photos", Secret: "secret", Admin: []string{"photos"}},
			Account{Key: "reader", Secret: "secret", Read: []string{All}},
			Account{Key: "writer", Secret: "secret", Write: []string{All}},
			Account{Key: "photo-admin", Secret: "secret", Write: []string{All}, Admin: []string{"photos"}},
		)

		for _, test := range []struct{ request, want string }{
			{"GET /healthz", everybody},
			{"OPTIONS /objects/cat", everybody},
			{"GET /healthz/cat", readers},
			{"GET /objects/healthz", readers},
			{"GET /versions/", readers},
			{"GET /objects/photos/cat?version=1", readers},
			{"HEAD /objects/uploads/cat", readers},
			{"PUT /objects/photos/cat", writers},
			{"POST /objects/photos/cat", writers},
			{"DELETE /objects/photos/cat", writers},
			{"DELETE /objects/photos/cat?version=1", "photo-admin root"},
			{"DELETE /objects/photos%2Fcat?version=1", "photo-admin root"},
			{"DELETE /objects/films/cat?version=1", "root"},
			{"DELETE /objects/photos?version=1", "root"},
			{"PATCH /uploads/unsigned-token", ""},
		} {
			var got []string
			for key := range strings.FieldsSeq(everybody) {
				if throughGuard(d, nativeRequest(test.request, key, "secret")) != nil {
					got = append(got, key)
				}
			}
			assert.Equal(t, test.want, strings.Join(got, " "), test.request)
		}
	})
}

// TestWaysAroundGuard has requests that only look as if they were allowed.
func TestWaysAroundGuard(t *testing.T) {
	unsigned := nativeRequest("GET /objects/cat", "anonymous", "")
	link := signer.PreSignV4(*unsigned, "root", "secret", "", "us-east-1", 600)
	linkWithHeader := link.Clone(t.Context())
	linkWithHeader.Header.Set("Authorization", "anything")

	for name, r := range map[string]*http.Request{
		"wrong secret":               nativeRequest("GET /objects/cat", "root", "a guess"),
		"presigned URL":              link,
		"presigned URL and a header": linkWithHeader,
	} {
		assert.Nil(t, throughGuard(directoryWith(t), r), name)
	}
}

// TestWhenNativeAPIIsOpen checks that a forgotten setting does not open a store.
func TestWhenNativeAPIIsOpen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, test := range []struct {
			name    string
			cfg     Config
			loadErr error
			want    bool
		}{
			{"no key at all", Config{}, nil, false},
			{"accounts, but no key", Config{}, ErrUnreadable, false},
			{"a key", Config{Keys: make(Keys, 1)}, nil, false},
			{"root", Config{Root: Account{Key: "root"}}, nil, false},
			{"opened", Config{Root: Account{Key: "root"}, OpenNative: true}, nil, true},
		} {
			d := startDirectory(t, test.cfg, func(context.Context) ([]Account, error) { return nil, test.loadErr })
			admitted := throughGuard(d, nativeRequest("PUT /objects/cat", "anonymous", ""))
			assert.Equal(t, test.want, admitted != nil, test.name)
		}
	})
}

// TestAccountChangesDuringRequest checks that a body and an upload last as long as their secret and
// their right.
func TestAccountChangesDuringRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := []string{All}

		for _, test := range []struct {
			name    string
			changed Account
			want    bool
		}{
			{"rotated", Account{Key: "alice", Secret: "new", OldSecret: "old", Write: all}, true},
			{"revoked", Account{Key: "alice", Secret: "new", Write: all}, false},
			{"read-only", Account{Key: "alice", Secret: "old", Read: all}, false},
			{"removed", Account{Key: "bob", Secret: "old", Write: all}, false},
		} {
			d := directoryWith(t, Account{Key: "alice", Secret: "new", OldSecret: "old", Write: all})
			r := throughGuard(d, nativeRequest("POST /objects/cat", "alice", "old"))
			require.NotNil(t, r)
			checked, err := d.Current(Account{Key: "alice", Secret: "old"})
			require.NoError(t, err)

			d.load = func(context.Context) ([]Account, error) { return []Account{test.changed}, nil }
			time.Sleep(reloadAge)

			_, err = io.ReadAll(r.Body)
			assert.Equal(t, test.want, err == nil, "body: %s", test.name)

			status := statusForToken(d, http.MethodPatch, SignToken(r.Context(), "random"))
			assert.Equal(t, test.want, status == http.StatusOK, "upload: %s", test.name)

			for range 2 { // the S3 API checks the result of its previous check
				checked, err = d.Current(checked)
				require.NoError(t, err)
				assert.Equal(t, test.want, checked.MayWrite(All), test.name)
			}
		}
	})
}

// TestBodyMustBeSigned checks that a signature for one body is valid for no other.
func TestBodyMustBeSigned(t *testing.T) {
	for _, test := range []struct {
		method, signed, body, digestOf string
		want                           bool
	}{
		{http.MethodPut, "meow", "meow", "meow", true},
		{http.MethodPut, "meow", "woof", "woof", false},
		{http.MethodPost, "meow", "meow", "", true},
		{http.MethodPost, "meow", "woof", "meow", false},
		{http.MethodPut, "meow", "", "", false},
		{http.MethodGet, "", "", "", true},
	} {
		r := httptest.NewRequest(test.method, "http://localhost/objects/cat", strings.NewReader(test.body))
		r.Header.Set("X-Amz-Content-Sha256", hash.Of([]byte(test.signed)).Hex())
		r.Header.Set("Digest", "SHA-256="+hash.Of([]byte(test.digestOf)).String())
		r = throughGuard(directoryWith(t), signer.SignV4(*r, "root", "secret", "", "us-east-1"))

		isAccepted := r != nil
		if isAccepted && test.body != "" { // handlers do not read an empty body
			_, err := io.ReadAll(r.Body)
			isAccepted = err == nil
		}
		assert.Equal(t, test.want, isAccepted, "%+v", test)
	}
}

// TestBodyMustBeVerifiable checks that a signed body is refused if the native API cannot verify it.
func TestBodyMustBeVerifiable(t *testing.T) {
	for _, test := range []struct {
		payload string
		length  int64
		want    bool
	}{
		{"UNSIGNED-PAYLOAD", -1, true},
		{hash.Of([]byte("meow")).Hex(), -1, false},
		{"STREAMING-AWS4-HMAC-SHA256-PAYLOAD", 4, false},
		{"STREAMING-UNSIGNED-PAYLOAD-TRAILER", 4, false},
		{"unknown", 4, false},
	} {
		r := httptest.NewRequest(http.MethodPut, "http://localhost/objects/cat", strings.NewReader("meow"))
		r.ContentLength = test.length
		r.Header.Set("X-Amz-Content-Sha256", test.payload)
		r.Header.Set("X-Amz-Decoded-Content-Length", "4")

		admitted := throughGuard(directoryWith(t), signer.SignV4(*r, "root", "secret", "", "us-east-1"))
		assert.Equal(t, test.want, admitted != nil, "%+v", test)
	}
}

// TestDigestStandsForSignedHash signs the hash of "meow", but omits its header, as curl 7 does.
func TestDigestStandsForSignedHash(t *testing.T) {
	for _, test := range []struct {
		body, digestOf string
		want           bool
	}{
		{"meow", "meow", true},
		{"woof", "woof", false},
		{"", "meow", false},
	} {
		r := httptest.NewRequest(http.MethodPut, "http://localhost/objects/cat", strings.NewReader(test.body))
		r.Header.Set("X-Amz-Content-Sha256", hash.Of([]byte("meow")).Hex())
		r = signer.SignV4(*r, "root", "secret", "", "us-east-1")

		r.Header.Del("X-Amz-Content-Sha256")
		r.Header.Set("Digest", "SHA-256="+hash.Of([]byte(test.digestOf)).String())
		assert.Equal(t, test.want, throughGuard(directoryWith(t), r) != nil, "%+v", test)
	}
}

// TestOnlySignedRequestHasOwner checks which requests may use an account's share of the memory.
func TestOnlySignedRequestHasOwner(t *testing.T) {
	for secret, want := range map[string]bool{"secret": true, "a guess": false} {
		check := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			throughGuard(directoryWith(t), r)
			assert.Equal(t, want, budget.HasOwner(r.Context()), secret)
		})

		handler := budget.New(1<<30, metrics.New()).Handler(check)
		handler.ServeHTTP(httptest.NewRecorder(), nativeRequest("GET /objects/cat", "root", secret))
	}
}
