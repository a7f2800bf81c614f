package journal

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"

	"gostore/chapter12/apiservice/leases"
	"gostore/chapter12/es"
	"gostore/chapter12/rs"
	"gostore/common/hash"
)

// A blob that no document names is an orphan. So the journal is an object, in an index of its own that is not
// journaled. Version N lists segment N and the earlier ones as its pieces. Of two writers, one gets the number. And
// maintenance repairs, scans and moves the segments like the pieces of any other object.

// Name is the name of that object.
const Name = "(journal)"

// readAttempts is how many rounds try to read the newest segment before it counts as lost.
const readAttempts = 5

// IDs of documents in the index of the versions.
const counterID, droppedPrefix, unnamedPrefix = "counter", "dropped:", "unnamed:"

// add stores a segment, leases it, and names it. It returns es.ErrExists if another writer has taken the number.
func (w *Writer) add(ctx context.Context, s *segment) error {
	content, err := s.encode()
	if err := cmp.Or(err, w.explainUnnamed(ctx)); err != nil {
		return err
	}
	s.Blob = es.Blob{Hash: hash.Of(content), Size: int64(len(content))}
	isStored, err := w.Disks.store(ctx, s.Blob, content)
	if err == nil {
		leased := leases.New(w.Disks.locator, w.Disks.dataServices.Live, w.Disks.dataClient, nil)
		err = leased.Reuse(ctx, []es.Blob{s.Blob}, func(ctx context.Context) error { return w.name(ctx, *s) })
	}
	if err != nil && isStored {
		w.unnamed = s.Blob
	}
	return cmp.Or(err, w.explainUnnamed(ctx))
}

func (w *Writer) name(ctx context.Context, s segment) error {
	head, _ := json.Marshal(s.Head) // never fails
	return w.Metadata.Indices().Segments().Create(ctx, es.Metadata{
		Name: Name, Version: s.Number, Meta: map[string]string{"head": string(head)}, Pieces: len(s.all()), Blobs: s.all(),
	})
}

// explainUnnamed gives up the segment of a failed round. Many unexplained orphans would stop the collector. It
// writes to both indices, so that no more segments are stored while one of them refuses writes.
func (w *Writer) explainUnnamed(ctx context.Context) (err error) {
	if w.unnamed != (es.Blob{}) {
		err = cmp.Or(w.Metadata.Indices().AddTombstone(ctx, unnamedPrefix+w.unnamed.Hash.Hex(), []es.Blob{w.unnamed}),
			w.Metadata.Indices().Segments().Indices().AddTombstone(ctx, unnamedPrefix, nil))
	}
	if err == nil {
		w.unnamed = es.Blob{}
	}
	return err
}

// newest returns the newest segment, without its changes, once a document names it and the pointers have reached it.
// isForked means that a data service has another segment with that number: it was down during a recovery.
func (w *Writer) newest(ctx context.Context) (s segment, isForked bool, err error) {
	if err := w.Metadata.Ready(ctx); err != nil {
		return s, false, err
	}
	pointers, highest, err := w.Disks.pointers(ctx) // first, because another writer names a segment before it points to it
	if err := cmp.Or(err, w.Metadata.Indices().OpenSegments(ctx)); err != nil {
		return s, false, err
	}
	err = w.eachNamed(ctx, func(named segment) error { s = named; return nil })
	if err == nil && s.Number < highest.Number { // the documents were lost, or have gone back in time
		s, err = w.nameAgain(ctx, pointers, highest)
	}
	if err != nil {
		return s, false, err
	}
	for _, pointer := range pointers {
		isForked = isForked || pointer.Number == s.Number && pointer.Blob != s.Blob
	}
	return s, isForked, w.Disks.advance(ctx, s.Head, pointers)
}

// nameAgain names the segments that the pointers lead to. If the newest is lost, the journal needs a checkpoint.
func (w *Writer) nameAgain(ctx context.Context, pointers map[string]Head, highest Head) (segment, error) {
	s, unreadable := w.Disks.readNewest(ctx, pointers)
	if s.Number < highest.Number {
		if w.unread++; w.unread%readAttempts != 0 || len(pointers) < rs.DataShards { // data services may return
			return s, fmt.Errorf("cannot read %s", unreadable)
		}
		s = segment{Head: highest, Earlier: s.all()}
		s.lose(math.MaxInt)
	}
	return s, w.name(ctx, s)
}

// eachNamed calls do for the versions of the journal, oldest first. Usually there is only one.
func (w *Writer) eachNamed(ctx context.Context, do func(segment) error) error {
	index := w.Metadata.Indices().Segments()
	return index.Each(ctx, Name, func(m es.Metadata) error {
		all, err := index.Blobs(ctx, m)
		s := segment{Earlier: all[:max(len(all)-1, 0)]}
		if err != nil {
			return err
		}
		if json.Unmarshal([]byte(m.Meta["head"]), &s.Head) != nil || s.Checkpoint > len(all) {
			return fmt.Errorf("version %d of the journal is damaged: delete the index %s", m.Version, index.Indices().Name())
		}
		return do(s)
	})
}

// release removes the versions before a segment that the pointers have reached. What only they list becomes an orphan.
// The explanation goes into the journaled index, so that it survives a recovery.
func (w *Writer) release(ctx context.Context, newest segment) error {
	isNeeded := map[es.Blob]bool{}
	for _, b := range newest.all() {
		isNeeded[b] = true
	}
	return w.eachNamed(ctx, func(old segment) error {
		if old.Number >= newest.Number {
			return nil
		}
		if dropped := slices.DeleteFunc(old.all(), func(b es.Blob) bool { return isNeeded[b] }); len(dropped) > 0 {
			if err := w.Metadata.Indices().AddTombstone(ctx, droppedPrefix+old.Blob.Hash.Hex(), dropped); err != nil {
				return err
			}
		}
		return w.Metadata.Indices().Segments().RemoveVersions(ctx, es.Metadata{Name: Name, Version: old.Number})
	})
}
