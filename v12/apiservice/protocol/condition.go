package protocol

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"gostore/chapter12/blobs/leases"
	"gostore/chapter12/es"
	"gostore/common/httpd"
)

var (
	errOtherETag = httpd.Errorf(http.StatusPreconditionFailed,
		"If-Match: the object has another ETag, or does not exist")
	errModified = httpd.Errorf(http.StatusPreconditionFailed,
		"If-Unmodified-Since: the object has changed since then")
	errNotModified = httpd.Errorf(http.StatusPreconditionFailed,
		"If-None-Match: the object already exists")
)

// ConditionOf returns a function that checks a version against the conditional headers of a write,
// or nil if there are no such headers.
func ConditionOf(header http.Header) leases.Condition {
	hasETags := len(header.Values("If-Match")) > 0 || len(header.Values("If-None-Match")) > 0
	dates, hasDate := header["If-Unmodified-Since"]
	if !hasETags && !hasDate {
		return nil
	}

	return func(newest es.Metadata) error {
		// A read may ignore a malformed date. A write that ignored it would replace what the client
		// wants to protect.
		_, err := http.ParseTime(strings.Join(dates, ","))
		if hasDate && err != nil {
			return httpd.Errorf(http.StatusBadRequest, "If-Unmodified-Since must be a date such as %s", http.TimeFormat)
		}

		return CheckConditions(header, newest)
	}
}

// CheckConditions checks the conditional headers of a request against a version, in the order of
// RFC 9110, section 13.2.2. If a condition is not met, the error is a 412. "*" matches any existing
// object.
func CheckConditions(header http.Header, version es.Metadata) error {
	exists := version.Hash != "" // a missing or deleted object has no hash
	tag := ETag(version)
	modified := version.Modified()

	ifMatch := header.Values("If-Match")
	matches := exists && listsETag(ifMatch, tag)
	if len(ifMatch) > 0 && !matches {
		return errOtherETag
	}
	if len(ifMatch) == 0 && changedSince(modified, header.Get("If-Unmodified-Since")) {
		return errModified
	}

	if !exists {
		return nil
	}

	// W/ marks a weak ETag. If-None-Match treats weak and strong ETags alike.
	ifNoneMatch := header.Values("If-None-Match")
	if listsETag(ifNoneMatch, tag, "W/"+tag) {
		return errNotModified
	}
	if len(ifNoneMatch) == 0 && unchangedSince(modified, header.Get("If-Modified-Since")) {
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

// changedSince reports whether modified is after an HTTP date. It returns false if the date is
// missing or malformed.
func changedSince(modified time.Time, date string) bool {
	since, err := http.ParseTime(date)
	if err != nil {
		return false
	}
	return modified.After(since)
}

// unchangedSince reports whether modified is at or before an HTTP date. It returns false if the
// date is missing or malformed, or if modified is unknown.
func unchangedSince(modified time.Time, date string) bool {
	since, err := http.ParseTime(date)
	if err != nil || modified.IsZero() {
		return false
	}
	return !modified.After(since)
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
