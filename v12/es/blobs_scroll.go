package es

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/olivere/elastic/v7"
)

const (
	scrollPath   = "/_search/scroll"
	clearTimeout = time.Second // short, because it delays a shutdown

	// Elasticsearch forgets a scroll that is not continued in this time. Between two pages of
	// tombstones, we may have to read 625 MB of their lists.
	scrollLifetime = "15m"
)

// scroll is a search that returns all its hits, page by page, in the order in which they are
// stored. All pages come from the same copy of the index, as it was at the first request.
type scroll struct {
	index  string
	query  elastic.Query
	fields []string // to return of each document
	size   int      // documents in a page
}

// scrollPage is a response to a scroll. It is much cheaper to decode than an elastic.SearchResult.
type scrollPage struct {
	ID       string             `json:"_scroll_id"`
	TimedOut bool               `json:"timed_out"`
	Shards   elastic.ShardsInfo `json:"_shards"`
	Hits     struct {
		Total *struct{ Value int } // of all pages
		Hits  []struct {
			ID     string         `json:"_id"`
			Source map[string]any `json:"_source"`
		}
	}
}

// eachPage calls do for each page of a scroll, at least once. It returns nil only if do has seen
// every hit.
//
// Each request moves the scroll on, so one that is sent twice skips a page. We never repeat one,
// but a proxy might. That is why eachPage counts the hits.
func (c *Client) eachPage(ctx context.Context, s scroll, do func(scrollPage) error) error {
	page, err := c.openScroll(ctx, s)
	if err != nil {
		return convertError("search "+s.index, err)
	}
	defer func() { c.clearScroll(ctx, page.ID) }()

	total := page.Hits.Total
	numSeen := 0
	for {
		if total == nil || page.TimedOut || anyFailed(&page.Shards) {
			return errPartial
		}
		if err := do(page); err != nil {
			return err
		}

		numSeen += len(page.Hits.Hits)
		if numSeen == total.Value {
			return nil
		}
		if len(page.Hits.Hits) == 0 {
			return fmt.Errorf("%w: %d of %d documents in %s", errPartial, numSeen, total.Value, s.index)
		}

		next, err := c.continueScroll(ctx, page.ID)
		if err != nil {
			return err
		}
		page = next
	}
}

// openScroll returns the first page of a scroll.
func (c *Client) openScroll(ctx context.Context, s scroll) (scrollPage, error) {
	body, err := elastic.NewSearchSource().
		Query(s.query).
		Sort("_doc", ascending). // in any other order, each page would visit all hits
		FetchSourceIncludeExclude(s.fields, nil).
		TrackTotalHits(true).
		Size(s.size).
		Source()
	if err != nil {
		return scrollPage{}, err
	}

	params := url.Values{"scroll": {scrollLifetime}, "allow_partial_search_results": {"false"}}
	return retryRead(ctx, func(ctx context.Context) (scrollPage, error) {
		return c.requestPage(ctx, "/"+s.index+"/_search?"+params.Encode(), body)
	})
}

// continueScroll returns the next page of a scroll.
func (c *Client) continueScroll(ctx context.Context, id string) (scrollPage, error) {
	page, err := c.requestPage(ctx, scrollPath, map[string]string{"scroll_id": id, "scroll": scrollLifetime})
	if elastic.IsNotFound(err) {
		return scrollPage{}, fmt.Errorf("%w: a scroll has expired, or its node has restarted", errPartial)
	}
	return page, convertError("continue a scroll", err)
}

// requestPage uses POST, because net/http may send a GET twice.
func (c *Client) requestPage(ctx context.Context, path string, body any) (scrollPage, error) {
	request := elastic.PerformRequestOptions{Method: http.MethodPost, Path: path, Body: body}
	response, err := c.slow.PerformRequest(ctx, request)
	if err != nil {
		return scrollPage{}, err
	}

	var page scrollPage
	err = json.Unmarshal(response.Body, &page)
	return page, err
}

// clearScroll ends a scroll, even if ctx is done. A node allows only 500 open ones.
func (c *Client) clearScroll(ctx context.Context, id string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), clearTimeout)
	defer cancel()

	body := map[string]string{"scroll_id": id}
	request := elastic.PerformRequestOptions{Method: http.MethodDelete, Path: scrollPath, Body: body}
	_, _ = c.es.PerformRequest(ctx, request) // after an error, the scroll expires
}
