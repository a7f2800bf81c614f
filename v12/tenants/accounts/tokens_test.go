package accounts

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/cluster/clock"
	"gostore/chapter12/es"
	"gostore/chapter12/tenants/signature"
)

func rightClock() clock.Offset { return 0 }

// statusForToken returns what Guard responds to an unsigned request for an upload.
func statusForToken(d *Directory, method, token string) int {
	accept := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "ok") })
	response := httptest.NewRecorder()
	d.Guard(accept, rightClock).ServeHTTP(response, httptest.NewRequest(method, uploadsPath+token, nil))
	return response.Code
}

// TestTokens checks that a token works exactly when the credentials that signed it could write.
func TestTokens(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		root := Account{Key: "root", Secret: "new", Admin: []string{All}}
		d := startDirectory(t, Config{Root: root}, func(context.Context) ([]Account, error) {
			return []Account{
				{Key: "a@example.com", Secret: "new", OldSecret: "old", Write: []string{All}},
				{Key: "reader", Secret: "new", Read: []string{All}},
			}, nil
		})
		require.NoError(t, d.Ready(t.Context()))
		signed := func(key, secret string) string { return signature.SignToken("random", key, secret) }

		for token, want := range map[string]int{
			signed("root", "new"):              http.StatusOK,
			signed("a@example.com", "new"):     http.StatusOK,
			signed("a@example.com", "old"):     http.StatusOK,
			signed("a@example.com", "revoked"): http.StatusForbidden,
			signed("root", "old"):              http.StatusForbidden,
			signed("root", ""):                 http.StatusForbidden,
			signed("reader", "new"):            http.StatusForbidden,
			signed("removed", ""):              http.StatusForbidden,
			"other" + signed("root", "new"):    http.StatusForbidden,
			"random":                           http.StatusForbidden, // from the time when the store was open
		} {
			for _, method := range []string{http.MethodPatch, http.MethodHead, http.MethodDelete} {
				require.Equal(t, want, statusForToken(d, method, token), "%s %s", method, token)
			}
		}

		d.load = respond(0, es.ErrUnreachable)
		time.Sleep(MaxAge + time.Second)
		token := signed("a@example.com", "new")
		require.Equal(t, http.StatusServiceUnavailable, statusForToken(d, http.MethodPatch, token))
		require.Equal(t, http.StatusOK, statusForToken(d, http.MethodPatch, signed("root", "new")))
	})
}
