package httpd

import (
	"net/http"
	"slices"
	"strings"
)

// CORS lets web pages from other origins use next. origins is a space-separated list; "*" allows
// all.
func CORS(origins string, next http.Handler) http.Handler {
	allowed := strings.Fields(origins)
	if len(allowed) == 0 {
		return next
	}

	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		header := w.Header()
		header.Set("Vary", "Origin")

		origin := r.Header.Get("Origin")
		isAllowed := slices.Contains(allowed, origin) || slices.Contains(allowed, "*")
		if origin != "" && isAllowed {
			header.Set("Access-Control-Allow-Origin", origin)
			header.Set("Access-Control-Expose-Headers", "*")
		}

		// With a preflight request, a browser asks whether it may send the real one.
		method := r.Header.Get("Access-Control-Request-Method")
		isPreflight := r.Method == http.MethodOptions && method != ""
		if !isPreflight {
			next.ServeHTTP(w, r)
			return
		}

		// The browser ignores this response if the origin is not allowed.
		header.Set("Access-Control-Allow-Methods", method)
		header.Set("Access-Control-Allow-Headers", r.Header.Get("Access-Control-Request-Headers"))
		w.WriteHeader(http.StatusNoContent)
	})
}
