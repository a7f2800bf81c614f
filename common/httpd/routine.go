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
		if slices.Contains(methods, r.Method) {
			MarkRoutine(response, http.StatusOK)
		}
		next.ServeHTTP(response, r)
	})
}

// MarkRoutine keeps a request out of the log if it gets a whole response with an expected status.
func MarkRoutine(w http.ResponseWriter, expected ...int) { recorderOf(w).routine = expected }
