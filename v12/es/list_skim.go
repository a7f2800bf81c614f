package es

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/olivere/elastic/v7"
)

// ErrMismatch means that a document is not what its Outline says: it was removed after Skim, or it
// is damaged. Page can deal with both.
var ErrMismatch = errors.New("a document does not match its outline")

// Outline is what Elasticsearch can tell about a version without unpacking its document.
type Outline struct {
	Position

	hashes  []string        // exactly one, unless the document is damaged
	summary json.RawMessage // empty unless the version has pieces
}

// IsDeletion reports whether the version is known to delete its object.
func (o Outline) IsDeletion() bool {
	return o.Version > 0 && o.hasHash("")
}

func (o Outline) hasHash(hash string) bool {
	return len(o.hashes) == 1 && o.hashes[0] == hash
}

// Skim is like Page, but returns only outlines. It reads nothing but doc values, which is several
// times faster.
func (c *Client) Skim(ctx context.Context, prefix string, after Position, limit int) ([]Outline, *Position, error) {
	names := c.spanOfPrefix(ctx, prefix, after.Name)

	search := c.newRangeSearch(names.query, after, limit).
		StoredField("_none_"). // even the ID would need the document
		DocvalueFields("hash", "summary")

	found, err := c.runSearch(ctx, search)
	if err != nil {
		return nil, nil, err
	}

	var outlines []Outline
	for _, hit := range found.Hits.Hits {
		hashes, _ := hit.Fields.Strings("hash") // empty if the hit has no such field
		outline := Outline{Position: positionOf(hit), hashes: hashes, summary: summaryOrSource(hit)}
		outlines = append(outlines, outline)
	}

	if len(outlines) == limit {
		last := outlines[limit-1].Position
		return outlines, &last, nil
	}
	return outlines, names.next, nil
}

// Fetch returns the version for each outline, or ErrMismatch.
func (c *Client) Fetch(ctx context.Context, outlines []Outline) ([]Listed, error) {
	sources, err := c.getSources(ctx, outlines)
	if err != nil {
		return nil, err
	}

	var page []Listed
	for _, outline := range outlines {
		id := versionID(outline.Name, outline.Version)
		source := outline.summary
		if len(source) == 0 {
			source = sources[id]
		}

		version, err := decodeVersion(id, source)
		if err != nil || version.Removed || !outline.hasHash(version.Hash) {
			return nil, ErrMismatch
		}
		page = append(page, Listed{Metadata: version})
	}
	return page, nil
}

// getSources reads the documents of the outlines that have no summary, and returns them by ID.
func (c *Client) getSources(ctx context.Context, outlines []Outline) (map[string]json.RawMessage, error) {
	var ids []string
	for _, outline := range outlines {
		if len(outline.summary) == 0 {
			ids = append(ids, versionID(outline.Name, outline.Version))
		}
	}
	if len(ids) == 0 {
		return nil, nil
	}

	// A search unpacks neighboring documents together, which makes it faster than multiGet.
	search := c.listings.Search(c.index).
		Query(elastic.NewIdsQuery().Ids(ids...)).
		FetchSourceContext(withoutBlobLists()).
		Size(len(ids))

	found, err := c.runSearch(ctx, search)
	if err != nil {
		return nil, err
	}

	sources := map[string]json.RawMessage{}
	for _, hit := range found.Hits.Hits {
		sources[hit.Id] = hit.Source
	}
	return sources, nil
}
