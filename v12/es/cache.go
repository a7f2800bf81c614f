package es

import (
	"context"
	"net/http"
	"time"

	"github.com/olivere/elastic/v7"
)

// A search costs about as much as five reads by ID, so a client remembers the highest version numbers of the objects it
// has used. It never trusts them: another service may have added or removed a version, and after a restore a number may
// be free again, or belong to another version.

// cacheSize is the number of objects whose highest version number is kept in memory.
const cacheSize = 10_000

// start returns the version from which Latest reads forward, or the zero value. It takes a number from the cache or
// from a search, and reads that version and the next with one request. Usually there is no next one: isLatest is true.
func (c *Client) start(ctx context.Context, name string) (m Metadata, isLatest bool, err error) {
	number, cached := c.numbers.Get(name)
	if !cached {
		if number, err = c.search(ctx, name); err != nil {
			return m, false, err
		}
	}
	found, err := c.versions(ctx, name, number, number+1)
	if cached && err == nil && len(found) == 0 { // the index was restored
		c.numbers.Remove(name)
		return c.start(ctx, name)
	}
	if len(found) > 0 {
		m = found[len(found)-1]
	}
	return m, m.Version == number, err
}

// addFirst creates version 1 without a search, because most PUTs have a new name. It returns ErrExists if the name is
// not new.
func (c *Client) addFirst(ctx context.Context, m Metadata) error {
	if c.numbers.Contains(m.Name) {
		return ErrExists
	}
	// If Elasticsearch has restarted with an empty disk, the template is gone too, and this write would create an index.
	if !c.sawIndex() {
		if err := c.Ping(ctx); err != nil {
			return err
		}
	}
	m.Version = 1
	return c.Create(ctx, m)
}

// Ping returns nil if Elasticsearch responds. It is cheaper than Ready, because it checks the index only once a second.
func (c *Client) Ping(ctx context.Context) error {
	if c.sawIndex() {
		_, err := c.es.PerformRequest(ctx, elastic.PerformRequestOptions{Method: http.MethodHead, Path: "/"})
		return convertError("respond", err)
	}
	err := c.Ready(ctx)
	if err == nil {
		c.pinged.Store(new(time.Now()))
	}
	return err
}

// sawIndex reports whether Ping has checked the index within the last second.
func (c *Client) sawIndex() bool {
	last := c.pinged.Load()
	return last != nil && time.Since(*last) < time.Second
}
