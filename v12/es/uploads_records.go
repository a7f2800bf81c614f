package es

import (
	"context"
	"encoding/json"

	"github.com/olivere/elastic/v7"
)

// EachRecord calls do for pages of the records of all uploads. The last record of an upload comes
// first. It stops at the first error and returns it.
func (u Uploads) EachRecord(ctx context.Context, do func([]Record) error) error {
	walk := recordWalk{client: u.client, do: do}
	isRecord := elastic.NewExistsQuery("upload") // skips markers
	return walk.readPrefix(ctx, isRecord, 0)
}

// eachMatchingRecord is like EachRecord, but only for the records that match a query. Each page
// visits all of them, so they should be few.
func (u Uploads) eachMatchingRecord(ctx context.Context, query elastic.Query, do func([]Record) error) error {
	walk := recordWalk{client: u.client, do: do}
	for {
		isFull, err := walk.readPage(ctx, query)
		if err != nil {
			return err
		}
		if !isFull {
			return nil
		}
	}
}

// recordWalk passes records to do, sorted by upload.
type recordWalk struct {
	client *Client
	do     func([]Record) error
	after  []any // the upload and the number of the last record so far
}

// readPrefix reads the remaining records of a query, which selects the uploads whose IDs share a
// prefix of length characters.
//
// Elasticsearch visits all matches for each page. So after a full page, the walk first finishes a
// prefix that is one character longer. IDs are hashes in hex, so that has a sixteenth of the
// matches. Then it returns to its own query, which alone decides when the walk ends.
func (w *recordWalk) readPrefix(ctx context.Context, query elastic.Query, length int) error {
	for {
		isFull, err := w.readPage(ctx, query)
		if err != nil {
			return err
		}
		if !isFull {
			return nil
		}

		id, _ := w.after[0].(string) // the mapping makes the field a keyword
		characters := []rune(id)
		if len(characters) <= length {
			continue // there is no longer prefix
		}

		prefix := string(characters[:length+1])
		narrower := rangeQuery{Field: "upload", AtLeast: id, Below: Following(prefix)}
		if err := w.readPrefix(ctx, narrower, length+1); err != nil {
			return err
		}
	}
}

// readPage reads the next page of the records that match a query. If it is full, more may follow.
func (w *recordWalk) readPage(ctx context.Context, query elastic.Query) (isFull bool, err error) {
	search := w.client.listings.Search(w.client.uploadsIndex()).
		Query(query).
		Sort("upload", ascending).
		Sort("number", descending).
		SearchAfter(w.after...).
		Size(pageSize)

	found, err := w.client.runSearch(ctx, search)
	if err != nil {
		return false, err
	}

	page := make([]Record, len(found.Hits.Hits))
	for i, hit := range found.Hits.Hits {
		_ = json.Unmarshal(hit.Source, &page[i]) // a damaged document must not hide the others
		w.after = hit.Sort
	}

	if err := w.do(page); err != nil {
		return false, err
	}
	return len(page) == pageSize, nil
}
