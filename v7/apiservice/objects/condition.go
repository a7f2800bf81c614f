package objects

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"gostore/chapter7/es"
	"gostore/common/httpd"
)

var (
	errOther  = httpd.Errorf(http.StatusPreconditionFailed, "If-Match: the object has another ETag, or does not exist")
	errListed = httpd.Errorf(http.StatusPreconditionFailed, "If-None-Match: the object already exists")
)

// condition returns an error if the request must not add a version after the newest one. If the object has no version,
// newest is the zero value. A nil condition allows everything.
type condition func(newest es.Metadata) error

// conditionOf returns the condition in If-Match and If-None-Match, or nil if the request has neither.
func conditionOf(header http.Header) condition {
	if len(header.Values("If-Match"))+len(header.Values("If-None-Match")) == 0 {
		return nil
	}
	return func(newest es.Metadata) error { return precondition(header, newest) }
}

// add adds a version. With a condition, it checks the newest version and then creates the version with the next
// number. If another request takes that number first, it starts again.
func (h *handler) add(ctx context.Context, m es.Metadata, allows condition) (version int64, err error) {
	ctx, cancel := es.WithAddTimeout(ctx)
	defer cancel()
	if allows == nil {
		return h.versions.Add(ctx, m)
	}
	for {
		newest, err := h.check(ctx, m.Name, allows)
		if err != nil {
			return 0, err
		}
		m.Version = newest.Version + 1
		if err = h.versions.Create(ctx, m); !errors.Is(err, es.ErrExists) {
			return m.Version, err
		}
	}
}

// check returns the newest version of an object, or an error if the condition is not met. Without a condition it does
// nothing.
func (h *handler) check(ctx context.Context, name string, allows condition) (newest es.Metadata, err error) {
	if allows == nil {
		return newest, nil
	}
	newest, err = h.versions.Latest(ctx, name)
	if err == nil || errors.Is(err, es.ErrNotFound) {
		err = allows(newest)
	}
	return newest, err
}

// precondition checks If-Match and If-None-Match against m, in the order of RFC 9110, section 13.2.2. If a condition
// is not met, the error is a 412. "*" matches any existing object.
func precondition(header http.Header, m es.Metadata) error {
	match, noneMatch, exists := header.Values("If-Match"), header.Values("If-None-Match"), m.Hash != ""
	if len(match) > 0 && (!exists || !listed(match, etag(m))) {
		return errOther
	}
	// W/ marks a weak ETag. If-None-Match treats weak and strong ETags alike.
	if exists && listed(noneMatch, etag(m), "W/"+etag(m)) {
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
