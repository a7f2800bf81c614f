package protocol

import (
	"net/http"
	"net/url"
	"strconv"

	"gostore/common/httpd"
)

// VersionNumberOf returns the N of ?version=N in a request, or 0 if there is none. A malformed
// query is an error, so that the client does not get the wrong version.
func VersionNumberOf(r *http.Request) (int64, error) {
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return 0, httpd.Errorf(http.StatusBadRequest, "the query of the URL is malformed: %v", err)
	}

	values, given := query["version"]
	if !given {
		return 0, nil
	}

	number, err := strconv.ParseUint(values[0], 10, 63) // 63 bits fit into an int64
	valid := err == nil && number > 0
	if !valid || len(values) > 1 {
		return 0, httpd.Errorf(http.StatusBadRequest, "version=%.40q must be one number from 1 to 2^63-1", values)
	}
	return int64(number), nil
}

// refuseVersion returns a 400 if a write has ?version=N, because versions never change.
func refuseVersion(r *http.Request) error {
	number, err := VersionNumberOf(r)
	if err != nil {
		return err
	}
	if number > 0 {
		return httpd.Errorf(http.StatusBadRequest, "%s takes no version: it adds one", r.Method)
	}
	return nil
}
