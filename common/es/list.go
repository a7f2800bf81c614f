package es

import (
	"context"
	"encoding/json"
	"strings"
	"unicode/utf8"

	"github.com/olivere/elastic/v7"
)

// page is the number of versions per search.
const page = 250

// Each calls do for every version of an object, or of all objects if name is "", sorted by name and version. It
// stops at the first error and returns it. Versions added during the call may be missing. Only one page is in
// memory at a time.
func (c *Client) Each(ctx context.Context, name string, do func(Metadata) error) error {
	if err := c.refresh(ctx); err != nil {
		return err
	}
	var query elastic.Query = elastic.NewRangeQuery("name").Gte("")
	if name != "" {
		query = elastic.NewTermQuery("name", name)
	}
	return c.eachPage(ctx, query, func(hits []*elastic.SearchHit) (elastic.Query, error) {
		return query, c.eachHit(ctx, hits, name, do)
	})
}

// Position marks the place directly after a version, in a list that is sorted by name, with the newest version of
// each name first.
type Position struct {
	Name    string
	Version int64
}

// Page reads the next n versions after a position, of names that begin with prefix. after.Name must not sort before
// prefix. It returns those that were not removed, and the position for the next call, or nil at the end. Versions added
// after the last Show may be missing.
func (c *Client) Page(ctx context.Context, prefix string, after Position, n int) (
	versions []Metadata, next *Position, err error) {
	names := elastic.NewRangeQuery("name").Gte(after.Name)
	if prefix != "" {
		names.Lt(Following(prefix))
	}
	found, err := c.es.Search(c.cfg.Index).Query(names).Sort("name", true).Sort("version", false).
		SearchAfter(after.Name, after.Version).Size(n).TrackTotalHits(false).AllowPartialSearchResults(false).Do(ctx)
	if err == nil {
		err = whole(found)
	}
	if err != nil {
		return nil, nil, explained("list versions", err)
	}
	for _, hit := range found.Hits.Hits {
		version, err := decode(hit.Index, hit.Id, hit.Source)
		if err != nil {
			c.log.WarnContext(ctx, "the list skips an unreadable metadata document", "error", err)
			continue
		}
		versions = append(versions, version)
	}
	if hits := found.Hits.Hits; len(hits) == n {
		last := hits[n-1].Sort
		name, hasName := last[0].(string) // documents without a name are not ours, and sort last
		number, _ := last[1].(json.Number)
		if version, err := number.Int64(); hasName && err == nil {
			next = &Position{name, version}
		}
	}
	versions, err = c.aboveFloors(ctx, versions)
	return versions, next, err
}

// Following returns the first name that sorts after all names with a prefix: the prefix with its last character
// replaced by the next one.
func Following(prefix string) string {
	for {
		last, size := utf8.DecodeLastRuneInString(prefix)
		prefix = prefix[:len(prefix)-size]
		switch last {
		case utf8.MaxRune: // the highest character, so drop it and increment the one before
			continue
		case 0xD7FF: // skip the surrogates up to U+E000
			last = 0xDFFF
		}
		return prefix + string(last+1)
	}
}

// refresh makes earlier writes visible to searches, which otherwise miss the last second. That is expensive, but so
// is a listing.
func (c *Client) refresh(ctx context.Context) error {
	if _, err := c.series.reload(ctx); err != nil {
		return err
	}
	return c.Show(ctx)
}

// Show makes all versions added so far visible to Page.
func (c *Client) Show(ctx context.Context) error {
	done, err := c.es.Refresh(c.cfg.Index).Do(ctx)
	if err == nil {
		err = failures(done.Shards)
	}
	return explained("refresh", err)
}

// eachPage calls do with the versions that match a query, one page at a time, sorted by name and version. do returns
// the query for the next page, or nil to stop.
func (c *Client) eachPage(ctx context.Context, query elastic.Query,
	do func([]*elastic.SearchHit) (elastic.Query, error)) error {
	var after []any
	for query != nil {
		search := c.es.Search(c.cfg.Index).Query(query).Sort("name", true).Sort("version", true).Size(page).
			TrackTotalHits(false).AllowPartialSearchResults(false)
		if after != nil {
			search.SearchAfter(after...)
		}
		found, err := search.Do(ctx)
		if err == nil {
			err = whole(found)
		}
		if err != nil {
			return explained("list versions", err)
		}
		hits := found.Hits.Hits
		if len(hits) == 0 {
			return nil
		}
		after = hits[len(hits)-1].Sort
		if query, err = do(hits); err != nil {
			return err
		}
	}
	return nil
}

// whole returns an error if a search result is incomplete.
func whole(found *elastic.SearchResult) error {
	if found.TimedOut {
		return errPartial
	}
	return failures(found.Shards)
}

// eachHit calls do for each version in a page. It skips unreadable documents, but returns an error if one belongs to
// the object called name.
func (c *Client) eachHit(ctx context.Context, hits []*elastic.SearchHit, name string, do func(Metadata) error) error {
	var page []Metadata
	for _, hit := range hits {
		version, err := decode(hit.Index, hit.Id, hit.Source)
		switch {
		case err == nil:
			page = append(page, version)
		case name != "" && strings.HasPrefix(hit.Id, name+"_"):
			return err
		default:
			c.log.WarnContext(ctx, "the list skips an unreadable metadata document", "error", err)
		}
	}
	page, err := c.aboveFloors(ctx, page)
	for _, m := range page {
		if err == nil {
			err = do(m)
		}
	}
	return err
}
