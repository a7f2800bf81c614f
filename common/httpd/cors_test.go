package httpd

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Only a named origin may send credentials. It can read the headers, however the response begins.
func TestCredentialsNeedNamedOrigin(t *testing.T) {
	for name, respond := range map[string]func(http.ResponseWriter){
		"empty":  func(http.ResponseWriter) {},
		"status": func(w http.ResponseWriter) { w.WriteHeader(http.StatusNoContent) },
		"body":   func(w http.ResponseWriter) { _, _ = w.Write([]byte("x")) },
	} {
		next := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Etag", "1")
			respond(w)
		})
		ask := func(origin string) http.Header {
			r := httptest.NewRequest(http.MethodGet, "/", nil)
			r.Header.Set("Origin", origin)
			w := httptest.NewRecorder()
			CORS([]string{"*", "https://app.example"}, next).ServeHTTP(w, r)
			return w.Result().Header
		}

		named := ask("https://app.example")
		require.Equal(t, "true", named.Get("Access-Control-Allow-Credentials"), name)
		require.Contains(t, named.Get("Access-Control-Expose-Headers"), "Etag", name)

		other := ask("https://other.example")
		require.Empty(t, other.Get("Access-Control-Allow-Credentials"), name)
		require.Equal(t, "*", other.Get("Access-Control-Expose-Headers"), name)
	}
}

// A browser hides the response to a preflight from the page, so the log must name the setting too.
func TestRefusedPreflightNamesSetting(t *testing.T) {
	for _, allowed := range [][]string{nil, {"https://other.example"}} {
		r := httptest.NewRequest(http.MethodOptions, "/", nil)
		r.Header.Set("Origin", "https://app.example")
		r.Header.Set("Access-Control-Request-Method", http.MethodPut)

		var logged strings.Builder
		log := slog.New(slog.NewTextHandler(&logged, nil))
		w := httptest.NewRecorder()
		withLog(CORS(allowed, http.NotFoundHandler()), log).ServeHTTP(w, r)

		require.Equal(t, http.StatusForbidden, w.Code)
		require.Empty(t, w.Header().Get("Access-Control-Allow-Origin"))
		require.Regexp(t, "app.example.*ALLOWED_ORIGINS", w.Body.String())
		require.Regexp(t, "app.example.*ALLOWED_ORIGINS", logged.String())
	}
}
