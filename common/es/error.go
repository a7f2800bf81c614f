package es

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/olivere/elastic/v7"

	"gostore/common/httpd"
)

// ErrUnreachable means that Elasticsearch did not respond, ErrNotFound that the object or version does not exist. Both
// can be sent to the client.
var (
	ErrUnreachable = httpd.Unavailable("the metadata service cannot be reached")
	ErrNotFound    = httpd.Errorf(http.StatusNotFound, "there is no such object or version")
)

// ErrExists is returned by Create if the version exists, and by AddRecord if the record exists.
var ErrExists = errors.New("this number is taken")

// errLate means that the deadline of WithAddTimeout has passed.
var errLate = httpd.Unavailable("the version could not be added in time: try again")

// errPartial means that versions may be missing from the response.
var errPartial = httpd.Unavailable("Elasticsearch returned a partial result")

// Error types of Elasticsearch 7.
const (
	errBlocked  = "cluster_block_exception"
	errConflict = "version_conflict_engine_exception"
	errExists   = "resource_already_exists_exception"
	errMapping  = "strict_dynamic_mapping_exception"
	errNoIndex  = "index_not_found_exception"
	errNoShard  = "no_shard_available_action_exception"
	errState    = "illegal_state_exception"
)

// explained adds the failed action to err, and whether Elasticsearch refused the request or did not respond. Our
// requests are valid, so a refusal means a problem in Elasticsearch or its settings.
func explained(what string, err error) error {
	var answer *httpd.Error
	var refused *elastic.Error
	switch {
	case err == nil:
		return nil
	case errors.As(err, &answer), errors.Is(err, context.Canceled):
		return fmt.Errorf("%s: %w", what, err)
	case errors.As(err, &refused):
		return withCause(httpd.Unavailable("the metadata service refused to %s: %v", what, refused), refused.Details)
	}
	return fmt.Errorf("%s: %w: %w", what, ErrUnreachable, err)
}

// isError reports whether Elasticsearch returned an error of this type.
func isError(err error, kind string) bool {
	var answered *elastic.Error
	return errors.As(err, &answered) && answered.Details != nil && answered.Details.Type == kind
}

// isWriteBlocked reports whether an index refused a write because of a rollover. That block has the number 8; a full
// disk and a read-only cluster cause others. The text after the number varies.
func isWriteBlocked(err error) bool {
	var answered *elastic.Error
	return isError(err, errBlocked) && errors.As(err, &answered) &&
		strings.Contains(answered.Details.Reason, "[FORBIDDEN/8/")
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

// failures returns errPartial, with Elasticsearch's reason, if only some indices of the series have refused a request.
func failures(shards *elastic.ShardsInfo) error {
	if shards == nil || shards.Failed == 0 {
		return nil
	}
	reasons, _ := json.Marshal(shards.Failures) // they were JSON before
	return fmt.Errorf("%w: %s", errPartial, reasons)
}
