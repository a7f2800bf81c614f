package es

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/olivere/elastic/v7"

	"gostore/common/hash"
)

// Blob names a blob that a document needs. In JSON it is "HEX:SIZE", which searches can find by its hash.
type Blob struct {
	Hash hash.Hash
	Size int64 // bytes
}

// MarshalText implements encoding.TextMarshaler.
func (b Blob) MarshalText() ([]byte, error) { return fmt.Appendf(nil, "%x:%d", b.Hash[:], b.Size), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (b *Blob) UnmarshalText(text []byte) error {
	digits, size, _ := strings.Cut(string(text), ":")
	sum, badHash := hash.ParseHex(digits)
	n, badSize := strconv.ParseUint(size, 10, 63)
	*b = Blob{sum, int64(n)}
	return cmp.Or(badHash, badSize)
}

// document is a version as Elasticsearch stores it.
type document struct {
	Metadata
	List []Blob `json:"blobs,omitempty"` // every blob that the version needs, in order

	Summary []byte `json:"summary,omitempty"` // of a version with pieces: its Metadata in JSON. See Page
	Writer  string `json:"writer,omitempty"`  // random, and unique to one call of Create
}

// newDocument returns the document of a version. An ordinary object lists one blob, and a delete marker none.
func newDocument(m Metadata) document {
	if sum, err := hash.Parse(m.Hash); err == nil && m.Pieces == 0 {
		return document{Metadata: m, List: []Blob{{sum, m.Size}}}
	}
	d := document{Metadata: m, List: m.Blobs}
	if m.Pieces > 0 {
		d.Summary, _ = json.Marshal(m) // never fails
	}
	return d
}

// withoutList leaves the list out of a response, because it may have 2.5 MB.
func withoutList() *elastic.FetchSourceContext {
	return elastic.NewFetchSourceContext(true).Exclude("blobs", "removedBlobs", "summary")
}

// Blobs returns the blobs of a version, in order. A version without pieces is one blob, even if chapter 5 added it.
func (c *Client) Blobs(ctx context.Context, m Metadata) ([]Blob, error) {
	if m.Pieces == 0 {
		return newDocument(m).List, nil
	}
	c.readingList <- struct{}{}
	defer func() { <-c.readingList }()
	found, err := retryRead(ctx, c.es.Get().Index(c.index).Id(m.id()).Do)
	if err != nil {
		return nil, convertError("get "+m.id(), err)
	}
	return decodeList(m, found.Source)
}

// JoinBlobs returns the blobs of many versions, one after the other. It reads many lists per request, so the caller
// must limit their total length.
func (c *Client) JoinBlobs(ctx context.Context, versions []Metadata) (blobs []Blob, err error) {
	c.readingList <- struct{}{}
	defer func() { <-c.readingList }()
	var items []*elastic.MultiGetItem
	for _, m := range versions {
		if m.Pieces > 0 {
			items = append(items, elastic.NewMultiGetItem().Index(c.index).Id(m.id()))
		}
	}
	docs, err := c.multiGet(ctx, items)
	if err != nil || len(docs) < len(items) {
		return nil, cmp.Or(err, error(ErrRemoved))
	}
	for _, m := range versions {
		list := newDocument(m).List
		if m.Pieces > 0 {
			if list, err = decodeList(m, docs[0].Source); err != nil {
				return nil, err
			}
			docs = docs[1:]
		}
		blobs = append(blobs, list...)
	}
	return blobs, nil
}

// admitLists limits the memory for writing the lists of these versions. Call leave when they are written.
func (c *Client) admitLists(versions ...Metadata) (leave func()) {
	if !slices.ContainsFunc(versions, func(m Metadata) bool { return m.Pieces > 1000 }) {
		return func() {}
	}
	c.writingList <- struct{}{}
	return func() { <-c.writingList }
}

// decodeList returns the list in the document of version m. If m has just been removed, its tombstone has the list.
func decodeList(m Metadata, source json.RawMessage) ([]Blob, error) {
	var d struct {
		document
		RemovedBlobs []Blob
	}
	switch err := json.Unmarshal(source, &d); {
	case d.Removed && len(d.RemovedBlobs) == m.Pieces:
		return d.RemovedBlobs, err
	case d.Removed:
		return nil, ErrRemoved
	case err != nil || d.Hash != m.Hash || len(d.List) != m.Pieces:
		return nil, fmt.Errorf("document %q has no valid list of pieces", m.id())
	}
	return d.List, nil
}
