package objects

import (
	"errors"
	"net/http"
	"strings"

	"gostore/chapter12/apiservice/leases"
	"gostore/chapter12/es"
	"gostore/common/httpd"
)

var (
	errOther  = httpd.Errorf(http.StatusPreconditionFailed, "If-Match: the object has another ETag, or does not exist")
	errNewer  = httpd.Errorf(http.StatusPreconditionFailed, "If-Unmodified-Since: the object has changed since then")
	errListed = httpd.Errorf(http.StatusPreconditionFailed, "If-None-Match: the object already exists")
)

// ConditionOf returns the condition of a write, or nil if it has none. A read may ignore a malformed date, but a write
// fails: it would replace what the client wants to protect.
func ConditionOf(header http.Header) leases.Condition {
	date, hasDate := header["If-Unmodified-Since"]
	if len(header.Values("If-Match"))+len(header.Values("If-None-Match")) == 0 && !hasDate {
		return nil
	}
	return func(newest es.Metadata) error {
		if _, err := http.ParseTime(strings.Join(date, ",")); hasDate && err != nil {
			return httpd.Errorf(http.StatusBadRequest, "If-Unmodified-Since must be a date such as %s", http.TimeFormat)
		}
		return Precondition(header, newest)
	}
}

// Precondition checks the conditional headers of a request against m, in the order of RFC 9110, section 13.2.2. If a
// condition is not met, the error is a 412. "*" matches any existing object.
func Precondition(header http.Header, m es.Metadata) error {
	match, noneMatch, exists := header.Values("If-Match"), header.Values("If-None-Match"), m.Hash != ""
	modified := m.Modified()
	until, err := http.ParseTime(header.Get("If-Unmodified-Since"))
	if len(match) == 0 && err == nil && modified.After(until) {
		return errNewer
	}
	if len(match) > 0 && (!exists || !listed(match, etag(m))) {
		return errOther
	}
	// W/ marks a weak ETag. If-None-Match treats weak and strong ETags alike.
	since, err := http.ParseTime(header.Get("If-Modified-Since"))
	unchanged := len(noneMatch) == 0 && err == nil && !modified.IsZero() && !modified.After(since)
	if exists && (listed(noneMatch, etag(m), "W/"+etag(m)) || unchanged) {
		return errListed
	}
	return nil
}

// listed reports whether a header lists one of the ETags, or is "*".
func listed(lists []string, etags ...string) bool {
	for tag := range strings.SplitSeq(strings.Join(lists, ","), ",") {
		tag = strings.TrimSpace(tag)
		for _, etag := range etags {
			if tag == etag || tag == "*" {
				return true
			}
		}
	}
	return false
}

// sendUnchanged responds with 304 if err is errListed, because the client already has this version. It returns any
// other error.
func sendUnchanged(w http.ResponseWriter, err error) error {
	if !errors.Is(err, errListed) {
		return err
	}
	w.Header().Del("Content-Length")
	w.WriteHeader(http.StatusNotModified)
	return nil
}
