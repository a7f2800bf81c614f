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

// Create adds the version with exactly the number metadata.Version, or returns ErrExists. The
// caller must have seen the previous version.
func (c *Client) Create(ctx context.Context, metadata Metadata) error {
	if err := metadata.CheckNumber(); err != nil {
		return err
	}

	release := c.limitListWrites(metadata)
	defer release()

	id := metadata.id()
	if err := c.createWithRetry(ctx, newDocument(metadata)); err != nil {
		err = convertError("create "+id, err)
		noteFailure(ctx, &c.versionsFailed, err)
		return err
	}

	c.highestNumbers.Add(metadata.Name, metadata.Version)
	return nil
}

// createWithRetry creates a document, and reports success even if the first response is lost.
// Otherwise a client would repeat its conditional PUT, which would fail because of its own version.
func (c *Client) createWithRetry(ctx context.Context, doc document) error {
	doc.Writer = rand.Text()

	err := c.createAfter(ctx, doc, 1)
	if err == nil {
		return nil
	}

	// The request may still be on its way, so repeat it before reading the document back. At most
	// one of the two requests creates it. The first one may have met a gap, so look further back.
	if !elastic.IsConflict(err) {
		if retryErr := c.createAfter(ctx, doc, maxGap); !elastic.IsConflict(retryErr) {
			return retryErr
		}
	}

	// The document exists. It may be ours even after one request, because Elasticsearch itself
	// repeats a write when another node takes over.
	isOurs, readErr := c.hasWritten(ctx, doc)
	if readErr != nil {
		return readErr
	}
	if isOurs {
		return c.confirm(ctx, c.index, doc.id(), doc.hasSameWriter)
	}
	return err
}

// hasWritten reports whether a read finds doc in the index.
func (c *Client) hasWritten(ctx context.Context, doc document) (bool, error) {
	request := c.es.Get().Index(c.index).Id(doc.id()).FetchSourceContext(withoutBlobLists())

	found, err := retryRead(ctx, request.Do)
	if elastic.IsNotFound(err) {
		return false, nil // another writer's document has not reached this replica yet
	}
	if err != nil {
		return false, err
	}
	return doc.hasSameWriter(found.Source), nil
}

// hasSameWriter compares the random Writer, not the content: two clients that compete for a lock
// may send the same content.
func (d document) hasSameWriter(source []byte) bool {
	var stored struct{ Writer string }
	err := json.Unmarshal(source, &stored)
	return err == nil && stored.Writer == d.Writer
}

// Version returns one version of an object, or ErrNotFound.
func (c *Client) Version(ctx context.Context, name string, number int64) (Metadata, error) {
	version, err := c.VersionOrTombstone(ctx, name, number)
	if err != nil {
		return Metadata{}, err
	}
	if version.Removed {
		return Metadata{}, ErrNotFound
	}
	return version, nil
}

// VersionOrTombstone returns one version of an object, or ErrNotFound. For a removed version it
// returns the tombstone, the placeholder that keeps the number in use.
func (c *Client) VersionOrTombstone(ctx context.Context, name string, number int64) (Metadata, error) {
	found, err := c.getDocument(ctx, versionID(name, number))
	if err != nil {
		return Metadata{}, err
	}
	return decodeVersion(found.Id, found.Source)
}

// getDocument returns the document of a version without its lists, or ErrNotFound.
func (c *Client) getDocument(ctx context.Context, id string) (*elastic.GetResult, error) {
	request := c.es.Get().Index(c.index).Id(id).FetchSourceContext(withoutBlobLists())

	found, err := retryRead(ctx, request.Do)
	if err != nil {
		return nil, convertError("get "+id, err)
	}

	c.noteReadFrom(found.Index)
	return found, nil
}

// Successors looks up the next number after each version, with many per request. A version may have
// the number 0. Element i of the result is what follows versions[i]: a version, a tombstone, a
// damaged document, or the zero value.
func (c *Client) Successors(ctx context.Context, versions []Metadata) ([]Listed, error) {
	ids := make([]string, len(versions))
	items := make([]*elastic.MultiGetItem, len(versions))
	for i, version := range versions {
		ids[i] = versionID(version.Name, version.Version+1)
		items[i] = elastic.NewMultiGetItem().Index(c.index).Id(ids[i]).FetchSource(withoutBlobLists())
	}

	docs, err := c.multiGet(ctx, items)
	if err != nil {
		return nil, err
	}

	// docs has the same order as ids, but lacks those that do not exist.
	successors := make([]Listed, len(ids))
	for i, id := range ids {
		if len(docs) > 0 && docs[0].Id == id {
			successors[i].Metadata, successors[i].Err = decodeVersion(id, docs[0].Source)
			docs = docs[1:]
		}
	}
	return successors, nil
}

// searchHighestNumber returns the highest version number that is visible to searches, or 0. If the
// caller passes a number as below, only lower numbers count.
func (c *Client) searchHighestNumber(ctx context.Context, name string, below ...any) (int64, error) {
	search := c.es.Search(c.index).
		Query(elastic.NewTermQuery("name", name)).
		Sort("version", descending).
		SearchAfter(below...).
		FetchSource(false).
		Size(1)

	found, err := c.runSearch(ctx, search)
	if err != nil {
		return 0, err
	}
	if len(found.Hits.Hits) == 0 {
		return 0, nil
	}

	hit := found.Hits.Hits[0]
	digits := fmt.Sprint(hit.Sort...) // the only sort value is the version number
	number, err := strconv.ParseInt(digits, 10, 64)
	if err != nil {
		return 0, err
	}
	return max(number, 0), nil // a damaged document may have a negative one
}

// Each calls do for every version of an object, or of all objects if name is "", sorted by name and
// version. It stops at the first error and returns it. It includes all versions that were added
// before the call.
//
// Each logs a damaged document and goes on. At the end it then returns ErrIncomplete.
func (c *Client) Each(ctx context.Context, name string, do func(Metadata) error) error {
	if err := c.Ready(ctx); err != nil {
		return err
	}
	if err := c.refresh(ctx, c.index); err != nil {
		return err
	}

	spanFrom := func(from string) span {
		if name == "" {
			return c.spanOfPrefix(ctx, "", from) // skips tombstones, which have no name
		}
		return span{query: elastic.NewTermQuery("name", name)}
	}
	return c.eachIn(ctx, spanFrom, name, do)
}

// EachOf is like Each for up to MaxNames sorted names, but it may miss changes after the last
// RefreshVersions.
func (c *Client) EachOf(ctx context.Context, names []string, do func(Metadata) error) error {
	const anyName = ""
	spanFrom := func(from string) span { return spanOfNames(names, from) }
	return c.eachIn(ctx, spanFrom, anyName, do)
}

// eachIn does the work of Each. spanFrom says what to search from a name onwards. Unless name is "",
// only a damaged document with an ID of that name makes the list incomplete.
func (c *Client) eachIn(ctx context.Context, spanFrom func(string) span, name string, do func(Metadata) error) error {
	var damageErr error
	var after *Position // where the previous page ended
	for {
		hits, next, err := c.searchVersions(ctx, spanFrom, after)
		if err != nil {
			return err
		}

		for _, hit := range hits {
			version, err := decodeVersion(hit.Id, hit.Source)
			if err != nil {
				c.log.WarnContext(ctx, "a list has a damaged document", "error", err)
				if name == "" || strings.HasPrefix(hit.Id, name+"_") { // the ID says whose it is
					damageErr = fmt.Errorf("%w: %w", ErrIncomplete, err)
				}
				continue
			}

			if err := do(version); err != nil {
				return err
			}
		}

		if next == nil {
			return damageErr
		}
		after = next
	}
}

// searchVersions returns a page for eachIn. The page may be short or empty. after is nil for the
// first page, and next is nil for the last.
func (c *Client) searchVersions(
	ctx context.Context, spanFrom func(string) span, after *Position,
) (hits []*elastic.SearchHit, next *Position, err error) {
	search := c.listings.Search(c.index).
		Sort("name", ascending).
		Sort("version", ascending).
		FetchSourceContext(withoutBlobLists()).
		Size(pageSize)

	var from string
	if after != nil {
		from = after.Name
		search.SearchAfter(after.Name, after.Version)
	}

	names := spanFrom(from)
	found, err := c.runSearch(ctx, search.Query(names.query))
	if err != nil {
		return nil, nil, err
	}

	hits = found.Hits.Hits
	next = names.next
	if len(hits) == pageSize {
		last := positionOf(hits[pageSize-1])
		next = &last
	}
	return hits, next, nil
}

// refresh makes all earlier writes to an index visible to searches.
func (c *Client) refresh(ctx context.Context, index string) error {
	result, err := c.es.Refresh(index).Do(ctx)
	if err != nil {
		return convertError("refresh "+index, err)
	}
	if anyFailed(result.Shards) {
		return errPartial
	}
	return nil
}

// The directions in which a search can sort.
const (
	ascending  = true
	descending = false
)

// runSearch sends a search to Elasticsearch. An incomplete result is an error.
func (c *Client) runSearch(ctx context.Context, search *elastic.SearchService) (*elastic.SearchResult, error) {
	// If Elasticsearch was down when the service started, StoreID creates or checks the index now.
	if _, err := c.StoreID(ctx); err != nil {
		return nil, err
	}

	search.AllowPartialSearchResults(false)
	search.TrackTotalHits(false) // no caller needs the number of all matches

	found, err := retryRead(ctx, search.Do)
	if err != nil {
		return nil, convertError("search", err)
	}
	if found.TimedOut || anyFailed(found.Shards) || found.Hits == nil {
		return nil, errPartial
	}
	return found, nil
}

// anyFailed reports whether a request has failed on some shards, the parts of an index.
func anyFailed(shards *elastic.ShardsInfo) bool {
	return shards != nil && shards.Failed > 0
}

// getNumbered reads the documents with these numbers, many per request. idOf returns the ID for a
// number. The result has the documents that exist, in order.
func (c *Client) getNumbered(
	ctx context.Context, index string, numbers []int64, idOf func(int64) string,
) ([]*elastic.GetResult, error) {
	items := make([]*elastic.MultiGetItem, len(numbers))
	for i, number := range numbers {
		items[i] = elastic.NewMultiGetItem().Index(index).Id(idOf(number)).FetchSource(withoutBlobLists())
	}
	return c.multiGet(ctx, items)
}

// multiGet reads documents, many per request. It returns those that exist, in order.
func (c *Client) multiGet(ctx context.Context, items []*elastic.MultiGetItem) ([]*elastic.GetResult, error) {
	return multiGetWith(ctx, c.es, items)
}

// multiGetWith is like multiGet, but lets the caller choose the client, and so the timeout.
func multiGetWith(
	ctx context.Context, client *elastic.Client, items []*elastic.MultiGetItem,
) ([]*elastic.GetResult, error) {
	var found []*elastic.GetResult
	for batch := range slices.Chunk(items, pageSize) {
		request := client.Mget().Add(batch...)

		docs, err := retryRead(ctx, func(ctx context.Context) ([]*elastic.GetResult, error) {
			return sendMultiGet(ctx, request)
		})
		if err != nil {
			return nil, convertError("get documents", err)
		}

		for _, doc := range docs {
			if doc.Found {
				found = append(found, doc)
			}
		}
	}
	return found, nil
}

// sendMultiGet sends a request for many documents. It returns an error if any of them could not be
// read, although Elasticsearch responds with 200 even then. A missing document is not an error.
func sendMultiGet(ctx context.Context, request *elastic.MgetService) ([]*elastic.GetResult, error) {
	response, err := request.Do(ctx)
	if err != nil {
		return nil, err
	}

	for _, doc := range response.Docs {
		if doc.Error != nil {
			return nil, &elastic.Error{Status: http.StatusServiceUnavailable, Details: doc.Error}
		}
	}
	return response.Docs, nil
}
