// Package journal keeps a log of the index in the store itself, and rebuilds the index from it.
//
// Every two seconds a Writer reads the documents that have changed, and stores them as a blob: a segment. Each segment
// lists the earlier ones, and each data service has a pointer to the newest. Recovery follows the pointer, and replays
// the segments in order.
//
// The list must not grow forever. So from time to time the writer also copies the documents that have not changed, some
// into each segment. These segments are a checkpoint. When it is complete, the ones before it are dropped.
package journal

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"gostore/chapter12/es"
)

const (
	// format is the version of the segments' format. docs/format.md describes it.
	format = 1
	// maxSince is how many segments may follow a checkpoint.
	maxSince = 1000
	// minSince is how many bytes may always follow it. Otherwise a tiny store would write nothing but checkpoints.
	minSince = 64 << 10
)

// Head describes the journal as of one segment. It is all that a writer needs to continue.
type Head struct {
	Number   int64     `json:"number"`
	Blob     es.Blob   `json:"blob,omitzero"`     // of this segment
	Previous es.Blob   `json:"previous,omitzero"` // has the list too, in case this segment is lost
	Time     time.Time `json:"time"`              // when the writer began to read
	Complete time.Time `json:"complete"`          // the journal has all changes before this time; may be zero

	Epoch     int64    `json:"epoch"` // see es.State for these two
	Histories []string `json:"histories"`
	Cursors   []int64  `json:"cursors"` // by shard: the _seq_no after which the next changes begin

	Checkpoint int   `json:"checkpoint"` // the first so many segments; 0 if the journal may lack old documents
	Copy       *Copy `json:"copy,omitempty"`
}

// Copy is a checkpoint in progress.
type Copy struct {
	First   int     `json:"first"`   // position of its first segment in the list
	Cursors []int64 `json:"cursors"` // by shard
	Ends    []int64 `json:"ends"`    // documents after these are changes, so they need no copy
}

// follow makes h continue in an index. It returns es.ErrOutdated if that may lack something that the journal has.
// After a recovery or a split, h begins anew at the settled numbers, without a checkpoint.
func (h *Head) follow(index es.State) error {
	hasReached := func(highest, cursor int64) bool { return highest >= cursor }
	switch {
	case index.Outdated || index.Epoch < h.Epoch:
		return es.ErrOutdated
	case index.Epoch > h.Epoch || len(index.Histories) > len(h.Histories): // recovered, split, or new
		h.Epoch, h.Histories, h.Cursors = index.Epoch, index.Histories, slices.Clone(index.GlobalCheckpoints)
		h.Checkpoint, h.Copy = 0, nil
	case !slices.Equal(index.Histories, h.Histories) || !slices.EqualFunc(index.Highest, h.Cursors, hasReached):
		return es.ErrOutdated
	}
	return nil
}

// needsCheckpoint reports whether a new checkpoint should begin after these segments.
func (h *Head) needsCheckpoint(segments []es.Blob) bool {
	if h.Copy != nil {
		return false
	}
	checkpoint, since := segments[:h.Checkpoint], segments[h.Checkpoint:]
	return len(checkpoint) == 0 || len(since) >= maxSince || size(since) > max(size(checkpoint), minSince)
}

// lose notes that the segment at a position in the list is lost. Only a checkpoint after it can make up for that.
func (h *Head) lose(position int) {
	if h.Checkpoint, h.Complete = 0, (time.Time{}); h.Copy != nil && h.Copy.First <= position {
		h.Copy = nil
	}
}

func size(segments []es.Blob) (bytes int64) {
	for _, b := range segments {
		bytes += b.Size
	}
	return bytes
}

// segment is stored as lines of JSON: the exported fields, and then one line for each change.
type segment struct {
	Format int    `json:"format"`
	Salt   string `json:"salt"` // random, so that no client can upload the same bytes, or guess their hash
	Head
	Earlier []es.Blob `json:"earlier"` // the checkpoint and all segments since, oldest first

	changes []es.Change
	bytes   int // of the changes
}

// all returns the segments that a recovery needs, including s.
func (s *segment) all() []es.Blob {
	if s.Number == 0 {
		return nil
	}
	return append(slices.Clip(s.Earlier), s.Blob)
}

func (s *segment) encode() ([]byte, error) {
	var content bytes.Buffer
	lines := json.NewEncoder(&content)
	err := lines.Encode(s)
	for i := 0; i < len(s.changes) && err == nil; i++ {
		err = lines.Encode(s.changes[i])
	}
	return content.Bytes(), err
}

func decode(content []byte) (s segment, err error) {
	lines := json.NewDecoder(bytes.NewReader(content))
	if err = lines.Decode(&s); err == nil && s.Format != format {
		err = fmt.Errorf("the segment has format %d, want %d", s.Format, format)
	}
	for err == nil && lines.More() {
		var change es.Change
		err = lines.Decode(&change)
		s.changes = append(s.changes, change)
	}
	return s, err
}
