package quota

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"gostore/chapter12/es"
	"gostore/chapter12/es/changes"
	"gostore/chapter12/tenants/buckets"
)

// maxReuse is how long a bucket counts as unchanged. No search finds a document that an operator has
// deleted by hand.
const maxReuse = time.Hour

// Counter counts the bytes in the buckets that have a quota: those of objects, old versions and open
// uploads, as "gostore-admin usage" shows them. It counts a bucket from scratch whenever it may have
// changed, so no error can add up. It is not safe for concurrent use.
type Counter struct {
	store     *buckets.Store
	resumable *es.OpenUploads

	// What the last count has found in the versions, and when.
	versionBytes map[string]int64 // by bucket
	cursor       es.Cursor
	lastFull     time.Time
}

// NewCounter returns a Counter that has counted nothing yet.
func NewCounter(metadata *es.Client) *Counter {
	return &Counter{store: &buckets.Store{Metadata: metadata}, resumable: metadata.Uploads().Open()}
}

// Count counts the buckets that have a limit. They share one result, so all wait for the slowest.
func (c *Counter) Count(ctx context.Context, limits Limits) (Count, error) {
	// Read this before the refresh, which then shows all that the sweep had removed.
	swept, err := changes.SweptUpTo(ctx, c.store.Metadata)
	if err != nil {
		return Count{}, err
	}

	began := time.Now()
	bytes, err := c.countVersions(ctx, limits, swept)
	if err != nil {
		return Count{}, err
	}

	// The uploads come last. One that is completed meanwhile is then missing from this count. In the
	// other order it would count twice, and writes that fit would be refused.
	if err := c.addMultipart(ctx, bytes); err != nil {
		return Count{}, err
	}
	if err := c.addResumable(ctx, bytes); err != nil {
		return Count{}, err
	}

	return Count{Began: began, Took: time.Since(began), Bytes: bytes}, nil
}

// countVersions returns the bytes of the objects and old versions in each bucket. The sweep has
// removed what was replaced before swept.
func (c *Counter) countVersions(ctx context.Context, limits Limits, swept es.Cursor) (map[string]int64, error) {
	index, err := c.store.Metadata.Indices().State(ctx)
	if err != nil {
		return nil, err
	}
	if err := c.forgetChanged(ctx, index); err != nil {
		return nil, err
	}

	bytes := map[string]int64{}
	for bucket := range limits {
		size, isKnown := c.versionBytes[bucket]
		if !isKnown {
			size, err = c.countBucket(ctx, index, bucket, swept)
			if err != nil {
				return nil, err
			}
		}
		bytes[bucket] = size
	}

	c.versionBytes = maps.Clone(bytes)
	c.cursor = index.Cursor()
	return bytes, nil
}

// forgetChanged refreshes the index, and drops the counts of the buckets that may have changed.
func (c *Counter) forgetChanged(ctx context.Context, index es.State) error {
	_, isKnown := index.WritesSince(c.cursor)
	if !isKnown || time.Since(c.lastFull) > maxReuse {
		clear(c.versionBytes)
		c.lastFull = time.Now()
		return c.store.RefreshListings(ctx)
	}

	return index.EachChanged(ctx, c.cursor, func(names []string) error {
		for _, name := range names {
			bucket, _, _ := strings.Cut(name, "/")
			delete(c.versionBytes, bucket)
		}
		return nil
	})
}

// countBucket returns the bytes of the versions that clients see in a bucket.
//
// Elasticsearch can add up sizes quickly, but it cannot tell which versions are replaced and only
// wait for the sweep. So the names that may have such a version are left out of its sum, and counted
// version by version. Subtracting from the whole sum would be wrong if the sweep ran in between.
func (c *Counter) countBucket(ctx context.Context, index es.State, bucket string, swept es.Cursor) (int64, error) {
	prefix := bucket + "/"
	rest := es.NameRange{From: prefix, End: es.Following(prefix)}

	var total int64
	for rest.From < rest.End {
		rewritten, covered, err := index.Rewritten(ctx, rest, swept)
		if err != nil {
			return 0, err
		}

		ofOthers, err := c.store.Metadata.SumSizes(ctx, covered, rewritten)
		if err != nil {
			return 0, err
		}
		ofRewritten, err := c.countVisible(ctx, rewritten)
		if err != nil {
			return 0, err
		}

		total += ofOthers + ofRewritten
		rest.From = covered.End
	}
	return total, nil
}

// countVisible returns the bytes of those versions of some sorted names that clients see.
func (c *Counter) countVisible(ctx context.Context, sorted []string) (int64, error) {
	var total int64
	var history buckets.History
	for names := range slices.Chunk(sorted, es.MaxNames) {
		for version, err := range c.store.AllVersionsOf(ctx, names) {
			if errors.Is(err, es.ErrDamaged) {
				continue
			}
			if err != nil {
				return 0, err
			}

			if history.IsVisible(version) {
				total += max(version.Size, 0)
			}
		}
	}
	return total, nil
}
