package es

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/olivere/elastic/v7"
)

const pageSize = 250 // documents per request

// Create adds the version with exactly the number metadata.Version, or returns ErrExists. The
// previous version must exist.
func (c *Client) Create(ctx context.Context, metadata Metadata) error {
	if err := metadata.CheckNumber(); err != nil {
		return err
	}

	id := metadata.id()
	request := c.es.Index().Index(c.index).Id(id).OpType("create").BodyJson(newDocument(metadata))
	if _, err := request.Do(ctx); err != nil {
		return convertError("create "+id, err)
	}
	return nil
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
	id := versionID(name, number)
	request := c.es.Get().Index(c.index).Id(id).FetchSourceContext(withoutBlobLists())

	found, err := retryRead(ctx, request.Do)
	if err != nil {
		return Metadata{}, convertError("get "+id, err)
	}
	return decodeVersion(found.Id, found.Source)
}

// startingVersion returns the version from which Latest reads forward, or the zero value. It reads
// the version by ID, because a search still finds a version for a second after its removal.
func (c *Client) startingVersion(ctx context.Context, name string) (Metadata, error) {
	number, err := c.searchHighestNumber(ctx, name)
	if err != nil {
		return Metadata{}, err
	}
	if number == 0 {
		return Metadata{}, nil
	}

	found, err := c.getVersions(ctx, name, number)
	if err != nil {
		return Metadata{}, err
	}
	if len(found) == 0 {
		return Metadata{}, nil
	}
	return found[0], nil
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

	var damageErr error
	var after []any // where the previous page ended
	for {
		hits, err := c.searchVersions(ctx, name, after)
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

		if len(hits) < pageSize {
			return damageErr
		}
		after = hits[len(hits)-1].Sort
	}
}

// searchVersions returns a page of the versions of an object, or of all objects if name is "".
// after is the Sort field of the previous page's last hit, or nil for the first page.
func (c *Client) searchVersions(ctx context.Context, name string, after []any) ([]*elastic.SearchHit, error) {
	search := c.es.Search(c.index).
		Sort("name", ascending).
		Sort("version", ascending).
		SearchAfter(after...).
		FetchSourceContext(withoutBlobLists()).
		Size(pageSize)
	if name != "" {
		search.Query(elastic.NewTermQuery("name", name))
	} else {
		search.Query(elastic.NewExistsQuery("name")) // skips tombstones, which have no name
	}

	found, err := c.runSearch(ctx, search)
	if err != nil {
		return nil, err
	}
	return found.Hits.Hits, nil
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
	var found []*elastic.GetResult
	for batch := range slices.Chunk(numbers, pageSize) {
		request := c.es.Mget()
		for _, number := range batch {
			request.Add(elastic.NewMultiGetItem().Index(index).Id(idOf(number)).FetchSource(withoutBlobLists()))
		}

		docs, err := retryRead(ctx, func(ctx context.Context) ([]*elastic.GetResult, error) {
			return sendMultiGet(ctx, request)
		})
		if err != nil {
			return nil, convertError("get "+idOf(batch[0]), err)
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
