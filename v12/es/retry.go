package es

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/olivere/elastic/v7"
)

// The pause between two attempts to read starts at firstPause, and doubles up to maxPause.
const (
	firstPause = 10 * time.Millisecond
	maxPause   = time.Second
)

// retryRead repeats a read for about a second while Elasticsearch cannot find a shard (a part) of
// the index. That happens for a moment when an operator replaces the index with an alias of a
// larger one.
func retryRead[T any](ctx context.Context, read func(context.Context) (T, error)) (T, error) {
	indexWasMissing := false
	for pause := firstPause; ; pause *= 2 {
		result, err := read(ctx)

		refusal, isRefusal := errors.AsType[*elastic.Error](err)
		if !isRefusal || !isIndexUnavailable(refusal) {
			return result, err // success, or an error that waiting does not fix
		}
		if pause > maxPause {
			return result, err
		}
		if isIndexMissing(refusal) {
			if indexWasMissing {
				return result, err // an index that is missing twice is lost
			}
			indexWasMissing = true
		}

		time.Sleep(pause) // if ctx ends meanwhile, the next read fails
	}
}

// isIndexUnavailable reports whether Elasticsearch could not find the index (404), or cannot reach
// a part of it (503).
func isIndexUnavailable(refusal *elastic.Error) bool {
	if refusal.Details == nil { // the 404 for a missing document has no details
		return false
	}
	return refusal.Status == http.StatusServiceUnavailable || refusal.Status == http.StatusNotFound
}
