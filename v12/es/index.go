package es

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"github.com/olivere/elastic/v7"
)

// versionFields are the fields that searches can use. Other fields are stored, but not indexed.
// Names are keywords: if they were text, a search would match single words.
const versionFields = `{
	"name": {"type": "keyword"}, "version": {"type": "long"}, "size": {"type": "long"}, "hash": {"type": "keyword"},
	"blobs": {"type": "keyword"}, "removedBlobs": {"type": "keyword"}, "removedAt": {"type": "long"},
	"summary": {"type": "binary", "doc_values": true}
}`

// indexInfo is the part of Elasticsearch's description of an index that this package needs.
type indexInfo struct {
	realName string // not an alias

	Aliases  map[string]any
	Settings struct {
		Index struct {
			UUID   string
			Shards int `json:"number_of_shards,string"`
			Blocks map[string]any
		}
	}
	Mappings struct {
		Meta       IndexMeta `json:"_meta"`
		Dynamic    any       // nil if Elasticsearch guesses the types of new fields
		Properties map[string]struct{ Type string }
	}
}

// hasField reports whether a field is in the mapping, the schema of the index.
func (info indexInfo) hasField(name string) bool {
	return info.Mappings.Properties[name].Type != ""
}

// createdByWrite reports whether one of our writes has created this index of versions, because
// Elasticsearch was empty. Its mapping is then guessed from the document: a version has the field
// "writer", and our other documents have no "name".
func (info indexInfo) createdByWrite() bool {
	if info.Mappings.Dynamic != nil {
		return false
	}
	return info.hasField("writer") || !info.hasField("name")
}

// Ready returns nil if the index exists and has the right mapping. It creates the index if the
// store is new, and remembers the store's identity for StoreID.
func (c *Client) Ready(ctx context.Context) error {
	if c.role == trustsIndex {
		return nil
	}

	info, err := c.openIndex(ctx, c.index, versionFields)
	if err != nil {
		noteFailure(ctx, &c.versionsFailed, err)
		return err
	}
	if info.hasBlock() {
		c.versionsFailed.Raise()
	}

	if c.role == createsIndex && c.storeID.Load() == nil { // the service is starting
		c.Uploads().createIndexEarly(ctx)
	}

	// An index from a copy of the disk has the same UUID, but accepting it raises the epoch.
	c.indexID.Store(fmt.Sprintf("%s/%d", info.Settings.Index.UUID, info.Mappings.Meta.Epoch))
	c.noteShards(info)

	storeID := fmt.Sprintf("%.200s/%s", c.index, info.Mappings.Meta.Store)
	c.storeID.Store(storeID)
	return nil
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
	if elastic.IsNotFound(err) && !openedBefore && c.mayCreate(name) {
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
	info.realName = realName
	if err := c.checkMapping(name, info); err != nil {
		return indexInfo{}, err
	}
	if name == c.index && c.isTooOld(indices) {
		return indexInfo{}, ErrTooOld
	}

	if !openedBefore && c.role == createsIndex { // the operator's command must be able to replace it
		if err := c.checkShards(ctx, name); err != nil {
			return indexInfo{}, err
		}
	}
	if !openedBefore {
		c.prepareIndex(ctx, name)
		c.openedIndices.Store(name, true)
	}
	return info, nil
}

// mayCreate reports whether this client creates an index that has never existed. The operator's
// command never creates a store. But it may need a document of maintenance before that has ever run,
// and must not take the missing index for a lost one.
func (c *Client) mayCreate(name string) bool {
	if c.role == checksIndex {
		return name == c.maintenanceIndex()
	}
	return c.role == createsIndex
}

// describeIndices returns the index with this name or, if the name is an alias, the indices behind
// it. The keys are their real names. It returns ErrTooNew if one of them has a higher format.
func (c *Client) describeIndices(ctx context.Context, name string) (map[string]indexInfo, error) {
	sentAt := time.Now()

	var indices map[string]indexInfo
	err := c.requestJSON(ctx, http.MethodGet, "/"+name, &indices)
	if name == c.index {
		c.noteFormat(sentAt, err == nil && !c.isTooOld(indices))
	}
	if err != nil {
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

// checkMapping returns an error if an index cannot be used, whatever its format.
func (c *Client) checkMapping(name string, info indexInfo) error {
	holdsVersions := name == c.index
	nameIsKeyword := info.Mappings.Properties["name"].Type == "keyword"

	if info.Mappings.Meta.Outdated {
		return ErrOutdated
	}
	if holdsVersions && info.createdByWrite() {
		return ErrLost
	}
	if holdsVersions && !nameIsKeyword {
		return unusableIndex(
			"index %s stores names as analysed text, not as keywords: set ES_INDEX to another name", name)
	}
	if holdsVersions && !info.hasField("blobs") {
		// Maintenance removes the blobs that no version lists.
		return unusableIndex(
			"index %s belongs to chapter 5 or earlier: its versions do not list their blobs", name)
	}
	return nil
}
