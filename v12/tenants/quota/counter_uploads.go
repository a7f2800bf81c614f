package quota

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"gostore/chapter12/es"
	"gostore/chapter12/tenants/buckets"
)

// addMultipart adds the parts of open multipart uploads to the bytes of some buckets.
func (c *Counter) addMultipart(ctx context.Context, bytes map[string]int64) error {
	all, err := c.store.All(ctx)
	if err != nil {
		return err
	}

	uploadPrefixes := map[string]string{}
	for name := range bytes {
		if bucket := all[name]; bucket.Exists() {
			uploadPrefixes[buckets.UploadsOf(name, bucket)+"/"] = name
		}
	}

	partPrefixes := map[string]string{}
	err = c.eachUnder(ctx, buckets.UploadsPrefix, uploadPrefixes, func(bucket string, upload es.Metadata) {
		_, _, id := buckets.SplitUploadName(upload.Name)
		partPrefixes[buckets.PartsPrefix+id+"/"] = bucket
	})
	if err != nil {
		return err
	}

	return c.eachUnder(ctx, buckets.PartsPrefix, partPrefixes, func(bucket string, part es.Metadata) {
		bytes[bucket] += max(part.Size, 0)
	})
}

// eachUnder calls do for each visible version under one of several prefixes, with the bucket of that
// prefix. All prefixes begin with common, and none with another one.
//
// It makes one listing, and skips what lies between the prefixes. So it needs neither a request for
// each prefix, nor all versions under common.
func (c *Counter) eachUnder(
	ctx context.Context, common string, bucketByPrefix map[string]string, do func(string, es.Metadata),
) error {
	rest := slices.Sorted(maps.Keys(bucketByPrefix))
	if len(rest) == 0 {
		return nil
	}

	after := es.Position{Name: rest[0]}
	for version, err := range c.store.Versions(ctx, common, &after) {
		if errors.Is(err, es.ErrDamaged) {
			continue
		}
		if err != nil {
			return err
		}

		for version.Name >= es.Following(rest[0]) {
			rest = rest[1:]
			if len(rest) == 0 {
				return nil
			}
		}

		if strings.HasPrefix(version.Name, rest[0]) {
			do(bucketByPrefix[rest[0]], version.Metadata)
		} else {
			after = es.Position{Name: rest[0]}
		}
	}
	return nil
}

// addResumable adds the open tus uploads, and the PUTs that are being stored in pieces, to the bytes
// of some buckets.
func (c *Counter) addResumable(ctx context.Context, bytes map[string]int64) error {
	return c.resumable.Each(ctx, func(name string, stored int64) {
		bucket, _, isInBucket := strings.Cut(name, "/")
		_, hasQuota := bytes[bucket]
		if isInBucket && hasQuota {
			bytes[bucket] += max(stored, 0)
		}
	})
}
