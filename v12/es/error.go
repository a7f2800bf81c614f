package es

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/olivere/elastic/v7"

	"gostore/common/httpd"
)

// ErrUnreachable and ErrNotFound can be sent to clients. Create returns ErrExists if another writer was faster.
var (
	ErrUnreachable = httpd.Unavailable("the metadata service cannot be reached")
	ErrNotFound    = httpd.Errorf(http.StatusNotFound, "there is no such object or version")
	ErrExists      = errors.New("this version already exists")
)

// ErrLost and ErrOutdated mean that the store needs a recovery. They can be sent to clients.
var (
	ErrLost     = httpd.Unavailable("the metadata is missing: " + advice)
	ErrOutdated = httpd.Unavailable("the metadata has gone back in time: " + advice)
)

const advice = `run "admin recover", see "The metadata is lost" in docs/operations.md`

// errAddTimeout means that the deadline of WithAddTimeout has passed.
var errAddTimeout = httpd.Unavailable("the version could not be added in time: try again")

// ErrRemoved means that a version, and its list of pieces, have been removed since the caller has read the version.
var ErrRemoved = httpd.Unavailable("the version has been removed meanwhile: try again")

// errPartial means that documents may be missing from a result, because a shard of the index has failed.
var errPartial = httpd.Unavailable("Elasticsearch returned a partial result")

// unusable returns the error for an index that can never be used. It has no Retry-After, so New fails.
func unusable(format string, args ...any) error {
	return httpd.Errorf(http.StatusServiceUnavailable, format, args...)
}

// convertError converts an error from Elasticsearch to one of this package. Our requests are valid, so if Elasticsearch
// refuses one, the problem is in Elasticsearch or its settings.
func convertError(what string, err error) error {
	var refused *elastic.Error
	switch {
	case err == nil:
		return nil
	case errors.As(err, &refused) && refused.Details != nil && refused.Details.Type == "index_not_found_exception":
		return fmt.Errorf("%w (%s)", ErrLost, refused.Details.Reason)
	case elastic.IsNotFound(err):
		return ErrNotFound
	case elastic.IsConflict(err):
		return ErrExists
	case errors.Is(err, errAddTimeout):
		return errAddTimeout
	case errors.As(err, &refused):
		return withCause(httpd.Unavailable("the metadata service refused to %s: %v", what, refused), refused.Details)
	}
	return fmt.Errorf("%s: %w: %w", what, ErrUnreachable, err)
}

// withCause adds the root cause of a refusal to err, for the log. The reason of a refused search is only "all shards
// failed".
func withCause(err error, refusal *elastic.ErrorDetails) error {
	if refusal == nil {
		return err
	}
	for _, cause := range refusal.RootCause {
		if cause != nil && cause.Reason != refusal.Reason {
			return fmt.Errorf("%w: %s [type=%s]", err, cause.Reason, cause.Type)
		}
	}
	return err
}
