package es

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"

	"github.com/olivere/elastic/v7"

	"gostore/common/hash"
)

// References finds out which blobs the metadata refers to.
type References struct{ client *Client }

// References returns the part of the client that finds out which blobs the metadata refers to.
func (c *Client) References() References { return References{client: c} }

// maxEntries is the number of blobs per request.
const maxEntries = 10_000

// Reference says how documents name a blob.
type Reference struct {
	Size      int64 // of the blob, in bytes
	ByVersion bool  // by a version or its tombstone, and not just by a record of an upload
}

// BlobSet has the blobs that documents name, by hash.
type BlobSet map[hash.Hash]Reference

// Has reports whether a document names a blob.
func (r BlobSet) Has(blob hash.Hash) bool { _, has := r[blob]; return has }

// Referenced returns those of some sorted hashes that a version or a record of an upload names. Call Refresh first,
// because Referenced searches, and a search misses recent writes.
func (refs References) Referenced(ctx context.Context, sorted []hash.Hash) (BlobSet, error) {
	return refs.client.lookUp(ctx, sorted, "blobs", "blob")
}

// Removed returns those of some sorted hashes that were removed on purpose, according to a tombstone or a record.
func (refs References) Removed(ctx context.Context, sorted []hash.Hash) (BlobSet, error) {
	return refs.client.lookUp(ctx, sorted, "removedBlobs", "removedBlob")
}

// lookUp returns those of some sorted hashes that are in a field of a version, or in another field of a record.
func (c *Client) lookUp(ctx context.Context, sorted []hash.Hash, ofVersions, ofRecords string) (BlobSet, error) {
	found := BlobSet{}
	if len(sorted) == 0 {
		return found, nil
	}
	for index, field := range map[string]string{c.index: ofVersions, c.uploads(): ofRecords} {
		err := c.eachBlob(ctx, index, field, between(sorted[0], sorted[len(sorted)-1]), func(b Blob) error {
			if _, is := slices.BinarySearchFunc(sorted, b.Hash, compareHashes); is {
				found[b.Hash] = Reference{max(b.Size, found[b.Hash].Size), index == c.index || found[b.Hash].ByVersion}
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return found, nil
}

func compareHashes(a, b hash.Hash) int { return bytes.Compare(a[:], b[:]) }

// EachBlob calls do for every blob with from ≤ hash < to, in hex, that a version or a record of an upload names: once
// for each of the two. It stops at the first error and returns it. Call Refresh first.
func (refs References) EachBlob(ctx context.Context, from, to string, do func(Blob) error) error {
	if err := refs.client.eachBlob(ctx, refs.client.index, "blobs", span{from, to}, do); err != nil {
		return err
	}
	return refs.client.eachBlob(ctx, refs.client.uploads(), "blob", span{from, to}, do)
}

// span is a range of the entries "HEX:SIZE" in a field: from ≤ entry < to.
type span struct{ from, to string }

// between returns the span of the hashes from first to last. ";" comes right after ":".
func between(first, last hash.Hash) span { return span{first.Hex(), last.Hex() + ";"} }

func (s span) query(field string) elastic.Query {
	return elastic.NewRangeQuery(field).Gte(s.from).Lt(s.to)
}

// eachBlob calls do for the entries of a field that lie in a span, in order. A composite aggregation returns them
// without reading the documents. A sorted search would not do, because it returns only one entry of each document.
func (c *Client) eachBlob(ctx context.Context, index, field string, s span, do func(Blob) error) error {
	for {
		entries := elastic.NewCompositeAggregation().Size(maxEntries).AggregateAfter(map[string]any{"blob": s.from}).
			Sources(elastic.NewCompositeAggregationTermsValuesSource("blob").Field(field))
		found, err := c.find(ctx, c.es.Search(index).Query(s.query(field)).Size(0).TrackTotalHits(false).
			Aggregation("blobs", entries))
		if err != nil {
			return err
		}
		var page struct {
			Buckets []struct{ Key struct{ Blob string } }
		}
		if json.Unmarshal(found.Aggregations["blobs"], &page) != nil || page.Buckets == nil {
			return errPartial
		}
		for _, bucket := range page.Buckets {
			if s.from = bucket.Key.Blob; s.from >= s.to { // the query selects documents, with all their entries
				return nil
			}
			var b Blob
			if b.UnmarshalText([]byte(s.from)) != nil && b.Hash == (hash.Hash{}) {
				continue // but an entry whose size is damaged still protects its blob
			}
			if err := do(b); err != nil {
				return err
			}
		}
		if len(page.Buckets) < maxEntries {
			return nil
		}
	}
}

// Refresh makes all earlier writes visible to Referenced. It returns an error if an index is missing.
func (refs References) Refresh(ctx context.Context) error {
	if err := refs.client.Ready(ctx); err != nil {
		return err
	}
	return cmp.Or(refs.client.openUploads(ctx), refs.client.refresh(ctx, refs.client.uploads()), refs.client.refresh(ctx, refs.client.index))
}

// EachRecord calls do for pages of the records of all uploads. The last record of an upload comes first.
func (u Uploads) EachRecord(ctx context.Context, do func([]Record) error) error {
	return u.client.eachRecord(ctx, elastic.NewMatchAllQuery(), do)
}

func (c *Client) eachRecord(ctx context.Context, query elastic.Query, do func([]Record) error) error {
	for after := []any(nil); ; {
		found, err := c.find(ctx, c.es.Search(c.uploads()).Query(query).Sort("upload", true).Sort("number", false).
			SearchAfter(after...).Size(pageSize).TrackTotalHits(false))
		if err != nil {
			return err
		}
		page := make([]Record, len(found.Hits.Hits))
		for i, hit := range found.Hits.Hits {
			after, _ = hit.Sort, json.Unmarshal(hit.Source, &page[i]) // a damaged document must not hide the others
		}
		if err := do(page); err != nil || len(page) < pageSize {
			return err
		}
	}
}

// Referrers returns up to n versions that need a blob. An upload in progress counts as version 0.
func (refs References) Referrers(ctx context.Context, blob hash.Hash, n int) (versions []Metadata, err error) {
	found, err := refs.client.find(ctx, refs.client.es.Search(refs.client.index).Query(between(blob, blob).query("blobs")).
		Sort("name", true).Sort("version", true).Size(n).TrackTotalHits(false).FetchSourceContext(withoutList()))
	if err != nil {
		return nil, err
	}
	versions = make([]Metadata, len(found.Hits.Hits))
	for i, hit := range found.Hits.Hits {
		_ = json.Unmarshal(hit.Source, &versions[i]) // a damaged version needs its blob too
	}
	seen := ""
	err = refs.client.eachRecord(ctx, between(blob, blob).query("blob"), func(records []Record) error {
		for _, r := range records {
			if r.Upload == seen || len(versions) == n {
				continue
			}
			seen = r.Upload
			switch first, last, err := refs.client.Uploads().FirstAndLast(ctx, r.Upload); {
			case err != nil && !errors.Is(err, ErrNotFound):
				return err
			case err == nil && first.Object != nil && last.Object == nil && !last.Ended:
				versions = append(versions, *first.Object)
			}
		}
		return nil
	})
	return versions, err
}
