package es

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"

	"github.com/olivere/elastic/v7"
)

// maxTerms is the maximum number of hashes per query. Elasticsearch accepts up to 65,536 terms.
const maxTerms = 10_000

// Named finds out which of these hashes are in use. It returns a map from each of them to one version that refers to
// it. If only an upload refers to a hash, the Metadata has just Hash, Size and Upload. Call Refresh first, because
// Named searches, and a search misses recent writes.
func (c *Client) Named(ctx context.Context, hashes []string) (map[string]Metadata, error) {
	named := map[string]Metadata{}
	for rest := range slices.Chunk(slices.Clone(hashes), maxTerms) {
		for _, index := range []string{c.index, c.uploads()} {
			for more := true; more && len(rest) > 0; {
				page, err := c.naming(ctx, index, rest, pageSize)
				if err != nil {
					return nil, err
				}
				for _, m := range page {
					named[m.Hash] = m
				}
				rest = slices.DeleteFunc(rest, func(hash string) bool { return named[hash].Hash != "" })
				more = len(page) > 0
			}
		}
	}
	return named, nil
}

// Naming returns up to n versions whose content has this hash, in any order.
func (c *Client) Naming(ctx context.Context, hash string, n int) ([]Metadata, error) {
	return c.naming(ctx, c.index, []string{hash}, n)
}

// naming returns up to n versions or records that refer to one of the hashes.
func (c *Client) naming(ctx context.Context, index string, hashes []string, n int) (page []Metadata, err error) {
	query := elastic.NewTermsQueryFromStrings("hash", hashes...)
	found, err := c.find(ctx, c.es.Search(index).Query(query).Size(n).TrackTotalHits(false))
	if err != nil {
		return nil, err
	}
	for _, hit := range found.Hits.Hits {
		var m Metadata
		if err := json.Unmarshal(hit.Source, &m); index == c.index && (err != nil || m.Version < 1) {
			m.Name, m.Version = hit.Id, math.MaxInt64 // a damaged version still protects its content
		}
		if !slices.Contains(hashes, m.Hash) {
			return nil, fmt.Errorf("document %q has an unreadable hash: %.200s", hit.Id, hit.Source)
		}
		page = append(page, m)
	}
	return page, nil
}

// Refresh makes all earlier writes visible to Named. It returns the number of documents, which never decreases.
func (c *Client) Refresh(ctx context.Context) (documents int64, err error) {
	if err := c.Ready(ctx); err != nil {
		return 0, err
	}
	if err := c.openUploads(ctx); err != nil {
		return 0, err
	}
	for _, index := range []string{c.index, c.uploads()} {
		if err := c.refresh(ctx, index); err != nil {
			return 0, err
		}
		found, err := c.find(ctx, c.es.Search(index).Size(0).TrackTotalHits(true))
		if err != nil {
			return 0, err
		}
		documents += found.TotalHits()
	}
	return documents, nil
}
