package journal

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strconv"

	"gostore/chapter12/blobs/leases"
	"gostore/chapter12/es"
	"gostore/chapter12/rs"
	"gostore/common/hash"
)

// The journal is stored as blobs, its segments. A blob that no document names is an orphan, and the
// garbage collector removes it. So the journal is an object, in an index of its own that is not
// journaled. Version N lists segment N and the earlier ones as its pieces, the blobs that it
// consists of. To name a segment is to create that version.
//
// If two writers try, only one gets the number. And maintenance repairs, scans and moves the
// segments like the pieces of any other object.

// Name is the name of the object whose pieces are the segments.
const Name = "(journal)"

// readAttempts is how many rounds of the Writer try to read the newest segment before it counts as
// lost.
const readAttempts = 5

// IDs of documents in the store's main index. A tombstone is a document that lists blobs which were
// given up on purpose.
const (
	droppedPrefix  = "dropped:"  // tombstones for segments that a checkpoint (a full copy) has replaced
	absorbedPrefix = "absorbed:" // tombstones for small segments that a later one has absorbed
	unnamedPrefix  = "unnamed:"  // tombstones for the segments of failed rounds
)

// addSegment stores a segment, sets s.Blob, and names it. It returns es.ErrExists if another writer
// has taken the number.
func (w *Writer) addSegment(ctx context.Context, s *segment) error {
	if err := w.tombstoneUnnamed(ctx); err != nil {
		return err
	}

	content, err := s.encode()
	if err != nil {
		return err
	}

	s.Blob = es.Blob{Hash: hash.Of(content), Size: int64(len(content))}
	hasShards, err := w.Disks.storeSegment(ctx, s.Blob, content, s.reserve())
	if err != nil {
		if hasShards {
			w.abandon(ctx, s.Blob)
		}
		return err
	}

	// Reuse takes a lease, which protects the shards from the collector for a while, until the
	// segment has its name. Reuse needs no client of Elasticsearch, hence the nil.
	leaseClient := leases.New(w.Disks.locator, w.Disks.dataServices.Live, w.Disks.dataClient, nil)
	err = leaseClient.Reuse(ctx, []es.Blob{s.Blob}, func(ctx context.Context) error {
		return w.nameSegment(ctx, *s)
	})
	if err != nil {
		w.abandon(ctx, s.Blob)
		return err
	}
	return nil
}

// nameSegment creates the version of the journal that lists s and the segments before it.
func (w *Writer) nameSegment(ctx context.Context, s segment) error {
	head, _ := json.Marshal(s.Head) // never fails
	pieces := s.named()

	return w.Metadata.Indices().Segments().Create(ctx, es.Metadata{
		Name:    Name,
		Version: s.Number,
		Meta:    map[string]string{"head": string(head), "absorbed": strconv.Itoa(len(s.Absorbed))},
		Pieces:  len(pieces),
		Blobs:   pieces,
	})
}

// abandon gives up a segment that has shards on the disks, but will get no name. It writes the
// tombstone immediately, because an idle store may not add another segment for a long time.
func (w *Writer) abandon(ctx context.Context, blob es.Blob) {
	w.unnamed = blob
	_ = w.tombstoneUnnamed(ctx) // after a failure, the next addSegment tries again
}

// tombstoneUnnamed adds a tombstone for w.unnamed, if it is set. That tells the collector to expect
// this orphan. The collector stops if it finds many unexpected orphans.
func (w *Writer) tombstoneUnnamed(ctx context.Context) error {
	if w.unnamed == (es.Blob{}) {
		return nil
	}

	id := unnamedPrefix + w.unnamed.Hash.Hex()
	if err := w.Metadata.Indices().AddTombstone(ctx, id, []es.Blob{w.unnamed}); err != nil {
		return err
	}

	// Write to the journal's index too, so that no more segments are stored while either index
	// refuses writes.
	segmentsClient := w.Metadata.Indices().Segments()
	if err := segmentsClient.Indices().AddTombstone(ctx, unnamedPrefix, nil); err != nil {
		return err
	}

	w.unnamed = es.Blob{}
	return nil
}

// findNewest returns the newest segment, usually without its changes. It makes sure that a document
// names it, and that the pointers on the data services have reached it. A pointer is the Head of
// the newest segment that a data service knows. A recovered index is adopted first.
//
// isForked means that a data service points to another segment with the same number, because that
// data service was down during a recovery.
func (w *Writer) findNewest(ctx context.Context) (newest segment, isForked bool, err error) {
	if err := w.Metadata.Ready(ctx); err != nil {
		return segment{}, false, err
	}

	// Read the pointers first, because another writer names a segment before it points to it.
	pointers, err := w.Disks.readPointers(ctx)
	if err != nil {
		return segment{}, false, err
	}
	_ = w.Disks.dropUnconfirmed(ctx, pointers) // one disk must not stop the journal
	highest := highestPointer(pointers)

	if err := w.adoptIfRecovered(ctx, highest); err != nil {
		return segment{}, false, err
	}

	newest, err = w.newestNamed(ctx)
	if err != nil {
		return segment{}, false, err
	}

	if newest.Number < highest.Number {
		// The documents were lost, or have gone back in time.
		newest, err = w.readOrGiveUp(ctx, pointers, highest)
		if err != nil {
			return segment{}, false, err
		}
		if err := w.nameSegment(ctx, newest); err != nil {
			return segment{}, false, err
		}
	}

	if err := w.Disks.advancePointers(ctx, newest.Head, pointers); err != nil {
		return segment{}, false, err
	}

	return newest, hasFork(pointers, newest.Head), nil
}

// hasFork reports whether a pointer leads to another segment with the number of newest.
func hasFork(pointers map[string]Head, newest Head) bool {
	for _, pointer := range pointers {
		if pointer.Number == newest.Number && pointer.Blob != newest.Blob {
			return true
		}
	}
	return false
}

// newestNamed returns the newest segment that a document names, or the zero value. It creates the
// journal's index if that is missing.
func (w *Writer) newestNamed(ctx context.Context) (segment, error) {
	if err := w.Metadata.Indices().OpenSegments(ctx); err != nil {
		return segment{}, err
	}

	var newest segment
	err := w.eachNamed(ctx, func(s segment) error {
		newest = s
		return nil
	})
	if err != nil {
		return segment{}, err
	}
	return newest, nil
}

// readOrGiveUp returns the newest segment that the pointers lead to, or an error if that cannot be
// read. After readAttempts such calls, and if enough data services respond, it marks that segment
// as lost instead, so that the journal gets a new checkpoint.
func (w *Writer) readOrGiveUp(ctx context.Context, pointers map[string]Head, highest Head) (segment, error) {
	s, unreadable, err := w.Disks.readNewest(ctx, pointers)
	if err != nil {
		return segment{}, err
	}

	if s.Number < highest.Number {
		// Do not give up too early: the data services with its shards may return.
		w.failedReads++
		isLastAttempt := w.failedReads%readAttempts == 0
		if !isLastAttempt || len(pointers) < rs.DataShards {
			return segment{}, fmt.Errorf("cannot read %s", unreadable)
		}

		s = segment{Head: highest, Earlier: s.all()}
		s.markLost(math.MaxInt) // the lost segment comes after all others
	}
	return s, nil
}

// eachNamed calls do with the segment that each version of the journal names, oldest first and
// without its changes. Usually there is only one.
func (w *Writer) eachNamed(ctx context.Context, do func(segment) error) error {
	segmentsClient := w.Metadata.Indices().Segments()

	return segmentsClient.Each(ctx, Name, func(version es.Metadata) error {
		pieces, err := segmentsClient.Blobs(ctx, version)
		if err != nil {
			return err
		}

		s, ok := parseNamed(version, pieces)
		if !ok {
			return fmt.Errorf("version %d of the journal is damaged: delete the index %s",
				version.Version, segmentsClient.Indices().Name())
		}
		return do(s)
	})
}

// parseNamed is the reverse of nameSegment. It returns false if the version is damaged.
func parseNamed(version es.Metadata, pieces []es.Blob) (segment, bool) {
	var s segment
	if err := json.Unmarshal([]byte(version.Meta["head"]), &s.Head); err != nil {
		return segment{}, false
	}

	absorbed, _ := strconv.Atoi(version.Meta["absorbed"]) // 0 if it is missing
	if absorbed < 0 || absorbed > len(pieces)-s.Checkpoint {
		return segment{}, false
	}

	if len(pieces) > absorbed {
		s.Absorbed = pieces[:absorbed]
		s.Earlier = pieces[absorbed : len(pieces)-1] // the last piece is s itself
	}
	return s, s.positionsFit()
}

// releaseOlder removes the journal's versions before newest, which the pointers must have reached.
// Segments that only those versions list become orphans.
func (w *Writer) releaseOlder(ctx context.Context, newest segment) error {
	return w.eachNamed(ctx, func(old segment) error {
		dropped, isReplaced := newest.replaces(old)
		if !isReplaced {
			return nil
		}

		if err := w.addTombstone(ctx, droppedPrefix+old.Blob.Hash.Hex(), dropped); err != nil {
			return err
		}
		if err := w.addTombstone(ctx, absorbedPrefix+old.Blob.Hash.Hex(), old.Absorbed); err != nil {
			return err
		}

		version := es.Metadata{Name: Name, Version: old.Number}
		return w.Metadata.Indices().Segments().RemoveVersions(ctx, version)
	})
}

// replaces reports whether s is newer than old. If so, it also returns the segments that a recovery
// from old needs, but that s no longer names.
func (s *segment) replaces(old segment) (dropped []es.Blob, ok bool) {
	if old.Number >= s.Number {
		return nil, false
	}

	isNeeded := map[es.Blob]bool{}
	for _, blob := range s.named() {
		isNeeded[blob] = true
	}

	dropped = slices.DeleteFunc(old.all(), func(blob es.Blob) bool { return isNeeded[blob] })
	return dropped, true
}

// addTombstone tells the collector to expect these orphans, if there are any. The tombstone goes
// into the main index, so that it survives a recovery.
func (w *Writer) addTombstone(ctx context.Context, id string, orphans []es.Blob) error {
	if len(orphans) == 0 {
		return nil
	}
	return w.Metadata.Indices().AddTombstone(ctx, id, orphans)
}

// explainAbsorbed adds to s the tombstone that releaseOlder will write for the segments that
// previous has absorbed. So that tombstone needs no segment of its own.
func (s *segment) explainAbsorbed(previous segment) {
	if len(previous.Absorbed) > 0 {
		id := absorbedPrefix + previous.Blob.Hash.Hex()
		s.changes = append(s.changes, es.TombstoneChange(id, previous.Absorbed))
	}
}
