package es

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"slices"

	"github.com/olivere/elastic/v7"

	"gostore/common/hash"
)

// maxEntries is the number of blobs per request.
const maxEntries = 10_000

// References finds out which blobs the versions and the records of uploads refer to. A record is
// one step of an upload, such as a piece of the object that has arrived. It searches, and a search
// misses recent writes, so call Refresh first. It is safe for concurrent use.
type References struct {
	client *Client
}

// References returns the methods that find references to blobs.
func (c *Client) References() References {
	return References{client: c}
}

// Reference is what the documents say about a blob. Those include tombstones, the placeholders for
// removed versions.
type Reference struct {
	Size int64 // bytes
}

// BlobSet holds blobs that documents refer to, by hash.
type BlobSet map[hash.Hash]Reference

// Has reports whether a blob is in the set.
func (s BlobSet) Has(blobHash hash.Hash) bool {
	_, ok := s[blobHash]
	return ok
}

// add notes that a document lists a blob. A damaged size is 0, so the largest one counts.
func (s BlobSet) add(blob Blob) {
	reference := s[blob.Hash]
	reference.Size = max(reference.Size, blob.Size)
	s[blob.Hash] = reference
}

// Refresh makes all earlier writes visible to searches. It returns an error if an index is missing.
func (r References) Refresh(ctx context.Context) error {
	if err := r.client.Ready(ctx); err != nil {
		return err
	}
	if err := r.client.Uploads().openIndex(ctx); err != nil {
		return err
	}

	if err := r.client.refresh(ctx, r.client.uploadsIndex()); err != nil {
		return err
	}
	return r.client.refresh(ctx, r.client.index)
}

// Referenced takes sorted hashes, and returns those that a version or a record of an upload refers
// to. Call Refresh first. The result may be stale, so ask ReferencedNow before removing a blob.
func (r References) Referenced(ctx context.Context, sorted []hash.Hash) (BlobSet, error) {
	return r.findInFields(ctx, sorted, r.referenceFields())
}

// Removed takes sorted hashes, and returns those that were given up on purpose, according to a
// tombstone or a record of an upload.
func (r References) Removed(ctx context.Context, sorted []hash.Hash) (BlobSet, error) {
	return r.findInFields(ctx, sorted, r.removalFields())
}

// EachBlob calls do for every referenced blob with from ≤ hash < to, in hex, once for each index
// that refers to it. It stops at the first error and returns it. Call Refresh first.
func (r References) EachBlob(ctx context.Context, from, to string, do func(Blob) error) error {
	for _, field := range r.referenceFields() {
		if err := r.eachBlobInField(ctx, field, entryRange{from: from, to: to}, do); err != nil {
			return err
		}
	}
	return nil
}

// blobField is a field in which the documents of an index list blobs. Each entry is "HEX:SIZE".
type blobField struct {
	index   string
	name    string
	markers *markers // if set, every response must have them
}

// referenceFields returns the fields that list the blobs that are needed.
func (r References) referenceFields() []blobField {
	return []blobField{
		{index: r.client.index, name: "blobs"},
		{index: r.client.uploadsIndex(), name: "blob"},
	}
}

// removalFields returns the fields that list the blobs that were given up.
func (r References) removalFields() []blobField {
	return []blobField{
		{index: r.client.index, name: "removedBlobs"},
		{index: r.client.uploadsIndex(), name: "removedBlob"},
	}
}

// findInFields takes sorted hashes, and returns those that are listed in any of the fields.
func (r References) findInFields(ctx context.Context, sorted []hash.Hash, fields []blobField) (BlobSet, error) {
	found := BlobSet{}
	if len(sorted) == 0 {
		return found, nil
	}

	bounds := entriesBetween(sorted[0], sorted[len(sorted)-1])
	for _, field := range fields {
		err := r.eachBlobInField(ctx, field, bounds, func(blob Blob) error {
			if _, wanted := slices.BinarySearchFunc(sorted, blob.Hash, compareHashes); wanted {
				found.add(blob)
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return found, nil
}

func compareHashes(a, b hash.Hash) int {
	return bytes.Compare(a[:], b[:])
}

// entryRange is a range of the entries "HEX:SIZE" in a field: from ≤ entry < to.
type entryRange struct {
	from string
	to   string
}

// entriesBetween returns the range of the entries with hashes from first to last, inclusive.
func entriesBetween(first, last hash.Hash) entryRange {
	return entryRange{
		from: first.Hex(),
		to:   last.Hex() + ";", // ";" sorts right after the ":" of "HEX:SIZE"
	}
}

// query selects the documents in which a field has at least one entry in the range.
func (e entryRange) query(field string) elastic.Query {
	return rangeQuery{Field: field, AtLeast: e.from, Below: e.to}
}

// eachBlobInField calls do for the blobs that a field lists within bounds, in order.
func (r References) eachBlobInField(
	ctx context.Context, field blobField, bounds entryRange, do func(Blob) error,
) error {
	for {
		entries, err := r.searchEntries(ctx, field, bounds)
		if err != nil {
			return err
		}

		for _, entry := range entries {
			if entry >= bounds.to {
				return nil
			}

			// Skip an entry only if it has no hash. With a damaged size it still protects its blob.
			var blob Blob
			err := blob.UnmarshalText([]byte(entry))
			if err != nil && blob.Hash == (hash.Hash{}) {
				continue
			}

			if err := do(blob); err != nil {
				return err
			}
		}

		if len(entries) < maxEntries {
			return nil
		}
		bounds.from = entries[len(entries)-1]
	}
}

// searchEntries returns up to maxEntries entries of a field after bounds.from, in order. Some may
// lie beyond bounds.to, because the query selects documents with all their entries.
//
// A composite aggregation returns the entries without reading the documents. A sorted search would
// not do, because it returns only one entry of each document.
func (r References) searchEntries(ctx context.Context, field blobField, bounds entryRange) ([]string, error) {
	aggregation := elastic.NewCompositeAggregation().
		Sources(elastic.NewCompositeAggregationTermsValuesSource("blob").Field(field.name)).
		AggregateAfter(map[string]any{"blob": bounds.from}).
		Size(maxEntries)
	search := r.client.es.Search(field.index).
		Aggregation("blobs", aggregation).
		Size(0)

	found, err := r.searchField(ctx, field, search, bounds.query(field.name))
	if err != nil {
		return nil, err
	}

	var page struct {
		Buckets []struct {
			Key struct{ Blob string }
		}
	}
	if err := json.Unmarshal(found.Aggregations["blobs"], &page); err != nil || page.Buckets == nil {
		return nil, errPartial
	}

	entries := make([]string, len(page.Buckets))
	for i, bucket := range page.Buckets {
		entries[i] = bucket.Key.Blob
	}
	return entries, nil
}

// Referrers returns up to limit versions that need a blob. An upload in progress counts as version
// 0. With an error, Referrers returns the versions that it has found so far.
func (r References) Referrers(ctx context.Context, blobHash hash.Hash, limit int) ([]Metadata, error) {
	versions, err := r.referringVersions(ctx, r.client.index, blobHash, limit)
	if err != nil {
		return nil, err
	}

	uploading, err := r.referringUploads(ctx, blobHash, limit-len(versions))
	versions = append(versions, uploading...)
	return versions, err
}

// referringVersions returns up to limit versions in an index that list a blob.
func (r References) referringVersions(
	ctx context.Context, index string, blobHash hash.Hash, limit int,
) ([]Metadata, error) {
	search := r.client.es.Search(index).
		Query(entriesBetween(blobHash, blobHash).query("blobs")).
		Sort("name", ascending).
		Sort("version", ascending).
		FetchSourceContext(withoutBlobLists()).
		Size(limit)

	found, err := r.client.runSearch(ctx, search)
	if err != nil {
		return nil, err
	}

	versions := make([]Metadata, len(found.Hits.Hits))
	for i, hit := range found.Hits.Hits {
		_ = json.Unmarshal(hit.Source, &versions[i]) // a damaged version needs its blob too
	}
	return versions, nil
}

// referringUploads returns the objects of up to limit uploads in progress that have a blob as a
// piece. With an error, it returns those that it has found so far.
func (r References) referringUploads(ctx context.Context, blobHash hash.Hash, limit int) ([]Metadata, error) {
	uploads := r.client.Uploads()
	query := entriesBetween(blobHash, blobHash).query("blob")

	var objects []Metadata
	previousUpload := "" // the records of one upload come in a row
	err := uploads.eachMatchingRecord(ctx, query, func(records []Record) error {
		for _, record := range records {
			if record.Upload == previousUpload || len(objects) == limit {
				continue
			}
			previousUpload = record.Upload

			object, err := uploads.objectInProgress(ctx, record.Upload)
			if err != nil {
				return err
			}
			if object != nil {
				objects = append(objects, *object)
			}
		}
		return nil
	})
	return objects, err
}

// objectInProgress returns the object that an upload is receiving. It returns nil if the upload is
// complete, has ended or does not exist.
func (u Uploads) objectInProgress(ctx context.Context, uploadID string) (*Metadata, error) {
	first, last, err := u.FirstAndLast(ctx, uploadID)
	if errors.Is(err, ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}

	isComplete := last.Object != nil
	if isComplete || last.Ended {
		return nil, nil
	}
	return first.Object, nil
}
