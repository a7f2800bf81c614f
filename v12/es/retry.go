package es

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/olivere/elastic/v7"
)

// retryRead repeats a read for about a second while Elasticsearch cannot find a shard. That happens for a moment when
// an alias replaces the index: see "Growing the metadata" in docs/operations.md.
func retryRead[T any](ctx context.Context, read func(context.Context) (T, error)) (T, error) {
	missing := 0 // an index that is missing twice is lost
	for pause := 10 * time.Millisecond; ; pause *= 2 {
		result, err := read(ctx)
		refused, is := errors.AsType[*elastic.Error](err)
		if !is || refused.Details == nil { // a missing document has no details
			return result, err
		}
		if refused.Details.Type == "index_not_found_exception" {
			missing++
		}
		noShard := refused.Status == http.StatusServiceUnavailable || refused.Status == http.StatusNotFound
		if !noShard || missing > 1 || pause > time.Second {
			return result, err
		}
		time.Sleep(pause) // if ctx ends meanwhile, the next read fails
	}
}
