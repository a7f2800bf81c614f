package es

import (
	"context"
	"errors"

	"github.com/olivere/elastic/v7"

	"gostore/common/hash"
)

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
	Size      int64 // bytes; 0 unless it comes from a ReferenceTable or from ReferencedWithSizes
	ByVersion bool  // a version or its tombstone refers to it, not just a record of an upload
	IsSegment bool  // it is a segment: a part of the journal, the log of the index's changes
}

// BlobSet holds blobs that documents refer to, by hash.
type BlobSet map[hash.Hash]Reference

// Has reports whether a blob is in the set.
func (s BlobSet) Has(blobHash hash.Hash) bool {
	_, ok := s[blobHash]
	return ok
}

// add notes that a document lists a blob. A damaged size is 0, so the largest one counts.
func (s BlobSet) add(origin Origin, blob Blob) {
	reference := s[blob.Hash]
	reference.Size = max(reference.Size, blob.Size)

	switch origin {
	case InVersion, RemovedVersion:
		reference.ByVersion = true
	case InSegment, RemovedSegment:
		reference.IsSegment = true
	}
	s[blob.Hash] = reference
}

// Origin says what kind of document lists a blob.
type Origin int

// The first three need their blobs. The others have given them up on purpose.
const (
	InUpload Origin = iota
	InSegment
	InVersion
	RemovedUpload
	RemovedSegment
	RemovedVersion
	numOrigins
)

func (o Origin) isRemoved() bool {
	return o >= RemovedUpload
}

// Refresh makes all earlier writes visible to searches. It returns an error if an index is missing.
// The exception is the index of the journal's segments, which it creates again.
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
	if err := r.client.refresh(ctx, r.client.index); err != nil {
		return err
	}

	if err := r.client.Indices().OpenSegments(ctx); err != nil {
		return err
	}
	return r.client.refresh(ctx, r.client.segmentsIndex())
}

// Referenced returns those of the hashes that a version or a record of an upload refers to. Call
// Refresh first. The result may be stale, so ask ReferencedNow before removing a blob.
//
// It searches for each hash and reads no documents, so all sizes are 0. To go through the store,
// call ReadTable instead.
func (r References) Referenced(ctx context.Context, hashes []hash.Hash) (BlobSet, error) {
	found := BlobSet{}
	for _, field := range r.referenceFields() {
		if err := r.findInField(ctx, field, hashes, found); err != nil {
			return nil, err
		}
	}
	return found, nil
}

// ReferencedWithSizes is like Referenced, but reads a whole list of blobs for each that it finds.
func (r References) ReferencedWithSizes(ctx context.Context, hashes []hash.Hash) (BlobSet, error) {
	found := BlobSet{}
	for _, field := range r.referenceFields() {
		if err := r.findWithSizes(ctx, field, hashes, found); err != nil {
			return nil, err
		}
	}
	return found, nil
}

// Removed is like Referenced, but returns the blobs that were given up on purpose, according to a
// tombstone or a record of an upload.
func (r References) Removed(ctx context.Context, hashes []hash.Hash) (BlobSet, error) {
	found := BlobSet{}
	for origin := RemovedUpload; origin < numOrigins; origin++ {
		if err := r.findInField(ctx, r.fieldOf(origin), hashes, found); err != nil {
			return nil, err
		}
	}
	return found, nil
}

// blobField is a field in which the documents of an index list blobs. Each entry is "HEX:SIZE".
type blobField struct {
	origin  Origin
	index   string
	name    string
	markers markers // if set, a result must have them
}

// fieldOf returns the field in which the documents of an origin list their blobs.
func (r References) fieldOf(origin Origin) blobField {
	fields := [numOrigins]blobField{
		InUpload:       {index: r.client.uploadsIndex(), name: "blob"},
		InSegment:      {index: r.client.segmentsIndex(), name: "blobs"},
		InVersion:      {index: r.client.index, name: "blobs"},
		RemovedUpload:  {index: r.client.uploadsIndex(), name: "removedBlob"},
		RemovedSegment: {index: r.client.segmentsIndex(), name: "removedBlobs"},
		RemovedVersion: {index: r.client.index, name: "removedBlobs"},
	}

	field := fields[origin]
	field.origin = origin
	return field
}

// referenceFields returns the fields that list the blobs that are needed. The uploads come first,
// so a piece that passes from an upload to a version is not missed.
func (r References) referenceFields() []blobField {
	return []blobField{r.fieldOf(InUpload), r.fieldOf(InSegment), r.fieldOf(InVersion)}
}

// eachEntry calls do for each text in the decoded value of a field. Like Elasticsearch, it accepts
// a single text as well as lists, so a damaged document still protects its blobs.
func eachEntry(value any, do func(entry string)) {
	switch value := value.(type) {
	case string:
		do(value)
	case []any:
		for _, element := range value {
			eachEntry(element, do)
		}
	}
}

// parseEntry returns false only if an entry has no hash. With a damaged size it still protects its
// blob.
func parseEntry(entry string) (Blob, bool) {
	var blob Blob
	err := blob.UnmarshalText([]byte(entry))
	return blob, err == nil || blob.Hash != hash.Hash{}
}

// listsBlob selects the documents in which a field has an entry for a blob.
func listsBlob(field string, blobHash hash.Hash) elastic.Query {
	// ";" sorts right after the ":" of "HEX:SIZE".
	return rangeQuery{Field: field, AtLeast: blobHash.Hex(), Below: blobHash.Hex() + ";"}
}

// Referrers returns the names and numbers of up to limit versions that need a blob. An upload in
// progress counts as version 0. With an error, Referrers returns those that it has found so far.
func (r References) Referrers(ctx context.Context, blobHash hash.Hash, limit int) ([]Metadata, error) {
	versions, err := r.referringVersions(ctx, r.client.index, blobHash, limit)
	if err != nil {
		return nil, err
	}
	if len(versions) == 0 {
		versions, err = r.referringVersions(ctx, r.client.segmentsIndex(), blobHash, limit)
		if err != nil {
			return nil, err
		}
	}

	uploading, err := r.referringUploads(ctx, blobHash, limit-len(versions))
	versions = append(versions, uploading...)
	return versions, err
}

// referringVersions returns up to limit versions in an index that list a blob.
func (r References) referringVersions(
	ctx context.Context, index string, blobHash hash.Hash, limit int,
) ([]Metadata, error) {
	search := r.client.slow.Search(index).
		Query(listsBlob("blobs", blobHash)).
		Sort("name", ascending).
		Sort("version", ascending).
		FetchSource(false). // or Elasticsearch would unpack each list of pieces
		Size(limit)

	found, err := r.client.runSearch(ctx, search)
	if err != nil {
		return nil, err
	}

	versions := make([]Metadata, len(found.Hits.Hits))
	for i, hit := range found.Hits.Hits {
		position := positionOf(hit)
		versions[i] = Metadata{Name: position.Name, Version: position.Version}
	}
	return versions, nil
}

// errEnough ends a walk through the records early.
var errEnough = errors.New("enough uploads were found")

// referringUploads returns the objects of up to limit uploads in progress that have a blob as a
// piece. With an error, it returns those that it has found so far.
func (r References) referringUploads(ctx context.Context, blobHash hash.Hash, limit int) ([]Metadata, error) {
	uploads := r.client.Uploads()
	query := listsBlob("blob", blobHash)

	var objects []Metadata
	previousUpload := "" // the records of one upload come in a row
	err := uploads.eachMatchingRecord(ctx, query, func(records []Record) error {
		for _, record := range records {
			if len(objects) == limit {
				return errEnough
			}
			if record.Upload == previousUpload {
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
	if errors.Is(err, errEnough) {
		return objects, nil
	}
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
