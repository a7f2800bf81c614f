package usage

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"gostore/chapter12/buckets"
	"gostore/chapter12/es"
)

// addMultipart adds the parts of open multipart uploads to the bytes of some buckets.
func (c *Counter) addMultipart(ctx context.Context, bytes map[string]int64) error {
	bucketByID, err := c.openUploads(ctx, slices.Collect(maps.Keys(bytes)))
	if err != nil {
		return err
	}
	if len(bucketByID) == 0 {
		return nil
	}
	ids := slices.Sorted(maps.Keys(bucketByID))

	var after es.Position
	for part, err := range c.store.Versions(ctx, buckets.PartsPrefix, &after) {
		if errors.Is(err, es.ErrDamaged) {
			continue
		}
		if err != nil {
			return err
		}

		id := buckets.UploadIDOfPart(part.Name)
		next, isOpen := slices.BinarySearch(ids, id)
		if isOpen {
			bytes[bucketByID[id]] += max(part.Size, 0)
			continue
		}

		// Most parts belong to completed uploads, and wait for the sweep.
		if next == len(ids) {
			break
		}
		after = es.Position{Name: buckets.PartsPrefix + ids[next]}
	}
	return nil
}

// openUploads returns the bucket of each open multipart upload in some buckets, by the upload's ID.
func (c *Counter) openUploads(ctx context.Context, names []string) (map[string]string, error) {
	all, err := c.store.All(ctx)
	if err != nil {
		return nil, err
	}

	bucketByPrefix := map[string]string{}
	for _, name := range names {
		if bucket := all[name]; bucket.Exists() {
			bucketByPrefix[buckets.UploadsOf(name, bucket)] = name
		}
	}

	bucketByID := map[string]string{}
	for upload, err := range c.store.Versions(ctx, buckets.UploadsPrefix, &es.Position{}) {
		if errors.Is(err, es.ErrDamaged) {
			continue
		}
		if err != nil {
			return nil, err
		}

		prefix, _, id := buckets.SplitUploadName(upload.Name)
		if name, ok := bucketByPrefix[prefix]; ok {
			bucketByID[id] = name
		}
	}
	return bucketByID, nil
}

// addResumable adds the open tus uploads, and the PUTs that are being stored in pieces, to the bytes
// of some buckets.
func (c *Counter) addResumable(ctx context.Context, bytes map[string]int64) error {
	uploads := c.store.Metadata.Uploads()
	if err := uploads.Refresh(ctx); err != nil {
		return err
	}

	return uploads.EachOpen(ctx, func(name string, stored int64) {
		bucket, _, isInBucket := strings.Cut(name, "/")
		_, hasQuota := bytes[bucket]
		if isInBucket && hasQuota {
			bytes[bucket] += max(stored, 0)
		}
	})
}
