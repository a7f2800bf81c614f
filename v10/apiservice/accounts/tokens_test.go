package accounts

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter10/apiservice/signature"
)

// statusForToken returns what Guard responds to an unsigned request for an upload.
func statusForToken(cfg Config, method, token string) int {
	accept := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "ok") })
	response := httptest.NewRecorder()
	cfg.Guard(accept).ServeHTTP(response, httptest.NewRequest(method, uploadsPath+token, nil))
	return response.Code
}

// TestTokens checks that a token works only if the root key has signed it with its current secret.
func TestTokens(t *testing.T) {
	cfg := Config{Root: Account{Key: "a@example.com", Secret: "new"}}
	signed := func(key, secret string) string { return signature.SignToken("random", key, secret) }

	for token, want := range map[string]int{
		signed("a@example.com", "new"):           http.StatusOK,
		signed("a@example.com", "old"):           http.StatusForbidden,
		signed("a@example.com", ""):              http.StatusForbidden,
		signed("other", "new"):                   http.StatusForbidden,
		signed("", ""):                           http.StatusForbidden,
		"other" + signed("a@example.com", "new"): http.StatusForbidden,
		"random":                                 http.StatusForbidden, // from the time when the store was open
	} {
		for _, method := range []string{http.MethodPatch, http.MethodHead, http.MethodDelete} {
			require.Equal(t, want, statusForToken(cfg, method, token), "%s %s", method, token)
		}
	}
}
