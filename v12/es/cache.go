package es

import (
	"context"
	"time"

	"github.com/olivere/elastic/v7"
)

// A search costs about as much as five reads by ID, so a client remembers the highest version
// numbers of the objects it has used. It never trusts these numbers: another service may have added
// or removed a version, and after a restore a number may be free again, or belong to another
// version.

const (
	// cacheSize is the number of objects whose highest version number is kept in memory.
	cacheSize = 10_000

	// fewVersions is how many versions an object may have to be found without the cache or a search.
	// Elasticsearch loads each of them, so a higher number would make that read expensive.
	fewVersions = 3
)

// startingVersion returns the version from which Latest reads forward, or the zero value. Usually
// one request finds the version and shows that the next one is missing. Then isLatest is true.
//
// Such a request is not a snapshot, but the order of its reads does not matter. Numbers stay in
// use, so if 2 was found and 3 was not, 2 was the highest at some time during the request.
func (c *Client) startingVersion(ctx context.Context, name string) (version Metadata, isLatest bool, err error) {
	number, cached := c.highestNumbers.Get(name)
	if !cached {
		return c.startWithoutCache(ctx, name)
	}

	version, isLatest, err = c.startAt(ctx, name, number)
	if err != nil {
		return Metadata{}, false, err
	}
	if version.Version == 0 { // the index was restored from an older snapshot
		c.highestNumbers.Remove(name)
		return c.startWithoutCache(ctx, name)
	}
	return version, isLatest, nil
}

// startAt reads the version with a number and the next one, and returns the later of them.
func (c *Client) startAt(ctx context.Context, name string, number int64) (version Metadata, isLatest bool, err error) {
	found, err := c.getVersions(ctx, name, number, number+1)
	if err != nil {
		return Metadata{}, false, err
	}

	if len(found) > 0 {
		version = found[len(found)-1]
	}
	return version, version.Version == number, nil
}

// startWithoutCache reads the first few IDs, because most objects have few versions. It searches
// only if there may be more.
func (c *Client) startWithoutCache(ctx context.Context, name string) (version Metadata, isLatest bool, err error) {
	docs, err := c.getFirstDocuments(ctx, name)
	if err != nil {
		return Metadata{}, false, err
	}
	if len(docs) == 0 {
		return Metadata{}, true, nil
	}

	// Decode only the last document, so that a damaged older one does no harm.
	last := docs[len(docs)-1]
	hasGap := last.Id != versionID(name, int64(len(docs)))
	if len(docs) <= fewVersions && !hasGap {
		version, err = decodeVersion(last.Id, last.Source)
		return version, true, err
	}

	number, err := c.searchHighestNumber(ctx, name)
	if err != nil {
		return Metadata{}, false, err
	}

	// A search misses tombstones and new versions, so it may know less than we do.
	return c.startAt(ctx, name, max(number, int64(len(docs))))
}

// getFirstDocuments returns those of an object's first fewVersions+2 documents that exist. The two
// extra ones only show whether there are more versions, so they come without their source. With just
// one, a single lost document could hide all later ones.
func (c *Client) getFirstDocuments(ctx context.Context, name string) ([]*elastic.GetResult, error) {
	// If Elasticsearch was down when the service started, StoreID creates or checks the index now.
	if _, err := c.StoreID(ctx); err != nil {
		return nil, err
	}

	var items []*elastic.MultiGetItem
	for number := int64(1); number <= fewVersions+2; number++ {
		source := withoutBlobLists()
		if number > fewVersions {
			source = elastic.NewFetchSourceContext(false)
		}
		item := elastic.NewMultiGetItem().Index(c.index).Id(versionID(name, number)).FetchSource(source)
		items = append(items, item)
	}
	return c.multiGet(ctx, items)
}

// AddFirst creates version 1 without a read, because most PUTs have a new name. It returns
// ErrExists if the name is not new.
func (c *Client) AddFirst(ctx context.Context, metadata Metadata) error {
	if c.highestNumbers.Contains(metadata.Name) {
		return ErrExists
	}

	// If Elasticsearch has restarted with an empty disk, this write would create an empty index:
	// the template that forbids that is lost too. So make sure that the index still exists.
	if err := c.RecentlyReady(ctx); err != nil {
		return err
	}

	metadata.Version = 1
	return c.Create(ctx, metadata)
}

// RecentlyReady is like Ready, but a successful Recheck counts for a second. So most calls send no
// request.
func (c *Client) RecentlyReady(ctx context.Context) error {
	checkedAt := c.indexCheckedAt.Load()
	if checkedAt != nil && !IsPast(checkedAt.Add(time.Second)) {
		return nil
	}
	return c.Recheck(ctx)
}

// Recheck calls Ready, and notes a success for RecentlyReady.
func (c *Client) Recheck(ctx context.Context) error {
	began := time.Now()
	if err := c.Ready(ctx); err != nil {
		return err
	}

	c.indexCheckedAt.Store(&began)
	return nil
}
