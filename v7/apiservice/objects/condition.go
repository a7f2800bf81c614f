package objects

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"gostore/chapter7/es"
	"gostore/common/httpd"
)

var (
	errOtherETag = httpd.Errorf(http.StatusPreconditionFailed,
		"If-Match: the object has another ETag, or does not exist")
	errNotModified = httpd.Errorf(http.StatusPreconditionFailed,
		"If-None-Match: the object already exists")
)

// condition returns an error if the request must not add a version after the newest one. If the
// object has no version, newest is the zero value. A nil condition allows everything.
type condition func(newest es.Metadata) error

// conditionOf returns a function that checks a version against the conditional headers of a write,
// or nil if there are no such headers.
func conditionOf(header http.Header) condition {
	hasETags := len(header.Values("If-Match")) > 0 || len(header.Values("If-None-Match")) > 0
	if !hasETags {
		return nil
	}

	return func(newest es.Metadata) error {
		return checkConditions(header, newest)
	}
}

// addVersion adds a version and returns its number. With a condition, it checks the newest version
// and then creates the version with the next number.
func (h *handler) addVersion(ctx context.Context, version es.Metadata, precondition condition) (int64, error) {
	ctx, cancel := es.WithAddTimeout(ctx)
	defer cancel()

	if precondition == nil {
		return h.esClient.Add(ctx, version)
	}

	for {
		newest, err := h.checkPrecondition(ctx, version.Name, precondition)
		if err != nil {
			return 0, err
		}

		version.Version = newest.Version + 1
		err = h.esClient.Create(ctx, version)
		if errors.Is(err, es.ErrExists) {
			continue // another request took this number, so the condition may no longer hold
		}
		if err != nil {
			return 0, err
		}
		return version.Version, nil
	}
}

// checkPrecondition returns the newest version of an object, or an error if that does not meet the
// condition. It returns the zero value if the object has no version, or if the condition is nil.
func (h *handler) checkPrecondition(ctx context.Context, name string, precondition condition) (es.Metadata, error) {
	if precondition == nil {
		return es.Metadata{}, nil
	}

	newest, err := h.esClient.Latest(ctx, name)
	if err != nil && !errors.Is(err, es.ErrNotFound) {
		return es.Metadata{}, err
	}

	if err := precondition(newest); err != nil {
		return es.Metadata{}, err
	}
	return newest, nil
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
