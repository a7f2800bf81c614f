package es

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"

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
	isBare  bool            // see Bare
}

// IsDeletion reports whether the version is known to delete its object.
func (o Outline) IsDeletion() bool {
	return o.Version > 0 && o.hasHash("")
}

// HasContent reports whether the version is known to store an object.
func (o Outline) HasContent() bool {
	return o.Version > 0 && len(o.hashes) == 1 && o.hashes[0] != ""
}

// Bare returns an outline whose document Fetch does not read. The version then has only its name,
// its number and its hash. HasContent must be true.
func (o Outline) Bare() Outline {
	o.isBare = true
	return o
}

func (o Outline) hasHash(hash string) bool {
	return len(o.hashes) == 1 && o.hashes[0] == hash
}

// Skim is like Page, but returns only outlines. It reads nothing but doc values, which is several
// times faster.
func (c *Client) Skim(ctx context.Context, prefix string, after Position, limit int) ([]Outline, *Position, error) {
	names := c.spanOfPrefix(ctx, prefix, after.Name)

	search := rangeSearch(names.query, after, limit).
		StoredField("_none_"). // even the ID would need the document
		DocvalueFields("hash", "summary")

	hits, err := c.searchLean(ctx, search)
	if err != nil {
		return nil, nil, err
	}

	outlines := make([]Outline, len(hits))
	for i, hit := range hits {
		outlines[i] = Outline{
			Position: hit.position(),
			hashes:   hit.Fields.Hash,
			summary:  decodeSummary(hit.Fields.Summary),
		}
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
		version, err := outline.complete(sources)
		if err != nil {
			return nil, err
		}
		page = append(page, Listed{Metadata: version})
	}
	return page, nil
}

// complete returns the outline's version, or ErrMismatch. sources is the result of getSources.
func (o Outline) complete(sources map[string]json.RawMessage) (Metadata, error) {
	if o.isBare {
		return Metadata{Name: o.Name, Version: o.Version, Hash: o.hashes[0]}, nil
	}

	id := versionID(o.Name, o.Version)
	source := o.summary
	if len(source) == 0 {
		source = sources[id]
	}

	version, err := decodeVersion(id, source)
	if err != nil || version.Removed || !o.hasHash(version.Hash) {
		return Metadata{}, ErrMismatch
	}
	return version, nil
}

// getSources reads the documents of the outlines that need one, and returns them by ID.
func (c *Client) getSources(ctx context.Context, outlines []Outline) (map[string]json.RawMessage, error) {
	var ids []string
	for _, outline := range outlines {
		if len(outline.summary) == 0 && !outline.isBare {
			ids = append(ids, versionID(outline.Name, outline.Version))
		}
	}
	if len(ids) == 0 {
		return nil, nil
	}

	// A search unpacks neighboring documents together, which makes it faster than multiGet.
	search := elastic.NewSearchSource().
		Query(elastic.NewIdsQuery().Ids(ids...)).
		FetchSourceContext(withoutBlobLists()).
		Size(len(ids))

	hits, err := c.searchLean(ctx, search)
	if err != nil {
		return nil, err
	}

	sources := map[string]json.RawMessage{}
	for _, hit := range hits {
		sources[hit.ID] = hit.Source
	}
	return sources, nil
}

// leanHit has the parts of a hit that Skim and Fetch need. Decoding an elastic.SearchHit takes
// nearly three times as long, and about as long as the search itself.
type leanHit struct {
	ID     string             `json:"_id"`
	Source json.RawMessage    `json:"_source"`
	Sort   [2]json.RawMessage `json:"sort"`
	Fields struct {
		Hash    []string `json:"hash"`
		Summary []string `json:"summary"`
	} `json:"fields"`
}

// position is like positionOf.
func (h leanHit) position() Position {
	// A value of another type stays the zero value.
	var position Position
	_ = json.Unmarshal(h.Sort[0], &position.Name)
	_ = json.Unmarshal(h.Sort[1], &position.Version)
	return position
}

// searchLean is like runSearch, for the index of the versions.
func (c *Client) searchLean(ctx context.Context, search *elastic.SearchSource) ([]leanHit, error) {
	// If Elasticsearch was down when the service started, StoreID creates or checks the index now.
	if _, err := c.StoreID(ctx); err != nil {
		return nil, err
	}
	body, err := search.TrackTotalHits(false).Source()
	if err != nil {
		return nil, err
	}

	path := "/" + c.index + "/_search?allow_partial_search_results=false"
	request := elastic.PerformRequestOptions{Method: http.MethodPost, Path: path, Body: body}
	response, err := retryRead(ctx, func(ctx context.Context) (*elastic.Response, error) {
		return c.listings.PerformRequest(ctx, request)
	})
	if err != nil {
		return nil, convertError("search", err)
	}
	return decodeLeanHits(response.Body)
}

// decodeLeanHits returns the hits in the response to a search. An incomplete result is an error.
func decodeLeanHits(response []byte) ([]leanHit, error) {
	var found struct {
		TimedOut bool                      `json:"timed_out"`
		Shards   *elastic.ShardsInfo       `json:"_shards"`
		Hits     *struct{ Hits []leanHit } `json:"hits"`
	}
	if err := json.Unmarshal(response, &found); err != nil {
		return nil, convertError("search", err)
	}

	if found.TimedOut || anyFailed(found.Shards) || found.Hits == nil {
		return nil, errPartial
	}
	return found.Hits.Hits, nil
}
