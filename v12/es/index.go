package es

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"

	"github.com/olivere/elastic/v7"
)

// versionFields are the fields that searches can use. Other fields are stored, but not indexed. Names are keywords: if
// they were text, a search would match single words.
const versionFields = `{
	"name": {"type": "keyword"}, "version": {"type": "long"}, "size": {"type": "long"}, "hash": {"type": "keyword"},
	"blobs": {"type": "keyword"}, "removedBlobs": {"type": "keyword"}, "removedAt": {"type": "long"},
	"summary": {"type": "binary", "doc_values": true}
}`

// index is what this package needs to know about an index.
type index struct {
	Aliases  map[string]any
	Settings struct {
		Index struct {
			Shards int `json:"number_of_shards,string"`
		}
	}
	Mappings struct {
		Meta       IndexMeta `json:"_meta"`
		Dynamic    any
		Properties map[string]struct{ Type string }
	}
}

// Ready returns nil if the index exists and has the right mapping. It creates the index if the store is new.
func (c *Client) Ready(ctx context.Context) error {
	if c.role == trusts {
		return nil
	}
	found, err := c.open(ctx, c.index, versionFields)
	if err != nil {
		return err
	}
	if c.store.Load() == nil { // the service is starting
		c.prepareUploads(ctx)
	}
	c.store.Store(fmt.Sprintf("%.200s/%s", c.index, found.Mappings.Meta.Store))
	return nil
}

// Store returns the identity of the store, which is created with the index. Until it is known, Store calls Ready.
func (c *Client) Store(ctx context.Context) (string, error) {
	if c.store.Load() == nil {
		if err := c.Ready(ctx); err != nil {
			return "", err
		}
	}
	return c.store.Load().(string), nil
}

// open returns a usable index. It creates the index with these fields if it has never existed.
func (c *Client) open(ctx context.Context, name, fields string) (index, error) {
	_, seen := c.opened.Load(name)
	indices, err := c.describe(ctx, name)
	if elastic.IsNotFound(err) && !seen && c.role == creates {
		if err := c.createIfNew(ctx, name, fields); err != nil {
			return index{}, convertError("create the index "+name, err)
		}
		indices, err = c.describe(ctx, name)
	}
	if err != nil {
		return index{}, convertError("show the index "+name, err)
	}
	found, err := c.check(name, indices)
	if err == nil {
		err = c.addFields(ctx, name, fields, found)
	}
	if err == nil && !seen {
		c.prepare(ctx, name)
		c.opened.Store(name, true)
	}
	return found, err
}

// addFields makes those fields searchable that the index of an earlier chapter lacks.
func (c *Client) addFields(ctx context.Context, name, fields string, found index) error {
	var missing map[string]any
	err := json.Unmarshal([]byte(fields), &missing)
	maps.DeleteFunc(missing, func(field string, _ any) bool { return found.Mappings.Properties[field].Type != "" })
	if len(missing) > 0 {
		_, err = c.es.PutMapping().Index(name).BodyJson(map[string]any{"properties": missing}).Do(ctx)
	}
	return convertError("add fields to the mapping of "+name, err)
}

// describe returns the index with this name or, if the name is an alias, the indices behind it.
func (c *Client) describe(ctx context.Context, name string) (indices map[string]index, err error) {
	err = c.request(ctx, http.MethodGet, name, &indices)
	return indices, err
}

// request sends a request without a body, and decodes the response into v.
func (c *Client) request(ctx context.Context, method, path string, v any) error {
	answer, err := c.es.PerformRequest(ctx, elastic.PerformRequestOptions{Method: method, Path: "/" + path})
	if err != nil {
		return err
	}
	return json.Unmarshal(answer.Body, v)
}

// check returns the only index behind a name, or an error if this chapter cannot use it.
func (c *Client) check(name string, indices map[string]index) (found index, err error) {
	for _, behind := range indices {
		found = behind
	}
	switch fields := found.Mappings.Properties; {
	case len(indices) != 1: // IDs are unique only within one index
		err = unusable("%s is an alias of %d indices: it must have exactly one", name, len(indices))
	case found.Mappings.Meta.Outdated:
		err = ErrOutdated
	case name == c.index && found.Mappings.Dynamic == nil && (fields["writer"].Type != "" || fields["name"].Type == ""):
		err = ErrLost // one of our writes has created it in an empty Elasticsearch
	case name == c.index && fields["name"].Type != "keyword":
		err = unusable("index %s stores names as analysed text, not as keywords: set ES_INDEX to another name", name)
	case name == c.index && fields["blobs"].Type == "": // from chapter 8 on, its blobs would look like orphans
		err = unusable("index %s belongs to chapter 5 or earlier: its versions do not list their blobs", name)
	}
	return found, err
}
