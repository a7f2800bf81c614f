package es

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/olivere/elastic/v7"
)

// CreateStaging creates a staging index, and returns a client of it. That is an empty index which a
// recovery fills, and which no service uses before Publish. CreateStaging deletes the staging
// indices of other recoveries, which makes those recoveries fail if they are still running. old is
// the real name of the index that the services use now, or "".
func (ix Indices) CreateStaging(ctx context.Context, meta IndexMeta, shards int, old string) (*Client, error) {
	name := withRandomSuffix(ix.stagingPrefix())
	action := "create the index " + name

	// The template keeps a write from creating the store's index.
	if err := ix.client.putTemplate(ctx, ix.Name(), ix.Name()); err != nil {
		return nil, convertError(action, err)
	}
	if err := ix.createUnpublished(ctx, name, meta, shards); err != nil {
		return nil, convertError(action, err)
	}

	recovered, err := ix.client.describeIndices(ctx, ix.stagingPrefix()+"-*")
	if err != nil {
		return nil, convertError(action, err)
	}
	if err := checkNonePublished(recovered, old); err != nil {
		return nil, err
	}
	if err := ix.deleteOtherStaging(ctx, recovered, name); err != nil {
		return nil, convertError(action, err)
	}
	return ix.WithIndex(name), nil
}

func (ix Indices) stagingPrefix() string {
	return ix.Name() + "-recovered"
}

func withRandomSuffix(prefix string) string {
	return prefix + "-" + strings.ToLower(rand.Text()[:8])
}

// createUnpublished creates an index that is marked as staging. Its name must begin with
// stagingPrefix.
func (ix Indices) createUnpublished(ctx context.Context, name string, meta IndexMeta, shards int) error {
	// If another recovery deletes the index, the template keeps a write from creating it again.
	if err := ix.client.putTemplate(ctx, ix.stagingPrefix(), ix.stagingPrefix()+"-*"); err != nil {
		return err
	}

	meta.Staging = true
	if err := ix.client.createIndex(ctx, name, versionFields, meta, shards); err != nil {
		return err
	}
	return ix.client.addFence(ctx, name) // the index that it replaces may have had one
}

// checkNonePublished returns an error if the services use one of these indices, other than old.
func checkNonePublished(indices map[string]indexInfo, old string) error {
	for name, info := range indices {
		inUse := len(info.Aliases) > 0 && !info.Mappings.Meta.Outdated
		if inUse && name != old {
			return fmt.Errorf("another recovery has just published %s", name)
		}
	}
	return nil
}

// deleteOtherStaging deletes the unpublished staging indices among indices, except own.
func (ix Indices) deleteOtherStaging(ctx context.Context, indices map[string]indexInfo, own string) error {
	for name, info := range indices {
		unpublished := info.Mappings.Meta.Staging && len(info.Aliases) == 0
		if name == own || !unpublished {
			continue
		}

		if _, err := ix.client.es.DeleteIndex(name).Do(ctx); err != nil {
			return err
		}
	}
	return nil
}

// Apply writes the changed documents to the index, in order.
func (ix Indices) Apply(ctx context.Context, changes []Change) error {
	for batch := range slices.Chunk(changes, maxChanges) {
		bulk := ix.client.es.Bulk().Index(ix.Name())
		for _, change := range batch {
			bulk.Add(elastic.NewBulkIndexRequest().Id(change.ID).Doc(completeDocument(change)))
		}

		if err := sendBulk(ctx, "write documents", bulk); err != nil {
			return err
		}
	}
	return nil
}

// completeDocument returns the document to write for a change. A version that is a single blob gets
// back its list of blobs, which a Change leaves out. All other documents stay as they are.
func completeDocument(change Change) any {
	version, err := decodeVersion(change.ID, change.Source)
	if err != nil { // not a version
		return &change.Source
	}

	if version.Hash != "" && version.Pieces == 0 {
		return newDocument(version)
	}
	return &change.Source
}

// Publish makes the name that the services use an alias of a staging index, in one step. old is the
// real name of the index that they use now, or "". If old itself has the name that the alias needs,
// Publish deletes that index.
func (ix Indices) Publish(ctx context.Context, staging *Client, old string) error {
	if err := staging.RefreshVersions(ctx); err != nil {
		return err
	}
	if err := ix.EnsureAuxiliary(ctx); err != nil {
		return err
	}

	alias := ix.Name()
	swap := ix.client.es.Alias()
	if old == alias { // an alias cannot share its name with an index
		swap.Action(elastic.NewAliasRemoveIndexAction(old))
	} else if old != "" {
		swap.Remove(old, alias)
	}
	swap.Add(staging.index, alias)

	_, err := swap.Do(ctx)
	return convertError("publish "+staging.index, err)
}

// Gap is the value of Added in a tombstone that fills a gap. A tombstone is a placeholder that
// keeps the number of a removed or lost version in use.
const Gap = -1

// FillGaps creates tombstones for the missing numbers below the changed versions, because Latest
// would stop at a gap. It skips numbers above limit, which only a document written by hand can
// have. It returns how many tombstones it has created, even with an error.
//
// It simply tries to create the predecessor of each version. Where that succeeds, the number was
// missing, and its own predecessor is tried next.
func (ix Indices) FillGaps(ctx context.Context, changes []Change, limit int64) (int, error) {
	filled := 0
	bulk := ix.client.es.Bulk().Index(ix.Name())
	for {
		for len(changes) > 0 && bulk.NumberOfActions() < maxChanges {
			addPredecessor(bulk, changes[0].ID, limit)
			changes = changes[1:]
		}
		if bulk.NumberOfActions() == 0 {
			return filled, nil
		}

		response, err := bulk.Do(ctx) // empties bulk
		if err != nil {
			return filled, convertError("fill gaps", err)
		}

		for _, item := range response.Created() {
			if item.Status == http.StatusConflict {
				continue // the number is in use
			}
			if item.Error != nil {
				return filled, convertError("fill gaps", &elastic.Error{Status: item.Status, Details: item.Error})
			}

			filled++
			addPredecessor(bulk, item.Id, limit)
		}
	}
}

// addPredecessor adds a request to bulk that creates a tombstone for the number before a version:
// x_2 for the ID x_3. It does nothing for version 1, numbers above limit and other documents. It
// works on the ID, because only the ID of a tombstone says which object it belongs to.
func addPredecessor(bulk *elastic.BulkService, id string, limit int64) {
	separator := strings.LastIndex(id, "_")
	if separator < 0 {
		return
	}
	number, err := strconv.ParseInt(id[separator+1:], 10, 64)
	if err != nil || number <= 1 || number > limit {
		return
	}

	previous := number - 1
	previousID := fmt.Sprintf("%s_%d", id[:separator], previous)
	doc := tombstone{Version: previous, Removed: true, Added: Gap}
	bulk.Add(elastic.NewBulkCreateRequest().Id(previousID).Doc(doc))
}

// SameNumbers looks up versions of another index in this one. Element i of the result is the
// version or tombstone with the name and number of versions[i], or the zero value.
func (ix Indices) SameNumbers(ctx context.Context, versions []Metadata) ([]Metadata, error) {
	var items []*elastic.MultiGetItem
	for _, version := range versions {
		item := elastic.NewMultiGetItem().Index(ix.Name()).Id(version.id()).FetchSource(withoutBlobLists())
		items = append(items, item)
	}

	docs, err := ix.client.multiGet(ctx, items)
	if err != nil {
		return nil, err
	}

	// docs has the same order as versions, but lacks those that do not exist.
	found := make([]Metadata, len(versions))
	for i, version := range versions {
		if len(docs) > 0 && docs[0].Id == version.id() {
			found[i], _ = decodeVersion(docs[0].Id, docs[0].Source) // if damaged, it counts as missing
			docs = docs[1:]
		}
	}
	return found, nil
}

// Overwrite writes a version, and replaces whatever has its number. It is only for a staging index.
func (ix Indices) Overwrite(ctx context.Context, version Metadata) error {
	return ix.client.Document(version.id()).Overwrite(ctx, newDocument(version))
}

// BlockWrites stops all writes to the index that state describes. It returns a client of an index
// with the same documents that will survive Publish.
func (ix Indices) BlockWrites(ctx context.Context, state State) (*Client, error) {
	var ignored any
	if err := ix.client.requestJSON(ctx, http.MethodPut, "/"+state.Name+"/_block/write", &ignored); err != nil {
		return nil, convertError("block writes to "+state.Name, err)
	}

	if state.Name != ix.Name() {
		return state.client, nil // Publish only takes the alias away from this index
	}

	// Publish will delete this index to free its name, and an index cannot be renamed.
	return ix.copyIndex(ctx, state)
}

// copyIndex copies all documents to a new index, and returns a client of the copy.
func (ix Indices) copyIndex(ctx context.Context, state State) (*Client, error) {
	name := fmt.Sprintf("%s-old-%.4x", ix.Name(), state.Histories[0])
	shards := len(state.Histories)

	_, _ = ix.client.es.DeleteIndex(name).Do(ctx) // exists only if an earlier attempt was killed
	if err := ix.client.createIndex(ctx, name, versionFields, state.IndexMeta, shards); err != nil {
		return nil, err
	}

	copyClient := ix.WithIndex(name)
	err := state.EachPage(ctx, func(_ int, page []Change) error {
		return copyClient.Indices().Apply(ctx, page)
	})
	if err != nil {
		return nil, err
	}
	return copyClient, nil
}

// EachPage calls do with all documents of the index, shard by shard. No page is empty. It stops at
// the first error and returns it.
func (s State) EachPage(ctx context.Context, do func(shard int, page []Change) error) error {
	if err := s.client.RefreshVersions(ctx); err != nil {
		return err
	}

	for shard := range s.Histories {
		if err := s.eachPageOfShard(ctx, shard, do); err != nil {
			return err
		}
	}
	return nil
}

func (s State) eachPageOfShard(ctx context.Context, shard int, do func(shard int, page []Change) error) error {
	const noLimit = 1 << 62

	after := int64(-1) // the first write has the number 0
	for {
		page, last, err := s.Changes(ctx, shard, after, noLimit)
		if err != nil {
			return err
		}
		if len(page) == 0 {
			return nil
		}

		if err := do(shard, page); err != nil {
			return err
		}
		after = last
	}
}

// UnblockWrites allows writes again after BlockWrites.
func (ix Indices) UnblockWrites(ctx context.Context) error {
	_, err := ix.client.es.IndexPutSettings(ix.Name()).BodyString(`{"index.blocks.write":null}`).Do(ctx)
	return convertError("allow writes to "+ix.Name(), err)
}
