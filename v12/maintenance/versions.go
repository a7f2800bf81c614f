package main

import (
	"context"
	"slices"

	"gostore/chapter12/buckets"
	"gostore/chapter12/es"
)

// batchSize is the number of versions that one request removes.
const batchSize = 1000

// removeVersions removes all but the newest versions of each name. The next pass finds that their blobs are
// orphans.
func (c *collector) removeVersions(ctx context.Context) error {
	if c.keep == 0 {
		return nil
	}
	var kept, old []es.Metadata // of the current name; kept are its newest versions so far
	err := c.metadata.Each(ctx, "", func(m es.Metadata) (err error) {
		if len(kept) > 0 && kept[0].Name != m.Name {
			kept, old, err = nil, nil, c.removeOld(ctx, old, kept)
		} else if len(old) == batchSize {
			old, err = nil, c.removeOld(ctx, old, kept)
		}
		if i := slices.IndexFunc(kept, func(older es.Metadata) bool { return buckets.Replaces(m, older) }); i >= 0 {
			old = append(old, kept[i]) // no client can see it, so it must not count
			kept = slices.Delete(kept, i, i+1)
		}
		if kept = append(kept, m); int64(len(kept)) > c.keep {
			old, kept = append(old, kept[0]), kept[1:]
		}
		return err
	})
	if err != nil {
		return err
	}
	return c.removeOld(ctx, old, kept)
}

// removeOld removes old versions. If one of those to keep has gone since the search, it leaves them to the next pass.
func (c *collector) removeOld(ctx context.Context, old, kept []es.Metadata) error {
	if len(old) == 0 {
		return nil
	}
	if exist, err := c.metadata.Exist(ctx, kept); err != nil || !exist {
		return err
	}
	if err := c.metadata.RemoveVersions(ctx, old...); err != nil {
		return err
	}
	for _, m := range old {
		c.log.Info("version removed", "name", m.Name, "version", m.Version, "keep", c.keep)
	}
	c.state.update(func(r *report) { r.VersionsRemoved += int64(len(old)) })
	return nil
}
