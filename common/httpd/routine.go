package httpd

import (
	"net/http"
	"slices"
)

// Routine keeps the requests with these methods out of the log, unless they fail. Use it for polls,
// which even an idle store sends all day.
func Routine(next http.Handler, methods ...string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		response := recorderOf(w)
		response.isPoll = slices.Contains(methods, r.Method)
		next.ServeHTTP(response, r)
	})
}
