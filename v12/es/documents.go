package es

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/olivere/elastic/v7"
)

const pageSize = 250 // documents per request

// Create adds exactly version m.Version, or returns ErrExists. The previous version must exist.
func (c *Client) Create(ctx context.Context, m Metadata) error {
	if err := m.CheckNumber(); err != nil {
		return err
	}
	defer c.admitLists(m)()
	d := newDocument(m)
	d.Writer = rand.Text()
	create := c.es.Index().Index(c.index).Id(m.id()).OpType("create").BodyJson(d)
	_, err := create.Do(ctx)
	// The response may be lost, and then the retry of a conditional PUT would fail because of its own version. The
	// request may also be late, so repeat it before reading the version back. At most one of the two creates it.
	if err != nil && !elastic.IsConflict(err) {
		if _, again := create.Do(ctx); again == nil || c.hasWritten(ctx, d) {
			err = nil
		}
	}
	if err == nil {
		c.numbers.Add(m.Name, m.Version)
	}
	return convertError("create "+m.id(), err)
}

// hasWritten reports whether a document is known to be in the index. It cannot go by the content: two clients that
// compete for a lock may send the same.
func (c *Client) hasWritten(ctx context.Context, d document) bool {
	var stored document
	found, err := c.es.Get().Index(c.index).Id(d.id()).FetchSourceContext(withoutList()).Do(ctx)
	return err == nil && json.Unmarshal(found.Source, &stored) == nil && stored.Writer == d.Writer
}

// Version returns one version of an object, or ErrNotFound.
func (c *Client) Version(ctx context.Context, name string, version int64) (Metadata, error) {
	m, err := c.VersionOrTombstone(ctx, name, version)
	if m.Removed {
		return Metadata{}, ErrNotFound
	}
	return m, err
}

// VersionOrTombstone returns one version of an object, its tombstone if it was removed, or ErrNotFound.
func (c *Client) VersionOrTombstone(ctx context.Context, name string, version int64) (Metadata, error) {
	id := Metadata{Name: name, Version: version}.id()
	found, err := retryRead(ctx, c.es.Get().Index(c.index).Id(id).FetchSourceContext(withoutList()).Do)
	if err != nil {
		return Metadata{}, convertError("get "+id, err)
	}
	return decode(found.Id, found.Source)
}

// search returns the highest version number that is visible to searches, or 0. below is an optional upper limit.
func (c *Client) search(ctx context.Context, name string, below ...any) (int64, error) {
	found, err := c.find(ctx, c.es.Search(c.index).Query(elastic.NewTermQuery("name", name)).
		Sort("version", false).SearchAfter(below...).Size(1).TrackTotalHits(false).FetchSource(false))
	if err != nil || len(found.Hits.Hits) == 0 {
		return 0, err
	}
	number, err := strconv.ParseInt(fmt.Sprint(found.Hits.Hits[0].Sort...), 10, 64)
	return max(number, 0), err
}

// Each calls do for every version of an object, or of all objects if name is "", sorted by name and version. It
// stops at the first error and returns it. It includes all versions that were added before the call.
func (c *Client) Each(ctx context.Context, name string, do func(Metadata) error) error {
	if err := c.Ready(ctx); err != nil {
		return err
	}
	if err := c.refresh(ctx, c.index); err != nil {
		return err
	}
	var after []any
	for {
		search := c.es.Search(c.index).Sort("name", true).Sort("version", true).SearchAfter(after...).Size(pageSize).
			TrackTotalHits(false).FetchSourceContext(withoutList()).Query(elastic.NewExistsQuery("name")) // skips tombstones
		if name != "" {
			search.Query(elastic.NewTermQuery("name", name))
		}
		found, err := c.find(ctx, search)
		if err != nil {
			return err
		}
		for _, hit := range found.Hits.Hits {
			after = hit.Sort
			m, err := decode(hit.Id, hit.Source)
			if err == nil {
				err = do(m)
			} else if name == "" || !strings.HasPrefix(hit.Id, name+"_") {
				c.log.WarnContext(ctx, "the list skips a document that is not a version", "error", err)
				err = nil
			}
			if err != nil {
				return err
			}
		}
		if len(found.Hits.Hits) < pageSize {
			return nil
		}
	}
}

// refresh makes all earlier writes to an index visible to searches.
func (c *Client) refresh(ctx context.Context, index string) error {
	done, err := c.es.Refresh(index).Do(ctx)
	if err == nil && done.Shards != nil && done.Shards.Failed > 0 {
		return errPartial
	}
	return convertError("refresh "+index, err)
}

// find runs a search. An incomplete result is an error.
func (c *Client) find(ctx context.Context, search *elastic.SearchService) (*elastic.SearchResult, error) {
	if _, err := c.Store(ctx); err != nil { // Elasticsearch may have been down when the service started
		return nil, err
	}
	found, err := retryRead(ctx, search.AllowPartialSearchResults(false).Do)
	if err == nil && (found.TimedOut || found.Shards != nil && found.Shards.Failed > 0) {
		return nil, errPartial
	}
	return found, convertError("search", err)
}

// getAll reads numbered documents by ID, many per request. It returns those that exist, in order.
func (c *Client) getAll(ctx context.Context, index string, numbers []int64, id func(int64) string) (
	found []*elastic.GetResult, err error) {
	items := make([]*elastic.MultiGetItem, len(numbers))
	for i, number := range numbers {
		items[i] = elastic.NewMultiGetItem().Index(index).Id(id(number)).FetchSource(withoutList())
	}
	return c.multiGet(ctx, items)
}

// multiGet reads documents, many per request. It returns those that exist, in order.
func (c *Client) multiGet(ctx context.Context, items []*elastic.MultiGetItem) (found []*elastic.GetResult, err error) {
	for some := range slices.Chunk(items, pageSize) {
		request := c.es.Mget().Add(some...)
		answer, err := retryRead(ctx, func(ctx context.Context) (*elastic.MgetResponse, error) {
			return allOrError(request.Do(ctx))
		})
		if err != nil {
			return nil, convertError("get documents", err)
		}
		for _, doc := range answer.Docs {
			if doc.Found {
				found = append(found, doc)
			}
		}
	}
	return found, nil
}

// allOrError returns an error if any document could not be read. Elasticsearch responds with 200 even then.
func allOrError(answer *elastic.MgetResponse, err error) (*elastic.MgetResponse, error) {
	if err != nil {
		return nil, err
	}
	for _, doc := range answer.Docs {
		if doc.Error != nil {
			return nil, &elastic.Error{Status: http.StatusServiceUnavailable, Details: doc.Error}
		}
	}
	return answer, nil
}
