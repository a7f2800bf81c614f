package accounts

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"

	"gostore/common/httpd"
)

// TestGuardedBody checks how far a body gets without a permission. It must never end successfully.
func TestGuardedBody(t *testing.T) {
	stale := httpd.Unavailable("the accounts cannot be read")
	revoked := httpd.Errorf(http.StatusForbidden, "the account was removed")

	for _, test := range []struct {
		method string
		length int64
		err    error
		want   string
	}{
		{http.MethodPut, 4, stale, "bod"},
		{http.MethodPut, -1, stale, "body"},
		{http.MethodPut, 4, revoked, ""},
		{http.MethodPatch, 4, stale, ""},
	} {
		r := httptest.NewRequest(test.method, "/", strings.NewReader("body"))
		r.ContentLength = test.length
		body := &guardedBody{body: r.Body, request: r, checkPermission: func() error { return test.err }}

		got, err := io.ReadAll(iotest.OneByteReader(body))
		require.ErrorIs(t, err, test.err)
		require.Equal(t, test.want, string(got), "%+v", test)
	}
}
