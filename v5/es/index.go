package es

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/olivere/elastic/v7"
)

// versionFields are the fields that searches can use. Other fields are stored, but not indexed.
// Names are keywords: if they were text, a search would match single words.
const versionFields = `{
	"name": {"type": "keyword"}, "version": {"type": "long"}, "size": {"type": "long"}, "hash": {"type": "keyword"}
}`

// indexInfo is the part of Elasticsearch's description of an index that this package needs.
type indexInfo struct {
	Mappings struct {
		Meta       struct{ Store string } `json:"_meta"`
		Properties map[string]struct{ Type string }
	}
}

// hasField reports whether a field is in the mapping, the schema of the index.
func (info indexInfo) hasField(name string) bool {
	return info.Mappings.Properties[name].Type != ""
}

// Ready returns nil if the index exists and has the right mapping. It creates the index if the
// store is new, and remembers the store's identity for StoreID.
func (c *Client) Ready(ctx context.Context) error {
	info, err := c.openIndex(ctx, c.index, versionFields)
	if err != nil {
		return err
	}

	storeID := fmt.Sprintf("%.200s/%s", c.index, info.Mappings.Meta.Store)
	c.storeID.Store(storeID)
	return nil
}

// Healthy is like Ready, but also checks that the index can still be read.
func (c *Client) Healthy(ctx context.Context) error {
	if err := c.Ready(ctx); err != nil {
		return err
	}
	return c.checkShards(ctx, c.index)
}

// StoreID returns the identity of the store, which is created with the index. Until it is known,
// StoreID calls Ready.
func (c *Client) StoreID(ctx context.Context) (string, error) {
	if c.storeID.Load() == nil {
		if err := c.Ready(ctx); err != nil {
			return "", err
		}
	}
	return c.storeID.Load().(string), nil
}

// openIndex checks that an index can be used, and returns its description. It creates the index
// with these searchable fields if it has never existed.
func (c *Client) openIndex(ctx context.Context, name, fields string) (indexInfo, error) {
	_, openedBefore := c.openedIndices.Load(name)

	indices, err := c.describeIndices(ctx, name)
	if elastic.IsNotFound(err) && !openedBefore {
		if err := c.createIndexIfNew(ctx, name, fields); err != nil {
			return indexInfo{}, convertError("create the index "+name, err)
		}
		indices, err = c.describeIndices(ctx, name)
	}
	if err != nil {
		return indexInfo{}, convertError("show the index "+name, err)
	}

	realName, err := onlyIndex(name, indices)
	if err != nil {
		return indexInfo{}, err
	}

	info := indices[realName]
	if err := c.checkMapping(name, info); err != nil {
		return indexInfo{}, err
	}

	if !openedBefore {
		if err := c.checkShards(ctx, name); err != nil {
			return indexInfo{}, err
		}
		c.prepareIndex(ctx, name)
		c.openedIndices.Store(name, true)
	}
	return info, nil
}

// describeIndices returns the index with this name or, if the name is an alias, the indices behind
// it. The keys are their real names.
func (c *Client) describeIndices(ctx context.Context, name string) (map[string]indexInfo, error) {
	var indices map[string]indexInfo
	if err := c.requestJSON(ctx, http.MethodGet, "/"+name, &indices); err != nil {
		return nil, err
	}
	return indices, nil
}

// requestJSON sends a request without a body, and decodes the response into result.
func (c *Client) requestJSON(ctx context.Context, method, path string, result any) error {
	response, err := c.es.PerformRequest(ctx, elastic.PerformRequestOptions{Method: method, Path: path})
	if err != nil {
		return err
	}
	return json.Unmarshal(response.Body, result)
}

// onlyIndex returns the real name of the one index that name stands for. An alias of several
// indices is an error, because IDs are unique only within one index.
func onlyIndex(name string, indices map[string]indexInfo) (string, error) {
	var realNames []string
	for realName := range indices {
		realNames = append(realNames, realName)
	}

	if len(realNames) != 1 {
		return "", unusableIndex("%s is an alias of %d indices: it must have exactly one", name, len(realNames))
	}
	return realNames[0], nil
}

// checkMapping returns an error if this chapter cannot use an index.
func (c *Client) checkMapping(name string, info indexInfo) error {
	holdsVersions := name == c.index
	nameIsKeyword := info.Mappings.Properties["name"].Type == "keyword"

	if holdsVersions && !nameIsKeyword {
		return unusableIndex(
			"index %s stores names as analysed text, not as keywords: set ES_INDEX to another name", name)
	}
	if info.hasField("removedBlobs") {
		return unusableIndex(
			"index %s belongs to chapter 8 or later, whose maintenance could delete what this chapter stores", name)
	}
	return nil
}
