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

// Draft creates an empty index that no service uses before Publish. It deletes the drafts of other recoveries, so if
// one of those is still running, it fails. old is the index that has the store's name now, or "".
func (c *Client) Draft(ctx context.Context, l Label, shards int, old string) (*Client, error) {
	l.Draft = true
	drafts := c.index + "-recovered"
	name := drafts + "-" + strings.ToLower(rand.Text()[:8])
	err := cmp.Or(c.putTemplate(ctx, c.index, c.index), c.putTemplate(ctx, drafts, drafts+"-*"),
		c.create(ctx, name, versionFields, l, shards))
	others, unlisted := c.describe(ctx, drafts+"-*")
	for other, found := range others {
		if len(found.Aliases) > 0 && other != old && !found.Mappings.Meta.Outdated {
			return nil, fmt.Errorf("another recovery has just published %s", other)
		}
		if err == nil && other != name && len(found.Aliases) == 0 && found.Mappings.Meta.Draft {
			_, err = c.es.DeleteIndex(other).Do(ctx)
		}
	}
	return c.Other(name), convertError("create the index "+name, cmp.Or(err, unlisted))
}

// Apply writes documents, in order.
func (c *Client) Apply(ctx context.Context, changes []Change) error {
	for some := range slices.Chunk(changes, maxChanges) {
		bulk := c.es.Bulk().Index(c.index)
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
func (c *Client) Publish(ctx context.Context, draft *Client, old string) error {
	if err := cmp.Or(draft.RefreshVersions(ctx), c.EnsureOthers(ctx)); err != nil {
		return err
	}
	swap := c.es.Alias()
	if old == c.index {
		swap.Action(elastic.NewAliasRemoveIndexAction(old))
	} else if old != "" {
		swap.Remove(old, c.index)
	}
	_, err := swap.Add(draft.index, c.index).Do(ctx)
	return convertError("publish "+draft.index, err)
}

// Gap is the value of Added in a tombstone from FillGaps.
const Gap = -1

// FillGaps creates tombstones for the missing numbers below some versions, because Latest would stop at a gap. It skips
// numbers above limit, which were written by hand.
func (c *Client) FillGaps(ctx context.Context, changes []Change, limit int64) (filled int, err error) {
	bulk := c.es.Bulk().Index(c.index)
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
func (c *Client) SameNumbers(ctx context.Context, versions []Metadata) ([]Metadata, error) {
	var items []*elastic.MultiGetItem
	for _, m := range versions {
		items = append(items, elastic.NewMultiGetItem().Index(c.index).Id(m.id()).FetchSource(withoutList()))
	}
	docs, err := c.multiGet(ctx, items)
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
func (c *Client) Overwrite(ctx context.Context, m Metadata) error {
	return c.Document(m.id()).Overwrite(ctx, newDocument(m))
}

// Freeze stops all writes to the index. It returns a client of an index with the same documents that will survive
// Publish. An index cannot be renamed, so that may be a copy.
func (c *Client) Freeze(ctx context.Context, s State) (*Client, error) {
	if err := c.request(ctx, http.MethodPut, s.Name+"/_block/write", new(any)); err != nil || s.Name != c.index {
		return s.client, convertError("block writes to "+s.Name, err)
	}
	kept := c.Other(fmt.Sprintf("%s-old-%.4x", c.index, s.Histories[0]))
	_, _ = c.es.DeleteIndex(kept.index).Do(ctx) // exists only if an earlier attempt was killed
	err := cmp.Or(c.create(ctx, kept.index, versionFields, s.Label, len(s.Histories)), c.RefreshVersions(ctx))
	for shard, after := 0, int64(-1); shard < len(s.Histories) && err == nil; {
		var page []Change
		if page, after, err = s.Changes(ctx, shard, after, 1<<62); len(page) == 0 {
			shard, after = shard+1, -1
		}
		err = cmp.Or(err, kept.Apply(ctx, page))
	}
	return kept, err
}

// Thaw allows writes again after Freeze.
func (c *Client) Thaw(ctx context.Context) error {
	_, err := c.es.IndexPutSettings(c.index).BodyString(`{"index.blocks.write":null}`).Do(ctx)
	return convertError("allow writes to "+c.index, err)
}

// EnsureOthers creates the indices of uploads and of maintenance if they are lost. They are not in the journal.
func (c *Client) EnsureOthers(ctx context.Context) error {
	return cmp.Or(c.ensure(ctx, c.uploads(), recordFields, ""), c.ensure(ctx, c.Maintenance("").index, "{}", ""))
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
	if err = c.create(ctx, name, fields, Label{Store: store}, 1); err == nil {
		c.prepare(ctx, name)
	}
	return convertError("create the index "+name, err)
}
