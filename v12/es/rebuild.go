package es

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/olivere/elastic/v7"
)

// CreateStaging creates an empty index that no service uses before Publish. It deletes the drafts of other recoveries, so if
// one of those is still running, it fails. old is the index that has the store's name now, or "".
func (ix Indices) CreateStaging(ctx context.Context, l IndexMeta, shards int, old string) (*Client, error) {
	l.Staging = true
	drafts := ix.client.index + "-recovered"
	name := drafts + "-" + strings.ToLower(rand.Text()[:8])
	err := cmp.Or(ix.client.putTemplate(ctx, ix.client.index, ix.client.index), ix.client.putTemplate(ctx, drafts, drafts+"-*"),
		ix.client.create(ctx, name, versionFields, l, shards))
	others, unlisted := ix.client.describe(ctx, drafts+"-*")
	for other, found := range others {
		if len(found.Aliases) > 0 && other != old && !found.Mappings.Meta.Outdated {
			return nil, fmt.Errorf("another recovery has just published %s", other)
		}
		if err == nil && other != name && len(found.Aliases) == 0 && found.Mappings.Meta.Staging {
			_, err = ix.client.es.DeleteIndex(other).Do(ctx)
		}
	}
	return ix.WithIndex(name), convertError("create the index "+name, cmp.Or(err, unlisted))
}

// Apply writes documents, in order.
func (ix Indices) Apply(ctx context.Context, changes []Change) error {
	for some := range slices.Chunk(changes, maxChanges) {
		bulk := ix.client.es.Bulk().Index(ix.client.index)
		for _, change := range some {
			request := elastic.NewBulkIndexRequest().Id(change.ID).Doc(&change.Source)
			if m, err := decode(change.ID, change.Source); err == nil && m.Hash != "" && m.Pieces == 0 {
				request.Doc(newDocument(m))
			}
			bulk.Add(request)
		}
		if err := send(ctx, "write documents", bulk); err != nil {
			return err
		}
	}
	return nil
}

// Publish gives a draft the store's name, in one step. An index that has this name itself is deleted.
func (ix Indices) Publish(ctx context.Context, draft *Client, old string) error {
	if err := cmp.Or(draft.RefreshVersions(ctx), ix.EnsureAuxiliary(ctx)); err != nil {
		return err
	}
	swap := ix.client.es.Alias()
	if old == ix.client.index {
		swap.Action(elastic.NewAliasRemoveIndexAction(old))
	} else if old != "" {
		swap.Remove(old, ix.client.index)
	}
	_, err := swap.Add(draft.index, ix.client.index).Do(ctx)
	return convertError("publish "+draft.index, err)
}

// Gap is the value of Added in a tombstone from FillGaps.
const Gap = -1

// FillGaps creates tombstones for the missing numbers below some versions, because Latest would stop at a gap. It skips
// numbers above limit, which were written by hand.
func (ix Indices) FillGaps(ctx context.Context, changes []Change, limit int64) (filled int, err error) {
	bulk := ix.client.es.Bulk().Index(ix.client.index)
	addPrevious := func(id string) { // only the ID of a tombstone says which object it belongs to
		end := strings.LastIndex(id, "_") + 1
		if n, _ := strconv.ParseInt(id[end:], 10, 64); end > 0 && n > 1 && n <= limit {
			gap := tombstone{Version: n - 1, Removed: true, Added: Gap}
			bulk.Add(elastic.NewBulkCreateRequest().Id(fmt.Sprint(id[:end], n-1)).Doc(gap))
		}
	}
	for len(changes) > 0 || bulk.NumberOfActions() > 0 {
		if len(changes) > 0 && bulk.NumberOfActions() < maxChanges {
			addPrevious(changes[0].ID)
			changes = changes[1:]
			continue
		}
		answer, err := bulk.Do(ctx)
		if err != nil {
			return filled, convertError("fill gaps", err)
		}
		for _, item := range answer.Created() {
			if item.Error == nil {
				filled++
				addPrevious(item.Id)
			} else if item.Status != http.StatusConflict {
				return filled, convertError("fill gaps", &elastic.Error{Status: item.Status, Details: item.Error})
			}
		}
	}
	return filled, nil
}

// SameNumbers returns what this index has under the names and numbers of some versions, or zero values.
func (ix Indices) SameNumbers(ctx context.Context, versions []Metadata) ([]Metadata, error) {
	var items []*elastic.MultiGetItem
	for _, m := range versions {
		items = append(items, elastic.NewMultiGetItem().Index(ix.client.index).Id(m.id()).FetchSource(withoutList()))
	}
	docs, err := ix.client.multiGet(ctx, items)
	found := make([]Metadata, len(versions))
	for i, m := range versions {
		if len(docs) > 0 && docs[0].Id == m.id() {
			found[i], _ = decode(docs[0].Id, docs[0].Source) // a damaged one counts as missing
			docs = docs[1:]
		}
	}
	return found, err
}

// Overwrite writes version m.Version, whatever has that number. It is only for a draft.
func (ix Indices) Overwrite(ctx context.Context, m Metadata) error {
	return ix.client.Document(m.id()).Overwrite(ctx, newDocument(m))
}

// BlockWrites stops all writes to the index. It returns a client of an index with the same documents that will survive
// Publish. An index cannot be renamed, so that may be a copy.
func (ix Indices) BlockWrites(ctx context.Context, s State) (*Client, error) {
	if err := ix.client.request(ctx, http.MethodPut, s.Name+"/_block/write", new(any)); err != nil || s.Name != ix.client.index {
		return s.client, convertError("block writes to "+s.Name, err)
	}
	kept := ix.WithIndex(fmt.Sprintf("%s-old-%.4x", ix.client.index, s.Histories[0]))
	_, _ = ix.client.es.DeleteIndex(kept.index).Do(ctx) // exists only if an earlier attempt was killed
	err := cmp.Or(ix.client.create(ctx, kept.index, versionFields, s.IndexMeta, len(s.Histories)), ix.client.RefreshVersions(ctx))
	for shard, after := 0, int64(-1); shard < len(s.Histories) && err == nil; {
		var page []Change
		if page, after, err = s.Changes(ctx, shard, after, 1<<62); len(page) == 0 {
			shard, after = shard+1, -1
		}
		err = cmp.Or(err, kept.Indices().Apply(ctx, page))
	}
	return kept, err
}

// UnblockWrites allows writes again after Freeze.
func (ix Indices) UnblockWrites(ctx context.Context) error {
	_, err := ix.client.es.IndexPutSettings(ix.client.index).BodyString(`{"index.blocks.write":null}`).Do(ctx)
	return convertError("allow writes to "+ix.client.index, err)
}

// EnsureAuxiliary creates the indices of uploads and of maintenance if they are lost. They are not in the journal.
func (ix Indices) EnsureAuxiliary(ctx context.Context) error {
	return cmp.Or(ix.client.ensure(ctx, ix.client.uploads(), recordFields, ""), ix.client.ensure(ctx, ix.client.Maintenance("").index, "{}", ""))
}

// ensure creates an index if it is missing, even if it has existed before. It replaces one that a write has created in
// an empty Elasticsearch, with the wrong mapping. Unless store is "", it also replaces one with another store's label.
func (c *Client) ensure(ctx context.Context, name, fields, store string) error {
	indices, err := c.describe(ctx, name)
	found, exists := indices[name]
	if exists && (found.Mappings.Dynamic == nil || store != "" && found.Mappings.Meta.Store != store) {
		_, _ = c.es.DeleteIndex(name).Do(ctx) // another process may be faster
	} else if !elastic.IsNotFound(err) {
		return convertError("show the index "+name, err)
	}
	if err = c.create(ctx, name, fields, IndexMeta{Store: store}, 1); err == nil {
		c.prepare(ctx, name)
	}
	return convertError("create the index "+name, err)
}
