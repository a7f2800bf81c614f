package journal

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"gostore/chapter12/cluster/clock"
	"gostore/chapter12/es"
	"gostore/chapter12/format"
)

// A recovery replays the segments of the journal, the blobs that record the changes of the index.
// It finds them through the pointers: each data service notes the newest segment that it knows. The
// old index is the one that has the store's name now. The staging index is the new one that
// replaces it.

// counterStep is how far the counter jumps when maintenance adopts the new index, enough to pass
// the copies on data services that are down. The counter is a rising number, stored first in the
// index and then on the data services. So an index with a lower counter than theirs has gone back
// in time: a rollback. The value after the jump is the epoch of the new index.
const counterStep = 1000

// maxPendingWrites is more than the number of writes that are in progress at any time.
const maxPendingWrites = 1000

// ErrIncomplete means that a recovery would lose more than the last seconds.
var ErrIncomplete = errors.New("the journal is incomplete")

// ErrMayBeNewer means that the old index may have changes that a recovery would undo.
var ErrMayBeNewer = errors.New("the index was restored or has lost writes, but may be newer than the journal")

var errNoJournal = errors.New("no segment of a journal can be read: are the data services running?")

// Options are the operator's choices for a recovery, and where it reports while it runs.
type Options struct {
	AcceptLoss  bool // go on although the journal is incomplete
	AcceptOlder bool // go on although the journal may be older than the index
	KeepPublic  bool // do not make public buckets private

	Progress func(format string, args ...any)
	Log      *slog.Logger
}

// Recovery rebuilds an index. Its exported fields say what it has found and done.
type Recovery struct {
	Store        string    `json:"store"`
	Needed       bool      `json:"needed"`       // the index is lost or outdated
	DataServices int       `json:"dataServices"` // how many have responded
	Segment      int64     `json:"segment"`      // number of the newest; 0 if there is no journal
	Segments     int       `json:"segments"`
	Bytes        int64     `json:"bytes"`
	Complete     time.Time `json:"complete"`

	Unreadable []string  `json:"unreadable"` // an error text for each unreadable segment
	Changes    int       `json:"changes"`    // how many changes were replayed
	Gaps       int       `json:"gaps"`       // how many missing versions got a tombstone
	Versions   []Readded `json:"versions"`   // versions that only the old index had
	Buckets    []string  `json:"buckets"`    // buckets that were kept because of the old index
	Undeleted  int       `json:"undeleted"`  // how many documents Undelete has brought back
	Index      string    `json:"index"`      // the new one, once it has the store's name
	OldIndex   string    `json:"oldIndex"`   // kept for the operator, or ""

	Losses         []Loss   `json:"losses"`
	MoreLosses     int      `json:"moreLosses"`     // how many are only in the log
	LeftOutBuckets []string `json:"leftOutBuckets"` // only the old index has them
	MissingBuckets []string `json:"missingBuckets"` // Undelete has brought back only their objects
	HasDamaged     bool     `json:"hasDamaged"`     // the old index has unreadable documents
	Silent         []string `json:"silent"`         // data services that may have a newer pointer
	MovedOn        bool     `json:"movedOn"`        // the store has gone on with another index

	Private  []Access `json:"private"`  // buckets that were made private, and what they allowed
	Public   []Access `json:"public"`   // buckets that stay public
	Expiring []string `json:"expiring"` // buckets whose lifecycle rules are now held

	Locks         []KeptLock `json:"locks"`
	MoreLocks     int        `json:"moreLocks"`     // how many are only in the log
	LockedBuckets []string   `json:"lockedBuckets"` // only the old index had their object lock

	UndeletedAccounts bool `json:"undeletedAccounts"` // Undelete has brought back their document

	Comparison *Comparison `json:"comparison"` // nil unless Compare has found an old index

	disks    *Disks
	metadata *es.Client
	options  Options
	newest   segment
	old      es.State     // of the index that has the store's name; the zero value if there is none
	newMeta  es.IndexMeta // the store, the epoch and the format of the new index
	counter  es.Counter   // of the new index

	readSegment readFunc          // set by Run and Compare
	clocks      *clock.Comparison // nil until the time has to decide between two locks

	hasNewestCounter bool     // the counter in the old index shows no rollback
	mixedBuckets     []string // they have got versions of another bucket with their name
}

// Run fills a new index, and gives it the store's name last. So it can be killed and run again.
// Unless the options accept that, it stops before that last step with ErrIncomplete if something is
// missing, or with ErrMayBeNewer.
func (r *Recovery) Run(ctx context.Context) error {
	if err := r.checkReplaceable(ctx); err != nil {
		return err
	}

	r.readSegment = r.newest.readAhead(ctx, r.disks.readSegment)
	if err := r.checkReadable(ctx); err != nil {
		return err
	}

	// CreateStaging comes first, because it stops another recovery that is still reading the old
	// index.
	numShards := len(r.newest.Cursors)
	staging, err := r.metadata.Indices().CreateStaging(ctx, r.newMeta, numShards, r.old.Name)
	if err != nil {
		return err
	}
	old, err := r.retireOldIndex(ctx)
	if err != nil {
		return err
	}

	replayed, err := r.replay(ctx, staging)
	if err != nil {
		return err
	}
	if err := r.checkComplete(); err != nil {
		return err
	}

	if err := r.fillGaps(ctx, staging, replayed); err != nil {
		return err
	}
	if old != nil {
		if err := r.merge(ctx, old, staging); err != nil {
			return err
		}
	}

	if err := r.secureBuckets(ctx, staging); err != nil {
		return err
	}
	if err := r.checkEnd(ctx, staging); err != nil {
		return err
	}

	if err := r.setCounter(ctx, staging); err != nil {
		return err
	}
	if err := r.metadata.Indices().Publish(ctx, staging, r.old.Name); err != nil {
		return err
	}
	r.Index = staging.Indices().Name()

	// Until now the index was marked as staging, so that another recovery would delete it, and only
	// one of the two could publish its index.
	if err := staging.Indices().SetMeta(ctx, r.newMeta); err != nil {
		return err
	}
	return r.metadata.Indices().PrepareUpgrade(ctx) // for the other indices
}

// replay writes the changes of all segments to the new index, oldest first. It returns the segments
// that it could read.
func (r *Recovery) replay(ctx context.Context, staging *es.Client) ([]es.Blob, error) {
	var replayed []es.Blob
	for i, blob := range r.newest.all() {
		s, err := r.readSegment(ctx, blob)
		if err != nil {
			if isFatal(ctx, err) {
				return nil, err
			}
			r.Unreadable = append(r.Unreadable, err.Error())
			continue
		}

		if err := staging.Indices().Apply(ctx, s.changes); err != nil {
			return nil, err
		}

		replayed = append(replayed, blob)
		r.Changes += len(s.changes)
		r.options.Progress("replaying segment %d of %d", i+1, r.Segments)
	}
	return replayed, nil
}

// isFatal reports whether the command must stop after err, whatever the operator accepts.
func isFatal(ctx context.Context, err error) bool {
	return err != nil && (ctx.Err() != nil || errors.Is(err, es.ErrTooNew))
}

// checkComplete returns ErrIncomplete if the replay has missed something, unless the operator
// accepts that.
func (r *Recovery) checkComplete() error {
	if r.IsIncomplete() && !r.options.AcceptLoss {
		return ErrIncomplete
	}
	return nil
}

// IsIncomplete reports whether the journal is known to lack more than its last changes.
func (r *Recovery) IsIncomplete() bool {
	return len(r.Unreadable) > 0 || r.Complete.IsZero()
}

// checkReadable returns ErrIncomplete early if there is an old index. The operator may prefer that
// index to an incomplete journal, so it must not be retired before all segments were read once.
func (r *Recovery) checkReadable(ctx context.Context) error {
	if r.options.AcceptLoss || !r.hasOldIndex() {
		return nil
	}

	for i, blob := range r.newest.all() {
		r.options.Progress("checking segment %d of %d", i+1, r.Segments)
		_, err := r.readSegment(ctx, blob)
		if isFatal(ctx, err) {
			return err
		}
		if err != nil {
			return fmt.Errorf("%w (%w)", ErrIncomplete, err)
		}
	}
	return r.checkComplete()
}

// fillGaps adds tombstones, placeholders that keep a number in use, for lost versions that have a
// successor. The writer reads the shards of the index one after the other, so the last segment may
// have version 8, but not version 7. The other segments can have gaps only if the journal is
// incomplete.
func (r *Recovery) fillGaps(ctx context.Context, staging *es.Client, replayed []es.Blob) error {
	toCheck := r.mayHaveGaps(replayed)
	for i, blob := range toCheck {
		r.options.Progress("looking for gaps in segment %d of %d", i+1, len(toCheck))
		s, err := r.readSegment(ctx, blob)
		if err != nil {
			return err
		}

		filled, err := staging.Indices().FillGaps(ctx, s.changes, r.maxVersion())
		r.Gaps += filled
		if err != nil {
			return err
		}
	}

	return staging.RefreshVersions(ctx)
}

// maxVersion returns a limit for the number of any version. No object can have more versions than
// the index has had writes.
func (r *Recovery) maxVersion() int64 {
	writes := int64(r.Changes) + maxPendingWrites
	for _, last := range slices.Concat(r.newest.Cursors, r.old.Highest) {
		writes += last + 1
	}
	return writes
}

// mayHaveGaps returns those of the replayed segments that fillGaps must check.
func (r *Recovery) mayHaveGaps(replayed []es.Blob) []es.Blob {
	isComplete := len(r.Unreadable) == 0 && r.newest.Complete.Equal(r.newest.Time)
	if isComplete {
		return lastOf(replayed, 1)
	}
	return replayed
}

// checkReplaceable returns an error if the journal should not replace the index.
func (r *Recovery) checkReplaceable(ctx context.Context) error {
	if r.newest.Number == 0 {
		return errNoJournal
	}

	if r.MayBeNewer() && !r.options.AcceptOlder {
		return ErrMayBeNewer
	}

	if r.oldIsOfOtherStore() {
		// The old index may be replaced only if it is empty, so fail at its first version.
		oldClient := r.metadata.Indices().WithIndex(r.old.Name)
		return oldClient.Each(ctx, "", func(es.Metadata) error {
			return fmt.Errorf("index %s has versions of another store: "+
				"check ES_SERVER and ES_INDEX, or recover into an empty Elasticsearch", r.old.Name)
		})
	}
	return nil
}

// MayBeNewer reports whether the old index may have changes from after the journal's end. It may
// have been moved to another Elasticsearch, or have lost only a part of its writes.
func (r *Recovery) MayBeNewer() bool {
	if r.hasNewestCounter {
		return true
	}
	if !r.hasOldIndex() || !r.hasLostShard() {
		return false
	}

	// The lost shard has held the counter.
	for shard, cursor := range r.newest.Cursors {
		if r.keepsHistory(shard) && r.old.Highest[shard] > cursor {
			return true
		}
	}
	return false
}

// hasOldIndex reports whether there is an old index, and it belongs to this store.
func (r *Recovery) hasOldIndex() bool {
	return r.old.Name != "" && r.old.Store == r.newMeta.Store
}

// oldIsOfOtherStore reports whether the old index belongs to another store. For example, a service
// may have found Elasticsearch empty, and have begun a new store.
func (r *Recovery) oldIsOfOtherStore() bool {
	return r.old.Store != "" && r.old.Store != r.newMeta.Store
}

// Find looks at the journal and the index of a store, and decides whether a recovery is needed. It
// changes nothing.
func Find(ctx context.Context, disks *Disks, metadata *es.Client, store string, options Options) (*Recovery, error) {
	pointers, err := disks.readPointers(ctx)
	if err != nil {
		return nil, err
	}
	diskCounters, err := disks.readCounters(ctx)
	if err != nil {
		return nil, err
	}

	droppedErr := disks.dropUnconfirmed(ctx, pointers)
	if errors.Is(droppedErr, es.ErrTooNew) {
		return nil, droppedErr
	}
	newest, unreadable, err := disks.readNewest(ctx, pointers)
	if err != nil {
		return nil, err
	}
	if droppedErr != nil {
		// The pointer may be right, and the other data services that have it may be down.
		unreadable = append(unreadable, droppedErr.Error())
	}

	r := &Recovery{
		Store:        store,
		DataServices: len(pointers),
		Segment:      newest.Number,
		Segments:     len(newest.all()),
		Bytes:        totalSize(newest.all()),
		Complete:     newest.Complete,
		Unreadable:   unreadable,
		disks:        disks,
		metadata:     metadata,
		options:      options,
		newest:       newest,
	}

	indexCounter, err := r.loadOldIndex(ctx)
	isLost := errors.Is(err, es.ErrLost)
	if err != nil && !isLost {
		return nil, err
	}

	r.examineOldIndex(highestPointer(pointers), diskCounters, indexCounter, isLost)
	return r, nil
}

// readCounters returns the counters of the data services that respond, by address.
func (d *Disks) readCounters(ctx context.Context) (map[string]int64, error) {
	return fanOut(d, "read the counter", func(address string) (int64, error) {
		return d.dataClient.Counter(ctx, address)
	})
}

// examineOldIndex compares the index with the newest pointer and the counters of the data services.
// It decides whether a recovery is needed, and chooses the next epoch.
func (r *Recovery) examineOldIndex(head Head, diskCounters map[string]int64, indexCounter es.Counter, isLost bool) {
	onDisks := max(es.ConfirmedCounter(diskCounters), head.Epoch)
	epoch := max(onDisks, indexCounter.Value, r.old.Epoch) + counterStep
	r.counter = es.Counter{Value: onDisks, Recovered: &es.Recovered{Segment: head.Number, Epoch: epoch}}

	// The index records only the part of the store's ID after the last slash.
	lastSlash := strings.LastIndex(r.Store, "/")
	storeID := r.Store[lastSlash+1:]
	r.newMeta = es.IndexMeta{Store: storeID, Format: format.Current, Epoch: epoch}

	isBehind := indexCounter.Value < onDisks || head.hasMovedOn(indexCounter)
	r.hasNewestCounter = !isLost && r.old.Store == storeID && !isBehind

	// A recovery is needed whenever a service would refuse the index.
	counterErr := indexCounter.Check(diskCounters)
	journalErr := head.follow(r.old)
	r.Needed = !r.hasNewestCounter || counterErr != nil || journalErr != nil
}

// loadOldIndex sets r.old to the state of the index that has the store's name now. It returns the
// counter in that index. The error wraps es.ErrLost if there is no index.
func (r *Recovery) loadOldIndex(ctx context.Context) (es.Counter, error) {
	var err error
	r.old, err = r.metadata.Indices().State(ctx)
	if err != nil {
		return es.Counter{}, err
	}

	oldClient := r.metadata.Indices().WithIndex(r.old.Name)
	return oldClient.Counter().Load(ctx)
}

// AcceptRollback declares the outdated index valid. Its new epoch makes the journal begin again
// with a checkpoint, a copy of all documents.
func (r *Recovery) AcceptRollback(ctx context.Context) error {
	if !r.hasOldIndex() {
		return errors.New("Elasticsearch has no index of this store, so there is no rollback to accept")
	}
	if err := r.metadata.Indices().EnsureAuxiliary(ctx); err != nil {
		return err
	}

	oldClient := r.metadata.Indices().WithIndex(r.old.Name)
	if err := oldClient.Indices().UnblockWrites(ctx); err != nil {
		return err
	}
	if err := r.metadata.Indices().PrepareUpgrade(ctx); err != nil {
		return err
	}
	if err := r.fillGapsOfOldIndex(ctx, oldClient); err != nil {
		return err
	}
	if err := r.secureBuckets(ctx, oldClient); err != nil {
		return err
	}
	if err := r.setCounter(ctx, oldClient); err != nil {
		return err
	}

	r.Index = r.old.Name
	r.newMeta.Accepted = true
	return oldClient.Indices().SetMeta(ctx, r.newMeta)
}

// fillGapsOfOldIndex is like fillGaps, for an index that stays. One shard may have gone back further
// than another. A PUT would then take a free number below the newest version, and stay hidden.
func (r *Recovery) fillGapsOfOldIndex(ctx context.Context, oldClient *es.Client) error {
	if len(r.old.Histories) == 1 {
		return nil
	}

	return r.old.EachPage(ctx, func(_ int, page []es.Change) error {
		r.options.Progress("looking for gaps, at %q", page[0].ID)
		filled, err := oldClient.Indices().FillGaps(ctx, page, r.maxVersion())
		r.Gaps += filled
		return err
	})
}

// setCounter gives an index the counter that the disks had when the recovery began. So API services
// accept the index, unless another index has raised the counter since then.
func (r *Recovery) setCounter(ctx context.Context, indexClient *es.Client) error {
	document := indexClient.Counter()
	if _, err := document.Load(ctx); err != nil {
		return fmt.Errorf("read the counter: %w", err)
	}
	if err := document.Save(ctx, r.counter); err != nil {
		return fmt.Errorf("set the counter: %w", err)
	}
	return nil
}
