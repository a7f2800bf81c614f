package es

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"strings"

	"github.com/olivere/elastic/v7"
)

// ErrConflict is returned by Save if another process has changed the document.
var ErrConflict = errors.New("another process has changed the document")

// noFields is the mapping of an index whose documents are only read by ID.
const noFields = "{}"

// Document is a document that can change, unlike a version. It is not safe for concurrent use.
type Document struct {
	client *Client
	index  string
	id     string

	// Elasticsearch identifies each write by two numbers. These belong to the state that was last
	// loaded or saved. They are nil if the document did not exist.
	seqNo       *int64
	primaryTerm *int64

	indexID string // identity of the index at the last Load; see HasChanged
}

// MaintenanceDocument returns a document of the maintenance program, such as its report. These documents
// have an index of their own, which survives if the versions are lost.
func (c *Client) MaintenanceDocument(id string) *Document {
	return &Document{client: c, index: c.maintenanceIndex(), id: id}
}

func (c *Client) maintenanceIndex() string {
	return c.index + "-maintenance"
}

// Document returns a document in the index of the versions, so that a snapshot restores them
// together. It must not look like a version: the ID must not contain "_", and the document must
// have none of a version's searchable fields, such as "name".
func (c *Client) Document(id string) *Document {
	return &Document{client: c, index: c.index, id: id}
}

// Load decodes the document into value. If the document does not exist, value stays unchanged.
func (d *Document) Load(ctx context.Context, value any) error {
	if err := d.openIndex(ctx); err != nil {
		return err
	}
	d.indexID = d.client.currentIndexID()

	request := d.client.es.Get().Index(d.index).Id(d.id)
	found, err := retryRead(ctx, request.Do)
	err = convertError("get "+d.id, err)
	if errors.Is(err, ErrNotFound) {
		d.seqNo = nil
		d.primaryTerm = nil
		return nil
	}
	if err != nil {
		return err
	}

	d.seqNo = found.SeqNo
	d.primaryTerm = found.PrimaryTerm
	return json.Unmarshal(found.Source, value)
}

// Save writes value, or returns ErrConflict if the document changed after the last Load or Save.
func (d *Document) Save(ctx context.Context, value any) error {
	if err := d.openIndex(ctx); err != nil {
		return err
	}

	request := d.client.es.Index().Index(d.index).Id(d.id).BodyJson(value)
	if d.seqNo == nil || d.primaryTerm == nil {
		request.OpType("create")
	} else {
		request.IfSeqNo(*d.seqNo).IfPrimaryTerm(*d.primaryTerm)
	}

	saved, err := request.Do(ctx)
	if elastic.IsConflict(err) {
		return ErrConflict
	}
	if err != nil {
		return convertError("save "+d.id, err)
	}

	d.seqNo = &saved.SeqNo
	d.primaryTerm = &saved.PrimaryTerm
	return nil
}

// Overwrite writes value, whatever the document contains.
func (d *Document) Overwrite(ctx context.Context, value any) error {
	if err := d.openIndex(ctx); err != nil {
		return err
	}

	_, err := d.client.es.Index().Index(d.index).Id(d.id).BodyJson(value).Do(ctx)
	return convertError("save "+d.id, err)
}

// openIndex checks that the document's index can be used, and creates it if it has never existed.
func (d *Document) openIndex(ctx context.Context) error {
	if _, err := d.client.StoreID(ctx); err != nil { // opens the index of the versions, once
		return err
	}
	if d.index == d.client.index {
		return nil
	}

	_, err := d.client.openIndex(ctx, d.index, noFields)
	return err
}

// HasChanged reports whether a document in the index of the versions may have changed since Load.
// It asks only for the numbers of the last write, not for the content. It does not modify d.
func (d *Document) HasChanged(ctx context.Context) (bool, error) {
	// An index that was restored or rebuilt gives the same numbers to other writes.
	if err := d.client.RecentlyReady(ctx); err != nil {
		return false, err
	}
	if d.indexID != d.client.currentIndexID() {
		return true, nil
	}

	existed := d.seqNo != nil
	request := d.client.es.Get().Index(d.index).Id(d.id).FetchSource(false)
	found, err := retryRead(ctx, request.Do)
	err = convertError("get "+d.id, err)
	if errors.Is(err, ErrNotFound) {
		return existed, nil
	}
	if err != nil {
		return false, err
	}

	if !existed {
		return true, nil
	}
	return *found.SeqNo != *d.seqNo || *found.PrimaryTerm != *d.primaryTerm, nil
}

// AnyWritten reports whether one of the documents was written since its last Load or Save. It sends
// one request for all of them. Unlike HasChanged, it may overlook that their index was replaced.
func (c *Client) AnyWritten(ctx context.Context, documents ...*Document) (bool, error) {
	noSource := elastic.NewFetchSourceContext(false)

	var items []*elastic.MultiGetItem
	known := map[string]int64{} // the number of the last write, by ID
	for _, d := range documents {
		items = append(items, elastic.NewMultiGetItem().Index(d.index).Id(d.id).FetchSource(noSource))
		if d.seqNo != nil {
			known[d.id] = *d.seqNo
		}
	}

	found, err := c.multiGet(ctx, items)
	if err != nil {
		return false, err
	}

	current := map[string]int64{}
	for _, doc := range found {
		if doc.SeqNo == nil {
			return true, nil
		}
		current[doc.Id] = *doc.SeqNo
	}
	return !maps.Equal(known, current), nil
}

// currentIndexID returns the identity that the index had when Ready last checked it, or "".
func (c *Client) currentIndexID() string {
	id, _ := c.indexID.Load().(string)
	return id
}

// ExistingDocuments returns the set of those IDs that exist in the index of the versions. It asks
// for many in one request.
func (c *Client) ExistingDocuments(ctx context.Context, ids []string) (map[string]bool, error) {
	noSource := elastic.NewFetchSourceContext(false)
	items := make([]*elastic.MultiGetItem, len(ids))
	for i, id := range ids {
		items[i] = elastic.NewMultiGetItem().Index(c.index).Id(id).FetchSource(noSource)
	}

	docs, err := c.multiGet(ctx, items)
	if err != nil {
		return nil, err
	}

	exists := map[string]bool{}
	for _, doc := range docs {
		exists[doc.Id] = true
	}
	return exists, nil
}

// LoadDocuments returns the content of those documents in the index of the versions that exist, by
// ID. It asks for many in one request.
func (c *Client) LoadDocuments(ctx context.Context, ids []string) (map[string]json.RawMessage, error) {
	items := make([]*elastic.MultiGetItem, len(ids))
	for i, id := range ids {
		items[i] = elastic.NewMultiGetItem().Index(c.index).Id(id)
	}

	docs, err := c.multiGet(ctx, items)
	if err != nil {
		return nil, err
	}

	sources := map[string]json.RawMessage{}
	for _, doc := range docs {
		sources[doc.Id] = doc.Source
	}
	return sources, nil
}

// DocumentIDs returns the IDs with a prefix of those documents in the index of the versions that
// are neither versions nor tombstones. It may miss changes after the last RefreshVersions.
func (c *Client) DocumentIDs(ctx context.Context, prefix string) ([]string, error) {
	// Elasticsearch cannot search for the prefix of an ID.
	others := scroll{
		index:  c.index,
		query:  elastic.NewBoolQuery().MustNot(elastic.NewExistsQuery("version")),
		fields: []string{"version"}, // so the hits have no content
		size:   pageSize,
	}

	var ids []string
	err := c.eachPage(ctx, others, func(page scrollPage) error {
		for _, hit := range page.Hits.Hits {
			if strings.HasPrefix(hit.ID, prefix) && !strings.Contains(hit.ID, "_") { // not a damaged version
				ids = append(ids, hit.ID)
			}
		}
		return nil
	})
	return ids, err
}
