package es

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/olivere/elastic/v7"

	"gostore/common/esreply"
	"gostore/common/httpd"
)

// ErrUnreachable and ErrNotFound carry an HTTP status, so a handler can respond with them.
var (
	ErrUnreachable = httpd.Unavailable("the metadata service cannot be reached")
	ErrNotFound    = httpd.Errorf(http.StatusNotFound, "there is no such object or version")
)

// ErrExists means that another writer has created the document first.
var ErrExists = errors.New("this version already exists")

// ErrIncomplete means that a list has reached its end, but has left out a damaged document.
var ErrIncomplete = errors.New("the list is incomplete")

// ErrDamaged means that a document cannot be decoded, or does not match its ID.
var ErrDamaged = errors.New("not a version of an object")

// errAddTimeout means that the deadline of WithAddTimeout has passed.
var errAddTimeout = httpd.Unavailable("the version could not be added in time: try again")

// errRemoved means that a version and its list of pieces were removed after the caller read it.
var errRemoved = httpd.Unavailable("the version has been removed meanwhile: try again")

// errPartial means that a result may be incomplete, because a shard (a part) of the index has
// failed.
var errPartial = httpd.Unavailable("Elasticsearch returned a partial result")

// unusableIndex returns the error for an index that can never be used. Unlike the other 503s it has
// no Retry-After, which makes New fail.
func unusableIndex(format string, args ...any) error {
	return httpd.Errorf(http.StatusServiceUnavailable, format, args...)
}

// convertError converts an error from Elasticsearch to one of this package; nil stays nil. action
// says what was tried, such as "create x_3".
func convertError(action string, err error) error {
	if err == nil {
		return nil
	}

	refusal, isRefusal := errors.AsType[*elastic.Error](err)
	switch {
	case isRefusal && isIndexMissing(refusal):
		const advice = `restore it from a snapshot, see "A lost index" in docs/reference/03-metadata.md`
		return httpd.Unavailable("the metadata is missing (%s): %s", refusal.Details.Reason, advice)
	case elastic.IsNotFound(err) && refusal.Details == nil: // with details, a shard may be missing
		return ErrNotFound
	case elastic.IsConflict(err):
		return ErrExists
	case errors.Is(err, errAddTimeout):
		return errAddTimeout
	case isRefusal:
		// Our requests are valid, so the problem is in Elasticsearch or its settings.
		unavailable := httpd.Unavailable("the metadata service refused to %s: %s", action, explain(refusal))
		return withRootCause(unavailable, refusal.Details)
	default:
		return fmt.Errorf("%s: %w: %w", action, ErrUnreachable, err)
	}
}

// isIndexMissing tells a missing index from a missing document. Both can have the status 404.
func isIndexMissing(refusal *elastic.Error) bool {
	if refusal.Details == nil {
		return false
	}

	stoppedByTemplate := strings.Contains(refusal.Details.Reason, "pipeline with id ["+missingPipeline+"]")
	return refusal.Details.Type == "index_not_found_exception" || stoppedByTemplate
}

// explain returns the text of a refusal, with its cause and perhaps a hint.
func explain(refusal *elastic.Error) string {
	if refusal.Details == nil {
		return refusal.Error()
	}
	return esreply.Explain(refusal, refusal.Details.CausedBy)
}

// withRootCause adds the root cause of a refusal to err, for the log. Without it, a refused search
// would only say "all shards failed".
func withRootCause(err error, details *elastic.ErrorDetails) error {
	if details == nil {
		return err
	}

	for _, cause := range details.RootCause {
		if cause != nil && cause.Reason != details.Reason {
			return fmt.Errorf("%w: %s [type=%s]", err, cause.Reason, cause.Type)
		}
	}
	return err
}
