package es

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"github.com/olivere/elastic/v7"

	"gostore/common/hash"
)

// Blob names a blob that a document needs. In JSON it is "HEX:SIZE", so that a search can find it
// by its hash.
type Blob struct {
	Hash hash.Hash
	Size int64 // bytes
}

// MarshalText implements encoding.TextMarshaler.
func (b Blob) MarshalText() ([]byte, error) {
	return fmt.Appendf(nil, "%x:%d", b.Hash[:], b.Size), nil
}

// UnmarshalText implements encoding.TextUnmarshaler. If one half of the text is damaged, it returns
// an error but still sets the other half, so that a damaged size does not hide which blob is meant.
func (b *Blob) UnmarshalText(text []byte) error {
	hexHash, digits, _ := strings.Cut(string(text), ":") // without a colon, digits is empty and invalid

	blobHash, hashErr := hash.ParseHex(hexHash)
	size, sizeErr := strconv.ParseUint(digits, 10, 63) // 63 bits fit into an int64
	*b = Blob{Hash: blobHash, Size: int64(size)}

	if hashErr != nil {
		return hashErr
	}
	return sizeErr
}

// document is a version as Elasticsearch stores it.
type document struct {
	Metadata
	BlobList []Blob `json:"blobs,omitempty"` // every blob that the version needs, in order

	// Summary repeats the Metadata of a version with pieces, in JSON. A listing can read it without
	// making Elasticsearch unpack the long BlobList.
	Summary []byte `json:"summary,omitempty"`
	Writer  string `json:"writer,omitempty"` // random, and unique to one call of Create
}

// newDocument returns the document of a version. An ordinary object lists one blob, and an object
// that was uploaded in pieces lists one for each piece. A version that deletes the object lists
// none.
func newDocument(version Metadata) document {
	doc := document{Metadata: version, BlobList: version.Blobs}

	blobHash, err := hash.Parse(version.Hash)
	hasContent := err == nil
	if hasContent && version.Pieces == 0 {
		doc.BlobList = []Blob{{Hash: blobHash, Size: version.Size}}
	}

	if version.Pieces > 0 {
		doc.Summary, _ = json.Marshal(version) // never fails
	}
	return doc
}

// withoutBlobLists leaves the lists of blobs out of a response, because each may have 2.5 MB.
func withoutBlobLists() *elastic.FetchSourceContext {
	return elastic.NewFetchSourceContext(true).Exclude("blobs", "removedBlobs", "summary")
}

// Blobs returns the blobs of a version, in order. A version without pieces is one blob, which
// follows from its hash. So this also works for documents from chapter 5, which have no list.
func (c *Client) Blobs(ctx context.Context, version Metadata) ([]Blob, error) {
	if version.Pieces == 0 {
		return newDocument(version).BlobList, nil
	}

	c.listReadPermits <- struct{}{}
	defer func() { <-c.listReadPermits }()

	request := c.es.Get().Index(c.index).Id(version.id())
	found, err := retryRead(ctx, request.Do)
	if err != nil {
		return nil, convertError("get "+version.id(), err)
	}
	return decodeBlobList(version, found.Source)
}

// JoinBlobs returns the blobs of many versions, one after the other. It reads many lists per
// request, so the caller must limit their total length.
func (c *Client) JoinBlobs(ctx context.Context, versions []Metadata) ([]Blob, error) {
	c.listReadPermits <- struct{}{}
	defer func() { <-c.listReadPermits }()

	var items []*elastic.MultiGetItem
	for _, version := range versions {
		if version.Pieces > 0 {
			items = append(items, elastic.NewMultiGetItem().Index(c.index).Id(version.id()))
		}
	}

	docs, err := c.multiGet(ctx, items)
	if err != nil {
		return nil, err
	}
	if len(docs) < len(items) {
		return nil, errRemoved
	}

	var blobs []Blob
	for _, version := range versions {
		if version.Pieces <= 0 { // its only blob follows from its hash
			blobs = append(blobs, newDocument(version).BlobList...)
			continue
		}

		pieces, err := decodeBlobList(version, docs[0].Source)
		if err != nil {
			return nil, err
		}
		blobs = append(blobs, pieces...)
		docs = docs[1:]
	}
	return blobs, nil
}

// limitListWrites limits the memory for writing these versions: if one has a long list of pieces,
// it waits for a permit. Call release when they are written.
func (c *Client) limitListWrites(versions ...Metadata) (release func()) {
	const maxShortList = 1000 // pieces

	for _, version := range versions {
		if version.Pieces > maxShortList {
			c.listWritePermits <- struct{}{}
			return func() { <-c.listWritePermits }
		}
	}
	return func() {}
}

// decodeBlobList returns the pieces of a version from source, the JSON of its document.
func decodeBlobList(version Metadata, source json.RawMessage) ([]Blob, error) {
	var doc struct {
		document
		RemovedBlobs []Blob
	}
	err := json.Unmarshal(source, &doc)

	if doc.Removed {
		// The version has just been removed. Its placeholder, the tombstone, may still have the
		// list.
		if len(doc.RemovedBlobs) != version.Pieces {
			return nil, errRemoved
		}
		return doc.RemovedBlobs, err
	}

	matchesVersion := doc.Hash == version.Hash && len(doc.BlobList) == version.Pieces
	if err != nil || !matchesVersion {
		return nil, fmt.Errorf("document %q has no valid list of pieces", version.id())
	}
	return doc.BlobList, nil
}
