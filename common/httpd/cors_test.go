package httpd

import (
	"net/http"
	"net/http/httptest"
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
