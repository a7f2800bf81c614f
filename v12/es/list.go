package es

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"math"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/olivere/elastic/v7"
)

// Position marks the place directly after a version, in a list that is sorted by name, with the
// newest version of each name first.
type Position struct {
	Name    string
	Version int64
}

// Listed is a version in a page. If its document is damaged, Err wraps ErrDamaged, and only Name
// and Version are set.
type Listed struct {
	Metadata
	Err error
}

// Page reads up to limit versions after a position, of names that begin with prefix. after.Name
// must not sort before prefix. Page also returns the position for the next call, or nil at the end.
// Only that nil ends a list: any page may be short, or empty.
//
// Page may miss changes after the last RefreshVersions.
func (c *Client) Page(ctx context.Context, prefix string, after Position, limit int) ([]Listed, *Position, error) {
	return c.pageIn(ctx, c.spanOfPrefix(ctx, prefix, after.Name), after, limit)
}

// MaxNames is how many names PageOf and EachOf accept.
const MaxNames = 250

// PageOf is like Page, but reads the versions of some sorted names.
func (c *Client) PageOf(ctx context.Context, names []string, after Position, limit int) ([]Listed, *Position, error) {
	return c.pageIn(ctx, spanOfNames(names, after.Name), after, limit)
}

// span is the part of a list that one search covers.
type span struct {
	query elastic.Query
	next  *Position // where the list goes on after it; nil at the end
}

// spanOfPrefix returns a short range of the names with a prefix, from a name onwards.
func (c *Client) spanOfPrefix(ctx context.Context, prefix, from string) span {
	bound := c.nextBound(ctx, from)
	if bound != "" && strings.HasPrefix(bound, prefix) {
		next := &Position{Name: bound, Version: math.MaxInt64}
		return span{query: namesBetween(from, bound), next: next}
	}

	if prefix == "" {
		return span{query: namesBetween(from, "")}
	}
	return span{query: namesBetween(from, Following(prefix))}
}

// spanOfNames returns the sorted names from a name onwards. If a page has ended within one of them,
// it returns that name alone. It may have many more pages, and each would visit all other names.
func spanOfNames(names []string, from string) span {
	first, isWithinName := slices.BinarySearch(names, from)
	rest := names[first:]

	if isWithinName && len(rest) > 1 {
		next := &Position{Name: from + "\x00", Version: math.MaxInt64}
		return span{query: elastic.NewTermQuery("name", from), next: next}
	}
	if len(rest) == 0 { // the caller has skipped the last name
		rest = names
	}
	return span{query: elastic.NewTermsQueryFromStrings("name", rest...)}
}

// pageIn is like Page for the versions in a span.
func (c *Client) pageIn(ctx context.Context, s span, after Position, limit int) ([]Listed, *Position, error) {
	const maxAttempts = 5

	for attempt := 1; ; attempt++ {
		page, next, err := c.readPage(ctx, s, after, limit)
		if !errors.Is(err, ErrRemoved) || attempt == maxAttempts {
			return page, next, err
		}

		// One client that deletes an object must not end a walk through millions of others.
		if err := c.RefreshVersions(ctx); err != nil {
			return nil, nil, err
		}
	}
}

// readPage is one attempt of pageIn. It returns ErrRemoved if a version that it has found is gone.
func (c *Client) readPage(ctx context.Context, s span, after Position, limit int) ([]Listed, *Position, error) {
	hits, err := c.searchRange(ctx, s.query, after, limit)
	if err != nil {
		return nil, nil, err
	}

	next := s.next
	if len(hits) == limit {
		last := positionOf(hits[limit-1])
		next = &last
	}

	var page []Listed
	for _, hit := range hits {
		version, err := c.versionOf(ctx, hit)
		if errors.Is(err, ErrDamaged) {
			c.log.WarnContext(ctx, "a list has a damaged document", "error", err)
			position := positionOf(hit)
			version = Metadata{Name: position.Name, Version: position.Version}
		} else if err != nil {
			return nil, nil, err
		}
		page = append(page, Listed{Metadata: version, Err: err})
	}
	return page, next, nil
}

// searchRange returns up to limit versions in a range of names that follow a position, in order.
//
// To return any part of a document, Elasticsearch unpacks all of it, including a list of up to
// 32,768 pieces, the blobs that a large object consists of. But it can return a doc value alone, a
// field that it stores apart from the document. So a version with pieces has a summary in a doc
// value, and only the other documents are fetched, with a search of their own.
//
// The second search alone decides which versions are listed. If each search contributed its own, an
// object that is replaced in between could be missing from both.
func (c *Client) searchRange(
	ctx context.Context, nameRange elastic.Query, after Position, limit int,
) ([]*elastic.SearchHit, error) {
	withoutSummary := elastic.NewBoolQuery().Filter(nameRange).MustNot(elastic.NewExistsQuery("summary"))
	search := c.newRangeSearch(withoutSummary, after, limit).FetchSourceContext(withoutBlobLists())
	small, err := c.runSearch(ctx, search)
	if err != nil {
		return nil, err
	}
	sources := map[string]json.RawMessage{}
	for _, hit := range small.Hits.Hits {
		sources[hit.Id] = hit.Source
	}

	search = c.newRangeSearch(nameRange, after, limit).FetchSource(false).DocvalueField("summary")
	all, err := c.runSearch(ctx, search)
	if err != nil {
		return nil, err
	}
	for _, hit := range all.Hits.Hits {
		hit.Source = sources[hit.Id]
	}
	return all.Hits.Hits, nil
}

// newRangeSearch returns a search for up to limit versions that follow a position, in order.
func (c *Client) newRangeSearch(query elastic.Query, after Position, limit int) *elastic.SearchService {
	return c.listings.Search(c.index).SearchSource(rangeSearch(query, after, limit))
}

// rangeSearch returns the body of that search.
func rangeSearch(query elastic.Query, after Position, limit int) *elastic.SearchSource {
	return elastic.NewSearchSource().
		Query(query).
		Sort("name", ascending).
		Sort("version", descending).
		SearchAfter(after.Name, after.Version).
		Size(limit)
}

// positionOf returns the position of a hit from a search that sorts by name and version.
func positionOf(hit *elastic.SearchHit) Position {
	if len(hit.Sort) != 2 {
		return Position{}
	}

	// A value of another type becomes the zero value.
	name, _ := hit.Sort[0].(string)
	digits, _ := hit.Sort[1].(json.Number)
	number, _ := digits.Int64() // the mapping makes the field a 64-bit integer
	return Position{Name: name, Version: number}
}

// versionOf returns the version that a search has found. If the hit has neither a source nor a
// usable summary, it reads the document itself.
func (c *Client) versionOf(ctx context.Context, hit *elastic.SearchHit) (Metadata, error) {
	version, hitErr := decodeVersion(hit.Id, summaryOrSource(hit))
	if hitErr == nil {
		return version, nil
	}

	position := positionOf(hit)
	if hit.Id != versionID(position.Name, position.Version) {
		return Metadata{}, hitErr
	}

	version, err := c.Version(ctx, position.Name, position.Version)
	if errors.Is(err, ErrNotFound) {
		return Metadata{}, ErrRemoved // the search may have missed the version that replaces it
	}
	return version, err
}

// summaryOrSource returns the JSON of a hit's version: its summary if it has one, or its document.
func summaryOrSource(hit *elastic.SearchHit) json.RawMessage {
	summaries, _ := hit.Fields.Strings("summary") // empty if the hit has no such field
	if summary := decodeSummary(summaries); summary != nil {
		return summary
	}
	return hit.Source
}

// decodeSummary returns the JSON in a hit's doc values for "summary", or nil if it has none.
func decodeSummary(summaries []string) json.RawMessage {
	if len(summaries) == 0 {
		return nil
	}

	// A damaged summary results in invalid JSON, which the caller notices.
	unpadded := strings.TrimRight(summaries[0], "=") // Elasticsearch pads it, OpenSearch does not
	summary, _ := base64.RawStdEncoding.DecodeString(unpadded)
	return summary
}

// Following returns the first name that sorts after all names with a prefix: the prefix with its
// last character replaced by the next one.
func Following(prefix string) string {
	// The code points between these two are surrogates, which UTF-8 cannot encode.
	const (
		beforeSurrogates = '\uD7FF'
		afterSurrogates  = '\uE000'
	)

	// The highest character has no next one, so drop it and increment the one before.
	prefix = strings.TrimRight(prefix, string(utf8.MaxRune))

	last, size := utf8.DecodeLastRuneInString(prefix)
	prefix = prefix[:len(prefix)-size]
	if last == beforeSurrogates {
		return prefix + string(afterSurrogates)
	}
	return prefix + string(last+1)
}

// RefreshVersions makes all changes so far visible to Page.
func (c *Client) RefreshVersions(ctx context.Context) error {
	return c.refresh(ctx, c.index)
}
