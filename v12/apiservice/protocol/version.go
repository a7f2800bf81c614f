package protocol

import (
	"net/http"
	"net/url"
	"strconv"

	"gostore/common/httpd"
	"gostore/common/names"
)

// ParseTarget returns the NAME and the N of /objects/NAME?version=N. N is 0 if the request has none. A
// malformed query is an error, so that the client does not get the wrong version.
func ParseTarget(r *http.Request) (string, int64, error) {
	name, err := names.FromPath(r.URL.EscapedPath())
	if err != nil {
		return "", 0, err
	}
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return "", 0, httpd.Errorf(http.StatusBadRequest, "the query of the URL is malformed: %v", err)
	}

	values, given := query["version"]
	if !given {
		return name, 0, nil
	}

	number, err := strconv.ParseUint(values[0], 10, 63) // 63 bits fit into an int64
	valid := err == nil && number > 0
	if !valid || len(values) > 1 {
		return "", 0, httpd.Errorf(http.StatusBadRequest, "version=%.40q must be one number from 1 to 2^63-1", values)
	}
	return name, int64(number), nil
}
