package journal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"gostore/chapter12/es"
)

// counterStep puts the counter of a recovered index above those of data services that are down.
const counterStep = 1000

// unsettled is more than the number of writes that are in progress at any time.
const unsettled = 1000

// ErrIncomplete means that a recovery would lose more than the last seconds.
var ErrIncomplete = errors.New("the journal is incomplete")

// Recovery rebuilds an index. Its exported fields say what it has found and done.
type Recovery struct {
	Store        string    `json:"store"`
	Needed       bool      `json:"needed"`       // the index is lost or outdated
	DataServices int       `json:"dataServices"` // that have responded
	Segment      int64     `json:"segment"`      // number of the newest; 0 if there is no journal
	Segments     int       `json:"segments"`
	Bytes        int64     `json:"bytes"`
	Complete     time.Time `json:"complete"`

	Unreadable []string  `json:"unreadable"` // why, for each segment
	Changes    int       `json:"changes"`    // replayed
	Gaps       int       `json:"gaps"`       // filled
	Versions   []Readded `json:"versions"`   // that only the old index had
	Buckets    []string  `json:"buckets"`    // likewise
	Opened     []string  `json:"opened"`     // buckets to which the journal may allow more access than the old index
	Index      string    `json:"index"`      // the new one, once it has the store's name
	OldIndex   string    `json:"oldIndex"`   // kept for the operator, or ""

	disks    *Disks
	metadata *es.Client
	progress func(format string, args ...any)
	newest   segment
	old      es.State     // of the index that has the store's name; the zero value if there is none
	label    es.IndexMeta // for the new one

	hasCounter bool // the old index has the newest counter
}

// Run fills a new index, and gives it the store's name last. So it can be killed and run again. Unless acceptLoss is
// set, it stops with ErrIncomplete before that last step if something is missing.
func (r *Recovery) Run(ctx context.Context, acceptLoss bool, progress func(format string, args ...any)) error {
	r.progress = progress
	if err := r.check(ctx, acceptLoss); err != nil {
		return err
	}
	draft, err := r.metadata.Indices().CreateStaging(ctx, r.label, len(r.newest.Cursors), r.old.Name)
	if err != nil {
		return err
	}
	old, err := r.freezeOld(ctx) // after CreateStaging, which stops a recovery that is still reading the old index
	if err != nil {
		return err
	}
	replayed, err := r.replay(ctx, draft)
	if err != nil {
		return err
	}
	if !acceptLoss && (len(r.Unreadable) > 0 || r.Complete.IsZero()) {
		return ErrIncomplete
	}
	if err = r.fillGaps(ctx, draft, replayed); err == nil && old != nil {
		err = r.merge(ctx, old, draft)
	}
	if err != nil {
		return err
	}
	if err = r.setCounter(ctx, draft); err == nil {
		err = r.metadata.Indices().Publish(ctx, draft, r.old.Name)
	}
	if err != nil {
		return err
	}
	r.Index = draft.Indices().Name()
	return draft.Indices().SetMeta(ctx, r.label) // a draft until now, so that another recovery deletes it instead of publishing too
}

// replay writes the changes of all segments to a draft, oldest first. It returns the segments that it could read.
func (r *Recovery) replay(ctx context.Context, draft *es.Client) (replayed []es.Blob, err error) {
	for i, blob := range r.newest.all() {
		s, err := r.disks.read(ctx, blob)
		if err != nil && ctx.Err() == nil {
			r.Unreadable = append(r.Unreadable, err.Error())
			continue
		}
		if err := cmp.Or(err, draft.Indices().Apply(ctx, s.changes)); err != nil {
			return nil, err
		}
		replayed, r.Changes = append(replayed, blob), r.Changes+len(s.changes)
		r.progress("replaying segment %d of %d", i+1, r.Segments)
	}
	return replayed, nil
}

// fillGaps adds tombstones for lost versions that have a successor. Shards are read one after the other, so the last
// segment may have version 8, but not version 7. The others can have gaps only if the journal is incomplete.
func (r *Recovery) fillGaps(ctx context.Context, draft *es.Client, replayed []es.Blob) error {
	if len(r.Unreadable) == 0 && r.newest.Complete.Equal(r.newest.Time) {
		replayed = replayed[len(replayed)-1:]
	}
	writes := int64(r.Changes)
	for _, cursor := range r.newest.Cursors {
		writes += cursor + 1
	}
	for i, blob := range replayed {
		r.progress("looking for gaps in segment %d of %d", i+1, len(replayed))
		s, unread := r.disks.read(ctx, blob)
		filled, err := draft.Indices().FillGaps(ctx, s.changes, writes+unsettled)
		if r.Gaps += filled; unread != nil || err != nil {
			return cmp.Or(unread, err)
		}
	}
	return draft.RefreshVersions(ctx)
}

// check returns an error if the journal should not replace the index.
func (r *Recovery) check(ctx context.Context, acceptLoss bool) error {
	switch {
	case r.newest.Number == 0:
		return errors.New("no segment of a journal can be read: are the data services running?")
	case r.hasCounter && !acceptLoss: // it was moved to another Elasticsearch, or has lost only a shard's last writes
		return errors.New("the index has been restored, but may be newer than the journal: " +
			"keep it with --accept-rollback, or let the journal win with --accept-loss")
	case r.isOldForeign():
		return r.metadata.Indices().WithIndex(r.old.Name).Each(ctx, "", func(es.Metadata) error {
			return fmt.Errorf("index %s has versions of another store: check ES_SERVER, or delete that index", r.old.Name)
		})
	}
	return nil
}

// isOldForeign is true if, for example, a service has found Elasticsearch empty and has begun a new store.
func (r *Recovery) isOldForeign() bool { return r.old.Store != r.label.Store && r.old.Store != "" }

// Find looks at the journal and the index of a store. It changes nothing.
func Find(ctx context.Context, disks *Disks, metadata *es.Client, store string) (*Recovery, error) {
	pointers, head, err := disks.pointers(ctx)
	counters, uncounted := ask(disks, "read the counter", func(address string) (int64, error) {
		return disks.dataClient.Counter(ctx, address)
	})
	if err := cmp.Or(err, uncounted); err != nil {
		return nil, err
	}
	r := &Recovery{Store: store, DataServices: len(pointers), disks: disks, metadata: metadata}
	r.newest, r.Unreadable = disks.readNewest(ctx, pointers)
	r.Segment, r.Complete = r.newest.Number, r.newest.Complete
	r.Segments, r.Bytes = len(r.newest.all()), size(r.newest.all())

	var saved struct{ Counter int64 }
	if r.old, err = metadata.Indices().State(ctx); err == nil {
		err = metadata.Indices().WithIndex(r.old.Name).Document(counterID).Load(ctx, &saved)
	}
	if err != nil && !errors.Is(err, es.ErrLost) {
		return nil, err
	}
	highest := max(saved.Counter, head.Epoch)
	for _, n := range counters {
		highest = max(highest, n)
	}
	r.label = es.IndexMeta{Store: store[strings.LastIndex(store, "/")+1:], Epoch: highest + counterStep}
	r.hasCounter = err == nil && r.old.Store == r.label.Store && saved.Counter == highest
	r.Needed = !r.hasCounter || head.follow(r.old) != nil
	return r, nil
}

// AcceptRollback declares the outdated index valid. Its new epoch makes the journal begin again with a checkpoint.
func (r *Recovery) AcceptRollback(ctx context.Context) error {
	if r.old.Name == "" || r.old.Store != r.label.Store {
		return errors.New("Elasticsearch has no index of this store, so there is no rollback to accept")
	}
	index := r.metadata.Indices().WithIndex(r.old.Name)
	if err := cmp.Or(r.metadata.Indices().EnsureAuxiliary(ctx), index.Indices().UnblockWrites(ctx)); err != nil {
		return err
	}
	if err := r.setCounter(ctx, index); err != nil {
		return err
	}
	r.Index, r.label.Accepted = r.old.Name, true
	return index.Indices().SetMeta(ctx, r.label)
}

// setCounter raises the counter of chapter 8 to the new epoch, so that every other index counts as outdated.
func (r *Recovery) setCounter(ctx context.Context, index *es.Client) error {
	if err := index.Document(counterID).Overwrite(ctx, map[string]int64{"counter": r.label.Epoch}); err != nil {
		return fmt.Errorf("raise the counter: %w", err)
	}
	_, _ = ask(r.disks, "raise the counter", func(address string) (any, error) { // the disks may be read-only
		return nil, r.disks.dataClient.SetCounter(ctx, address, r.label.Epoch)
	})
	return nil
}
