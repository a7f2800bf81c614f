package es

import (
	"context"
	"time"
)

// A search costs about as much as five reads by ID, so a client remembers the highest version
// numbers of the objects it has used. It never trusts these numbers: another service may have added
// or removed a version, and after a restore a number may be free again, or belong to another
// version.

// cacheSize is the number of objects whose highest version number is kept in memory.
const cacheSize = 10_000

// startingVersion returns the version from which Latest reads forward, or the zero value. It takes
// a number from the cache or from a search, and reads that version and the next with one request.
// Usually there is no next one, and then isLatest is true.
func (c *Client) startingVersion(ctx context.Context, name string) (version Metadata, isLatest bool, err error) {
	number, cached := c.highestNumbers.Get(name)
	if !cached {
		number, err = c.searchHighestNumber(ctx, name)
		if err != nil {
			return Metadata{}, false, err
		}
	}

	found, err := c.getVersions(ctx, name, number, number+1)
	if err != nil {
		return Metadata{}, false, err
	}
	if cached && len(found) == 0 { // the index was restored from an older snapshot
		c.highestNumbers.Remove(name)
		return c.startingVersion(ctx, name)
	}

	if len(found) > 0 {
		version = found[len(found)-1]
	}
	isLatest = version.Version == number
	return version, isLatest, nil
}

// addFirst creates version 1 without a search, because most PUTs have a new name. It returns
// ErrExists if the name is not new.
func (c *Client) addFirst(ctx context.Context, metadata Metadata) error {
	if c.highestNumbers.Contains(metadata.Name) {
		return ErrExists
	}

	// If Elasticsearch has restarted with an empty disk, this write would create an empty index:
	// the template that forbids that is lost too. So make sure that the index still exists.
	if !c.indexCheckedRecently() {
		if err := c.Ping(ctx); err != nil {
			return err
		}
	}

	metadata.Version = 1
	return c.Create(ctx, metadata)
}

// Ping returns nil if Elasticsearch responds. It is cheaper than Ready, because it checks the index
// only once a second.
func (c *Client) Ping(ctx context.Context) error {
	if c.indexCheckedRecently() {
		_, err := c.es.IndexExists(c.index).Do(ctx)
		return convertError("respond", err)
	}

	if err := c.Ready(ctx); err != nil {
		return err
	}

	now := time.Now()
	c.indexCheckedAt.Store(&now)
	return nil
}

// indexCheckedRecently reports whether Ping has checked the index within the last second.
func (c *Client) indexCheckedRecently() bool {
	checkedAt := c.indexCheckedAt.Load()
	return checkedAt != nil && time.Since(*checkedAt) < time.Second
}
