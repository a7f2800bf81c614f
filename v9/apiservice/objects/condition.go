package objects

import (
	"errors"
	"net/http"
	"slices"
	"strings"

	"gostore/chapter9/apiservice/leases"
	"gostore/chapter9/es"
	"gostore/common/httpd"
)

var (
	errOtherETag = httpd.Errorf(http.StatusPreconditionFailed,
		"If-Match: the object has another ETag, or does not exist")
	errNotModified = httpd.Errorf(http.StatusPreconditionFailed,
		"If-None-Match: the object already exists")
)

// conditionOf returns a function that checks a version against the conditional headers of a write,
// or nil if there are no such headers.
func conditionOf(header http.Header) leases.Condition {
	hasETags := len(header.Values("If-Match")) > 0 || len(header.Values("If-None-Match")) > 0
	if !hasETags {
		return nil
	}

	return func(newest es.Metadata) error {
		return checkConditions(header, newest)
	}
}

// checkConditions checks the conditional headers of a request against a version, in the order of
// RFC 9110, section 13.2.2. If a condition is not met, the error is a 412. "*" matches any existing
// object.
func checkConditions(header http.Header, version es.Metadata) error {
	exists := version.Hash != "" // a missing or deleted object has no hash
	tag := etag(version)

	ifMatch := header.Values("If-Match")
	matches := exists && listsETag(ifMatch, tag)
	if len(ifMatch) > 0 && !matches {
		return errOtherETag
	}

	if !exists {
		return nil
	}

	// W/ marks a weak ETag. If-None-Match treats weak and strong ETags alike.
	ifNoneMatch := header.Values("If-None-Match")
	if listsETag(ifNoneMatch, tag, "W/"+tag) {
		return errNotModified
	}
	return nil
}

// listsETag reports whether the comma-separated values of a header contain one of etags, or "*".
func listsETag(values []string, etags ...string) bool {
	list := strings.Join(values, ",")
	for tag := range strings.SplitSeq(list, ",") {
		tag = strings.TrimSpace(tag)
		if tag == "*" || slices.Contains(etags, tag) {
			return true
		}
	}
	return false
}

// handleUnmetCondition ends a GET or HEAD whose condition has failed with err. If the client
// already has this version, it responds with 304. Otherwise it returns err.
func handleUnmetCondition(w http.ResponseWriter, err error) error {
	if !errors.Is(err, errNotModified) {
		return err
	}

	w.Header().Del("Content-Length")
	w.WriteHeader(http.StatusNotModified)
	return nil
}
