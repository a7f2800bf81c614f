package es

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/olivere/elastic/v7"
)

// Position marks the place directly after a version, in a list that is sorted by name, with the newest version of
// each name first.
type Position struct {
	Name    string
	Version int64
}

// Page reads the next n versions after a position, of names that begin with prefix. after.Name must not sort before
// prefix. It also returns the position for the next call, or nil at the end. It may miss changes after the last
// RefreshVersions.
//
// To return any part of a document, Elasticsearch unpacks all of it, including a list of 32,768 pieces. But it can
// return a doc value alone. So a version with pieces has a summary in a doc value, and a second search reads those.
func (c *Client) Page(ctx context.Context, prefix string, after Position, n int) (
	versions []Metadata, next *Position, err error) {
	names, hasSummary := elastic.NewRangeQuery("name").Gte(after.Name), elastic.NewExistsQuery("summary")
	if prefix != "" {
		names.Lt(Following(prefix))
	}
	var hits []*elastic.SearchHit
	for _, search := range []*elastic.SearchService{
		c.es.Search().Query(elastic.NewBoolQuery().Filter(names).MustNot(hasSummary)).FetchSourceContext(withoutList()),
		c.es.Search().Query(elastic.NewBoolQuery().Filter(names, hasSummary)).FetchSource(false).DocvalueField("summary"),
	} {
		found, err := c.find(ctx, search.Index(c.index).Sort("name", true).Sort("version", false).
			SearchAfter(after.Name, after.Version).Size(n).TrackTotalHits(false))
		if err != nil {
			return nil, nil, err
		}
		hits = append(hits, found.Hits.Hits...)
	}
	slices.SortFunc(hits, func(a, b *elastic.SearchHit) int {
		p, q := positionOf(a), positionOf(b)
		return cmp.Or(strings.Compare(p.Name, q.Name), cmp.Compare(q.Version, p.Version))
	})
	if len(hits) >= n {
		hits, next = hits[:n], new(positionOf(hits[n-1]))
	}
	for _, hit := range hits {
		if summary, _ := hit.Fields.Strings("summary"); len(summary) > 0 {
			hit.Source, _ = base64.StdEncoding.DecodeString(summary[0]) // if it is damaged, decode fails
		}
		version, err := decode(hit.Id, hit.Source)
		if err != nil {
			c.log.WarnContext(ctx, "the list skips a document that is not a version", "error", err)
			continue
		}
		versions = append(versions, version)
	}
	return versions, next, nil
}

// positionOf returns the position of a hit of Page.
func positionOf(hit *elastic.SearchHit) (p Position) {
	if len(hit.Sort) == 2 {
		number, _ := hit.Sort[1].(json.Number)
		p.Name, _ = hit.Sort[0].(string)
		p.Version, _ = number.Int64() // the field is a long
	}
	return p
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

// RefreshVersions makes all changes so far visible to Page.
func (c *Client) RefreshVersions(ctx context.Context) error { return c.refresh(ctx, c.index) }
