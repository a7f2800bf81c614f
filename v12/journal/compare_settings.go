package journal

import (
	"context"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"

	"gostore/chapter12/es"
	"gostore/chapter12/tenants/accounts"
	"gostore/chapter12/tenants/buckets"
	"gostore/chapter12/tenants/quota"
)

// Unlike versions, the documents with accounts, buckets, rules, quotas and tags are overwritten. If
// the two sides differ, only the numbers of the writes can tell which is newer. If they cannot, either
// choice may undo a change.

// loadSettings reads what compareSettings needs for many documents.
func (c *comparer) loadSettings(ctx context.Context) error {
	var err error
	c.counterSeqNo, err = c.index.Indices().SeqNo(ctx, es.CounterID)
	if err != nil {
		return err
	}

	indexStore := &buckets.Store{Metadata: c.index}
	c.indexBuckets, err = indexStore.All(ctx)
	if err != nil {
		return err
	}

	journalStore := &buckets.Store{Metadata: c.scratch}
	c.journalBuckets, err = journalStore.All(ctx)
	return err
}

// compareSettings compares a document that is not a version. It skips those that the store writes
// for itself, such as the counter and the map.
func (c *comparer) compareSettings(ctx context.Context, both pair) error {
	switch {
	case both.id == buckets.DocumentID:
		return c.noteChanges(ctx, both, Buckets, c.differingBuckets()...)
	case strings.HasPrefix(both.id, buckets.LifecyclePrefix):
		return c.compareRules(ctx, both)
	case both.id == accounts.DocumentID:
		return c.compareContent(ctx, both, Accounts)
	case both.id == quota.DocumentID:
		return c.compareQuotas(ctx, both)
	case strings.HasPrefix(both.id, buckets.TagsPrefix):
		return c.compareContent(ctx, both, Tags)
	}
	return nil
}

// differingBuckets returns the sorted names of the buckets that the two sides disagree about.
func (c *comparer) differingBuckets() []string {
	all := map[string]buckets.Bucket{}
	maps.Copy(all, c.journalBuckets)
	maps.Copy(all, c.indexBuckets)

	var names []string
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if !hasSameSettings(c.journalBuckets[name], c.indexBuckets[name]) && !c.keepsBucket(name) {
			names = append(names, name)
		}
	}
	return names
}

// hasSameSettings compares all that a client can set.
func hasSameSettings(a, b buckets.Bucket) bool {
	a.Retagged = b.Retagged
	a.Deleting = b.Deleting
	return reflect.DeepEqual(a, b)
}

// noteMixedBucket notes the bucket of a version that is added again, if the journal has deleted that
// bucket. The merge brings it back, or puts the version into another bucket with its name.
func (c *comparer) noteMixedBucket(version es.Metadata) {
	name, _, hasSlash := strings.Cut(version.Name, "/")
	old := c.indexBuckets[name]
	if !hasSlash || !old.Exists() || c.journalBuckets[name].Is(old) || c.keepsBucket(name) {
		return
	}

	if !slices.Contains(c.mixed, name) {
		c.mixed = append(c.mixed, name)
		c.result.JournalWins = addUndone(c.result.JournalWins, Buckets, true, name)
	}
}

// keepsBucket reports whether the merge would copy a bucket of the old index, with its rules.
func (c *comparer) keepsBucket(name string) bool {
	return c.isNewBucket(c.journalBuckets[name], c.indexBuckets[name])
}

// compareRules compares the lifecycle rules of a bucket, but not when they were last applied.
func (c *comparer) compareRules(ctx context.Context, both pair) error {
	var journaled, indexed buckets.Lifecycle
	if err := both.decode(&journaled, &indexed); err != nil {
		return err
	}

	name, _, _ := strings.Cut(strings.TrimPrefix(both.id, buckets.LifecyclePrefix), ":")
	isSame := slices.EqualFunc(journaled.Rules, indexed.Rules, func(a, b buckets.Rule) bool {
		return reflect.DeepEqual(a, b)
	})
	if isSame || c.keepsBucket(name) {
		return nil
	}
	return c.noteChanges(ctx, both, Rules, name)
}

// compareQuotas compares the quota of each bucket.
func (c *comparer) compareQuotas(ctx context.Context, both pair) error {
	var journaled, indexed quota.Document
	if err := both.decode(&journaled, &indexed); err != nil {
		return err
	}

	all := quota.Limits{}
	maps.Copy(all, journaled.Limits)
	maps.Copy(all, indexed.Limits)

	var names []string
	for _, name := range slices.Sorted(maps.Keys(all)) {
		inJournal, isInJournal := journaled.Limits[name]
		inIndex, isInIndex := indexed.Limits[name]
		if isInJournal != isInIndex || inJournal != inIndex {
			names = append(names, name)
		}
	}
	return c.noteChanges(ctx, both, Quotas, names...)
}

// compareContent compares a document that does not show whose it is: the accounts are sealed, and
// tags have only the hash of their object's name.
func (c *comparer) compareContent(ctx context.Context, both pair, kind Kind) error {
	var journaled, indexed any
	if err := both.decode(&journaled, &indexed); err != nil {
		return err
	}
	if reflect.DeepEqual(journaled, indexed) {
		return nil
	}

	const noName = ""
	if kind == Tags && both.journaled == nil {
		// The tags survive if their version is added again.
		c.result.JournalWins = addUndone(c.result.JournalWins, Tags, false, noName)
		return nil
	}
	return c.noteChanges(ctx, both, kind, noName)
}

// decode decodes the documents that exist, or returns errDamaged.
func (p pair) decode(journaled, indexed any) error {
	if p.journaled != nil && json.Unmarshal(p.journaled, journaled) != nil {
		return errDamaged
	}
	if p.indexed != nil && json.Unmarshal(p.indexed, indexed) != nil {
		return errDamaged
	}
	return nil
}

// noteChanges notes one change for each name, under the choices that may undo it.
func (c *comparer) noteChanges(ctx context.Context, both pair, kind Kind, names ...string) error {
	newer, err := c.newerDocument(ctx, both)
	if err != nil {
		return err
	}

	certain := newer != ""
	for _, name := range names {
		if newer != JournalSide {
			c.result.JournalWins = addUndone(c.result.JournalWins, kind, certain, name)
		}
		if newer != IndexSide {
			c.result.IndexStays = addUndone(c.result.IndexStays, kind, certain, name)
		}
	}
	return nil
}

// newerDocument returns the side whose document has all changes of the other's, or "" if that is not
// known.
func (c *comparer) newerDocument(ctx context.Context, both pair) (Side, error) {
	// The store deletes no document, so a missing one is the oldest state.
	if both.indexed == nil {
		return JournalSide, nil
	}
	if both.journaled == nil {
		return IndexSide, nil
	}

	seqNo, err := c.index.Indices().SeqNo(ctx, both.id)
	if err != nil {
		return "", err
	}
	return c.newerWrite(both.shard, seqNo), nil
}

// newerWrite is like newerDocument, for the write with this number in a shard of the old index.
//
// The journal has followed each shard up to its cursor. But an index that has gone back uses those
// numbers again, for what clients write before the API services notice.
func (c *comparer) newerWrite(shard int, seqNo int64) Side {
	if !c.followsOldIndex() {
		return ""
	}

	if seqNo > c.newest.Cursors[shard] {
		if c.hasAllJournaled(shard) {
			return IndexSide
		}
		return ""
	}

	// Maintenance does not raise the counter of an index that has gone back. So a write before the
	// counter's is one that the journal has seen. Numbers of different shards cannot be compared.
	wasJournaled := len(c.old.Histories) == 1 && seqNo < c.counterSeqNo
	if wasJournaled && !c.IsIncomplete() { // otherwise that write may be in a lost segment
		return JournalSide
	}
	return ""
}

// hasAllJournaled reports whether a shard of the old index has all writes that the journal has read
// from it.
func (r *Recovery) hasAllJournaled(shard int) bool {
	if r.hasLostShard() {
		return r.keepsHistory(shard)
	}
	return r.hasNewestCounter // it is raised after the changes of each segment were read
}

// followsOldIndex reports whether the journal's cursors belong to the old index or to its original,
// and not to one from the other side of a recovery or a split.
func (r *Recovery) followsOldIndex() bool {
	numShards := len(r.old.Histories)
	hasSameShards := len(r.newest.Histories) == numShards && len(r.newest.Cursors) == numShards
	return hasSameShards && r.old.Epoch == r.newest.Epoch
}

// hasLostShard reports whether only some shards of the old index have a new history. Elasticsearch
// has then replaced them with empty or stale copies. A restore gives all shards a new one.
func (r *Recovery) hasLostShard() bool {
	if !r.followsOldIndex() {
		return false
	}

	kept := 0
	for shard := range r.old.Histories {
		if r.keepsHistory(shard) {
			kept++
		}
	}
	return 0 < kept && kept < len(r.old.Histories)
}

func (r *Recovery) keepsHistory(shard int) bool {
	return r.old.Histories[shard] == r.newest.Histories[shard]
}
