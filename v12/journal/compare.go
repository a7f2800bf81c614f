package journal

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"gostore/chapter12/es"
	"gostore/chapter12/tenants/buckets"
)

// If the old index still exists, the operator has two choices: the journal wins, or the index
// stays. Either may lack changes that the other has, and no counter says which. So we replay the
// journal into a scratch index, and compare the documents.

// maxExamples limits Undone.Names.
const maxExamples = 10

// Comparison says what each choice would undo.
type Comparison struct {
	JournalWins []Undone `json:"journalWins"`
	IndexStays  []Undone `json:"indexStays"`

	// AddedAgain is how many versions only the index has. They survive if the journal wins, but may
	// get other numbers.
	AddedAgain int `json:"addedAgain"`

	// Doubts say why a choice may undo more than is listed.
	Doubts []string `json:"doubts"`

	// Recommended is a choice that undoes nothing, or "".
	Recommended Side `json:"recommended"`
}

// Side is the journal or the old index.
type Side string

// The two sides. The zero value means neither.
const (
	JournalSide Side = "journal"
	IndexSide   Side = "index"
)

// Undone is the changes of one kind that a choice would undo.
type Undone struct {
	Kind  Kind     `json:"kind"`
	Count int      `json:"count"`
	Names []string `json:"names"` // some of the objects or buckets, if they are known

	// Certain is false if the two sides differ, but it is not known which one is newer.
	Certain bool `json:"certain"`
}

// Kind is a kind of change.
type Kind string

// The kinds of changes that a comparison reports.
const (
	Versions  Kind = "versions"
	Deletions Kind = "deletions" // delete markers, and removals of versions
	Uploads   Kind = "uploads"   // the start, the parts and the end of multipart uploads
	Tags      Kind = "tags"      // of objects
	Accounts  Kind = "accounts"
	Buckets   Kind = "buckets" // their creation, settings and deletion
	Rules     Kind = "rules"   // lifecycle rules
	Quotas    Kind = "quotas"
	Locks     Kind = "locks"    // any change of the lock of a version
	Releases  Kind = "releases" // those that end or shorten it
)

// comparer is the state of one call of Compare.
type comparer struct {
	*Recovery
	result  Comparison
	index   *es.Client // the old one
	scratch *es.Client // has the journal's documents

	indexBuckets   map[string]buckets.Bucket
	journalBuckets map[string]buckets.Bucket
	counterSeqNo   int64    // of the counter in the old index
	damaged        int      // documents
	mixed          []string // the buckets that noteMixedBucket has noted
}

// Compare sets r.Comparison, if there is an old index of this store. It neither changes nor blocks
// that index. Most errors become one of the doubts, because the operator still has to choose.
func (r *Recovery) Compare(ctx context.Context) error {
	if !r.hasOldIndex() {
		return nil
	}

	c := &comparer{Recovery: r, index: r.metadata.Indices().WithIndex(r.old.Name)}
	err := c.run(ctx)
	if isFatal(ctx, err) {
		return err
	}

	c.result.Doubts = c.doubts(err)
	c.result.Recommended = c.result.harmlessChoice()
	r.Comparison = &c.result
	return nil
}

// harmlessChoice returns a choice that is known to undo nothing, or "". If both are, it prefers the
// index, because that is quick and keeps all version IDs.
func (c *Comparison) harmlessChoice() Side {
	switch {
	case len(c.Doubts) > 0:
		return ""
	case len(c.IndexStays) == 0:
		return IndexSide
	case len(c.JournalWins) == 0:
		return JournalSide
	}
	return ""
}

// run fills the scratch index, and compares it with the old one.
func (c *comparer) run(ctx context.Context) error {
	var err error
	c.scratch, err = c.metadata.Indices().CreateScratch(ctx, len(c.old.Histories))
	if err != nil {
		return err
	}
	defer c.deleteScratch(context.WithoutCancel(ctx))

	c.readSegment = c.newest.readAhead(ctx, c.disks.readSegment)
	if _, err := c.replay(ctx, c.scratch); err != nil {
		return err
	}
	if err := c.compareIndices(ctx); err != nil {
		return err
	}
	return c.checkEnd(ctx, c.scratch)
}

func (c *comparer) deleteScratch(ctx context.Context) {
	if err := c.metadata.Indices().DeleteScratch(ctx, c.scratch); err != nil {
		c.options.Log.Warn("cannot delete the scratch index", "index", c.scratch.Indices().Name(), "error", err)
	}
}

// doubts returns the reasons why the comparison may have missed something. err is its error, or nil.
func (c *comparer) doubts(err error) []string {
	var doubts []string
	if err != nil {
		doubts = append(doubts, fmt.Sprintf("the comparison has failed: %v", err))
	}
	if c.IsIncomplete() {
		doubts = append(doubts, ErrIncomplete.Error())
	}
	if len(c.Silent) > 0 || c.MovedOn {
		doubts = append(doubts, "the journal may have changes that were not compared")
	}
	if c.damaged > 0 {
		doubts = append(doubts, fmt.Sprintf("damaged documents, which standard error lists: %d", c.damaged))
	}
	return doubts
}

// compareIndices first goes through the documents of the old index, and then through those that
// only the journal has.
func (c *comparer) compareIndices(ctx context.Context) error {
	if err := c.loadSettings(ctx); err != nil {
		return err
	}

	err := c.old.EachPage(ctx, func(shard int, page []es.Change) error {
		return c.compareIndexPage(ctx, shard, page)
	})
	if err != nil {
		return err
	}

	journaled, err := c.scratch.Indices().State(ctx)
	if err != nil {
		return err
	}
	return journaled.EachPage(ctx, func(_ int, page []es.Change) error {
		return c.compareJournalPage(ctx, page)
	})
}

// compareIndexPage compares documents in one shard of the old index with those of the journal.
func (c *comparer) compareIndexPage(ctx context.Context, shard int, page []es.Change) error {
	c.options.Progress("comparing the index with the journal, at %q", page[0].ID)
	journaled, err := c.scratch.Indices().Existing(ctx, page)
	if err != nil {
		return err
	}

	for _, indexed := range page {
		both := pair{id: indexed.ID, journaled: journaled[indexed.ID].Source, indexed: indexed.Source, shard: shard}
		if err := c.compareDocuments(ctx, both); err != nil {
			return err
		}
	}
	return nil
}

// compareJournalPage notes those documents of the journal that the old index lacks.
func (c *comparer) compareJournalPage(ctx context.Context, page []es.Change) error {
	c.options.Progress("comparing the journal with the index, at %q", page[0].ID)
	indexed, err := c.index.Indices().Existing(ctx, page)
	if err != nil {
		return err
	}

	for _, journaled := range page {
		if _, wasCompared := indexed[journaled.ID]; wasCompared {
			continue
		}
		if err := c.compareDocuments(ctx, pair{id: journaled.ID, journaled: journaled.Source}); err != nil {
			return err
		}
	}
	return nil
}

// pair is what the two sides have under one ID.
type pair struct {
	id        string
	journaled []byte // JSON, or nil
	indexed   []byte // JSON, or nil
	shard     int    // of the old index, if that has the document
}

var errDamaged = errors.New("a document is damaged")

// compareDocuments notes what each choice would undo of one document.
func (c *comparer) compareDocuments(ctx context.Context, both pair) error {
	var err error
	if isVersion(es.Change{ID: both.id}) {
		err = c.compareVersions(ctx, both)
	} else {
		err = c.compareSettings(ctx, both)
	}

	if errors.Is(err, errDamaged) {
		c.options.Log.Warn("cannot compare a damaged document", "id", both.id)
		c.damaged++
		return nil
	}
	return err
}

// compareVersions compares two versions with the same name and number. A tombstone comes after its
// version, so only for two locks can there be a doubt which is newer.
func (c *comparer) compareVersions(ctx context.Context, both pair) error {
	journaled, err := versionIn(both.id, both.journaled)
	if err != nil {
		return err
	}
	indexed, err := versionIn(both.id, both.indexed)
	if err != nil {
		return err
	}

	if isLive(journaled) && journaled.Is(indexed) {
		return c.compareLocks(ctx, both, journaled, indexed)
	}

	if isLive(journaled) {
		if isMissing(journaled, indexed, c.newest.Time) {
			c.result.IndexStays = addLoss(c.result.IndexStays, journaled)
		} else if indexed.Removed {
			c.result.JournalWins = addReturn(c.result.JournalWins, journaled)
			return c.compareRemovedLock(ctx, both, journaled, IndexSide)
		}
	}

	if isLive(indexed) {
		if isMissing(indexed, journaled, c.newest.Time) {
			return c.predictMerge(ctx, indexed)
		} else if journaled.Removed {
			c.result.IndexStays = addReturn(c.result.IndexStays, indexed)
			return c.compareRemovedLock(ctx, both, indexed, JournalSide)
		}
	}
	return nil
}

// predictMerge notes what mergeBatch would do with a version that only the old index has.
func (c *comparer) predictMerge(ctx context.Context, version es.Metadata) error {
	if !c.wasLeftBehind(version) {
		c.result.AddedAgain++
		c.noteMixedBucket(version)
		return nil
	}

	isSafe, err := hasCopy(ctx, c.scratch, version)
	if err != nil {
		return err
	}
	if !isSafe {
		c.result.JournalWins = addLoss(c.result.JournalWins, version)
	}
	return nil
}

// versionIn returns the version or tombstone in a document, or the zero value if source is nil.
func versionIn(id string, source []byte) (es.Metadata, error) {
	if source == nil {
		return es.Metadata{}, nil
	}

	version, ok := es.Change{ID: id, Source: source}.Version()
	if !ok {
		return es.Metadata{}, errDamaged
	}
	return version, nil
}

// isLive reports whether version is neither a tombstone nor the zero value.
func isLive(version es.Metadata) bool {
	return version.Version > 0 && !version.Removed
}

// addLoss adds a version that a choice would lose to its list.
func addLoss(list []Undone, version es.Metadata) []Undone {
	switch {
	case isOfUpload(version):
		return addUndone(list, Uploads, true, "")
	case version.Hash == "":
		return addUndone(list, Deletions, true, version.Name)
	}
	return addUndone(list, Versions, true, version.Name)
}

// addReturn adds a removed version that a choice would bring back to its list.
func addReturn(list []Undone, version es.Metadata) []Undone {
	if isOfUpload(version) {
		return addUndone(list, Uploads, true, "")
	}
	return addUndone(list, Deletions, true, version.Name)
}

func isOfUpload(version es.Metadata) bool {
	return strings.HasPrefix(version.Name, buckets.UploadsPrefix) || strings.HasPrefix(version.Name, buckets.PartsPrefix)
}

// addUndone counts a change in a list. name is that of its object or bucket, or "".
func addUndone(list []Undone, kind Kind, certain bool, name string) []Undone {
	i := slices.IndexFunc(list, func(u Undone) bool { return u.Kind == kind && u.Certain == certain })
	if i < 0 {
		i = len(list)
		list = append(list, Undone{Kind: kind, Certain: certain})
	}

	undone := &list[i]
	undone.Count++
	if name != "" && len(undone.Names) < maxExamples && !slices.Contains(undone.Names, name) {
		undone.Names = append(undone.Names, name)
	}
	return list
}
