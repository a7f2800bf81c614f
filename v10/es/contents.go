package es

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"

	"github.com/olivere/elastic/v7"
)

// Named finds out which of these hashes are in use. It returns a map from each of them to one version that refers to
// it. If only an upload refers to a hash, the Metadata has just Hash, Size and Upload. Call Refresh first, because
// Named searches, and a search misses recent writes.
func (c *Client) Named(ctx context.Context, hashes []string) (map[string]Metadata, error) {
	return c.lookUp(ctx, "hash", hashes, c.index, c.uploads())
}

// Removed is like Named, for the hashes that stubs and released records name as removedHash.
func (c *Client) Removed(ctx context.Context, hashes []string) (map[string]Metadata, error) {
	return c.lookUp(ctx, "removedHash", hashes, c.index, c.uploads())
}

func (c *Client) lookUp(ctx context.Context, field string, hashes []string, indices ...string) (
	map[string]Metadata, error) {
	named := map[string]Metadata{}
	for rest := range slices.Chunk(slices.Clone(hashes), pageSize) {
		for _, index := range indices {
			for more := true; more && len(rest) > 0; {
				page, err := c.naming(ctx, index, field, rest, pageSize)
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

// naming returns up to n versions, stubs or records that have one of the hashes in a field. It puts that hash in Hash.
func (c *Client) naming(ctx context.Context, index, field string, hashes []string, n int) (page []Metadata, err error) {
	query := elastic.NewTermsQueryFromStrings(field, hashes...)
	found, err := c.find(ctx, c.es.Search(index).Query(query).Size(n).TrackTotalHits(false))
	if err != nil {
		return nil, err
	}
	for _, hit := range found.Hits.Hits {
		var m struct {
			Metadata
			RemovedHash string
		}
		if err := json.Unmarshal(hit.Source, &m); index == c.index && (err != nil || m.Version < 1) {
			m.Name, m.Version = hit.Id, math.MaxInt64 // a damaged version still protects its content
		}
		if field == "removedHash" {
			m.Hash = m.RemovedHash
		}
		if !slices.Contains(hashes, m.Hash) {
			return nil, fmt.Errorf("document %q has an unreadable hash: %.200s", hit.Id, hit.Source)
		}
		page = append(page, m.Metadata)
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
