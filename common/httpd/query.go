package httpd

import (
	"net/http"
	"strconv"
)

// QueryNumber returns the query parameter key, which must be a whole number from least to most.
func QueryNumber(r *http.Request, key string, least, most int64) (int64, error) {
	text := r.URL.Query().Get(key)

	number, err := strconv.ParseInt(text, 10, 64)
	if err != nil || number < least || number > most {
		return 0, Errorf(http.StatusBadRequest, "%s=%.40q is not a whole number from %d to %d", key, text, least, most)
	}
	return number, nil
}
