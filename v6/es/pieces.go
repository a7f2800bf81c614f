package es

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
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
}

// newDocument returns the document of a version. An ordinary object lists one blob, and a delete marker none.
func newDocument(m Metadata) document {
	if sum, err := hash.Parse(m.Hash); err == nil && m.Pieces == 0 {
		return document{Metadata: m, List: []Blob{{sum, m.Size}}}
	}
	return document{Metadata: m, List: m.Blobs}
}

// withoutList leaves the list out of a response, because it may have 2.5 MB.
func withoutList() *elastic.FetchSourceContext {
	return elastic.NewFetchSourceContext(true).Exclude("blobs")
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

// decodeList returns the list in the document of version m.
func decodeList(m Metadata, source json.RawMessage) ([]Blob, error) {
	var d document
	if err := json.Unmarshal(source, &d); err != nil || d.Hash != m.Hash || len(d.List) != m.Pieces {
		return nil, fmt.Errorf("document %q has no valid list of pieces", m.id())
	}
	return d.List, nil
}
