package httpd

import (
	"net/http"
	"slices"
	"strings"
)

// CORS lets web pages from the allowed origins use next. "*" allows all, but only an origin that is
// listed by name may send credentials, such as the cookie for a proxy in front of the store.
// allowed is the setting ALLOWED_ORIGINS.
func CORS(allowed []string, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		response := recorderOf(w)
		header := response.Header()
		if len(allowed) > 0 {
			header.Set("Vary", "Origin")
		}

		origin := r.Header.Get("Origin")
		switch {
		case origin == "" || origin == "*": // not from a web page
		case slices.Contains(allowed, origin):
			header.Set("Access-Control-Allow-Origin", origin)
			header.Set("Access-Control-Allow-Credentials", "true")
			response.finishHeader = exposeByName
		case slices.Contains(allowed, "*"):
			header.Set("Access-Control-Allow-Origin", origin)
			header.Set("Access-Control-Expose-Headers", "*")
		}

		// With a preflight request, a browser asks whether it may send the real one.
		method := r.Header.Get("Access-Control-Request-Method")
		isPreflight := r.Method == http.MethodOptions && method != ""
		if !isPreflight {
			next.ServeHTTP(response, r)
			response.markBegun() // an empty response has headers too
			return
		}

		if header.Get("Access-Control-Allow-Origin") == "" {
			Handler(refuseOrigin).ServeHTTP(response, r)
			return
		}

		header.Set("Access-Control-Allow-Methods", method)
		header.Set("Access-Control-Allow-Headers", r.Header.Get("Access-Control-Request-Headers"))
		response.WriteHeader(http.StatusNoContent)
	})
}

// refuseOrigin answers the preflight request of a page that may not use the store.
func refuseOrigin(_ http.ResponseWriter, r *http.Request) error {
	return Errorf(http.StatusForbidden,
		"web pages from %.200q may not use the store: add that origin to ALLOWED_ORIGINS", r.Header.Get("Origin"))
}

// exposeByName lets a page read all fields of header. For a request with credentials, browsers do
// not take "*" as a wildcard.
func exposeByName(header http.Header) {
	names := []string{"Date"} // net/http adds it later
	for _, name := range sortedKeys(header) {
		if !strings.HasPrefix(name, "Access-Control-") {
			names = append(names, name)
		}
	}
	header.Set("Access-Control-Expose-Headers", strings.Join(names, ","))
}
