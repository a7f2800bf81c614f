// Package journal keeps a log of the index in the store itself, and rebuilds the index from it.
//
// Every two seconds a Writer reads the documents that have changed, and stores them as a blob: a
// segment. Each segment lists the earlier ones, and each data service has a pointer to the newest.
// Recovery follows the pointer, and replays the segments in order.
//
// The list must not grow forever. So a segment absorbs small predecessors. And from time to time
// the writer also copies the documents that have not changed, some into each segment. These
// segments are a checkpoint. When it is complete, the ones before it are dropped.
package journal

import (
	"bytes"
	"encoding/json"
	"io"
	"slices"
	"time"

	"gostore/chapter12/es"
)

// minBytesAfter is how many bytes may always follow a checkpoint. Otherwise a tiny store would
// write nothing but checkpoints.
const minBytesAfter = 64 << 10

// Head describes the journal as of one segment. It is all that a writer needs to continue.
// Elasticsearch divides an index into shards, and each shard gives its writes a rising number,
// _seq_no.
type Head struct {
	Format int `json:"format,omitempty"` // pointers of release 1.1.0 lack it

	Number   int64     `json:"number"`
	Blob     es.Blob   `json:"blob,omitzero"`     // of this segment
	Previous es.Blob   `json:"previous,omitzero"` // the segment before, in case this one is lost
	Time     time.Time `json:"time"`              // when the writer began to read
	Complete time.Time `json:"complete"`          // the journal has all changes before this time; may be zero

	Epoch     int64    `json:"epoch"`     // of the index; it rises with every recovery
	Histories []string `json:"histories"` // by shard of the index: an ID that a split or a restore changes
	Cursors   []int64  `json:"cursors"`   // by shard: the _seq_no after which the next changes begin

	// Checkpoint is how many of the oldest segments form the checkpoint. If it is 0, there is none,
	// and the journal may lack old documents.
	Checkpoint int   `json:"checkpoint"`
	Copy       *Copy `json:"copy,omitempty"`
}

// Copy is a checkpoint in progress.
type Copy struct {
	First   int     `json:"first"`   // position of its first segment in the list
	Cursors []int64 `json:"cursors"` // by shard: the _seq_no up to which the documents are copied
	Ends    []int64 `json:"ends"`    // documents after these are changes, so they need no copy
}

// follow checks that the journal can continue in an index. It returns es.ErrOutdated if the index
// may lack something that the journal has. After a recovery, or a split of the index into more
// shards, follow changes h: the cursors move to the writes that are known to be done, and the
// journal needs a new checkpoint. (GlobalCheckpoints is Elasticsearch's term, and unrelated to
// ours.)
func (h *Head) follow(index es.State) error {
	if index.Outdated || index.Epoch < h.Epoch {
		return es.ErrOutdated
	}

	wasRecovered := index.Epoch > h.Epoch
	hasMoreShards := len(index.Histories) > len(h.Histories) // it was split, or the journal is new
	if wasRecovered || hasMoreShards {
		h.Epoch = index.Epoch
		h.Histories = index.Histories
		h.Cursors = slices.Clone(index.GlobalCheckpoints)
		h.Checkpoint = 0
		h.Copy = nil
		return nil
	}

	wasRestored := !slices.Equal(index.Histories, h.Histories)
	if wasRestored || len(index.Highest) != len(h.Cursors) {
		return es.ErrOutdated
	}

	for shard, cursor := range h.Cursors {
		if index.Highest[shard] < cursor {
			return es.ErrOutdated // the shard has lost its last writes
		}
	}
	return nil
}

// needsCheckpoint reports whether a new checkpoint should begin after these segments.
func (h *Head) needsCheckpoint(segments []es.Blob) bool {
	if h.Copy != nil {
		return false // one is in progress
	}
	if h.Checkpoint == 0 {
		return true
	}

	sizes := sizesWithoutLists(segments)
	checkpoint := sum(sizes[:h.Checkpoint])
	after := sum(sizes[h.Checkpoint:])
	return after > max(checkpoint, minBytesAfter)
}

// markLost notes that the segment at a position in the list is lost. The journal is incomplete
// until it has a new checkpoint that begins after that segment.
func (h *Head) markLost(position int) {
	h.Checkpoint = 0
	h.Complete = time.Time{}

	if h.Copy != nil && h.Copy.First <= position {
		h.Copy = nil
	}
}

// totalSize returns the size of the segments in bytes.
func totalSize(segments []es.Blob) int64 {
	var size int64
	for _, blob := range segments {
		size += blob.Size
	}
	return size
}

// sizesWithoutLists returns the size of each segment in a journal, less the bytes with which it
// lists those before it.
func sizesWithoutLists(segments []es.Blob) []int64 {
	var sizes []int64
	var listSize int64
	for _, blob := range segments {
		sizes = append(sizes, max(blob.Size-listSize, 0))

		entry, _ := json.Marshal(blob) // never fails
		listSize += int64(len(entry) + len(","))
	}
	return sizes
}

func sum(sizes []int64) int64 {
	var total int64
	for _, size := range sizes {
		total += size
	}
	return total
}

// segment is stored as lines of JSON: the exported fields, and then one line for each change.
type segment struct {
	Salt string `json:"salt"` // random, so that no client can upload the same bytes, or guess their hash
	Head
	Earlier []es.Blob `json:"earlier"` // the checkpoint and all segments since, oldest first

	// Absorbed are the predecessors whose changes this segment repeats. They are not in Earlier.
	Absorbed []es.Blob `json:"absorbed,omitempty"`

	changes   []es.Change
	bytes     int  // of the changes that were read from the index
	hasCopies bool // some of them belong to a checkpoint
	hasAllNew bool // no changes are left for the next segment
}

// all returns a new slice with the segments that a recovery needs, including s.
func (s *segment) all() []es.Blob {
	if s.Number == 0 {
		return nil // there is no journal yet
	}
	return slices.Concat(s.Earlier, []es.Blob{s.Blob})
}

// named returns a new slice with the segments that must stay on the disks while s is the newest.
func (s *segment) named() []es.Blob {
	return slices.Concat(s.Absorbed, s.all())
}

// positionsFit reports whether the head refers only to segments and shards that s lists.
func (s *segment) positionsFit() bool {
	count := len(s.all())
	if s.Checkpoint < 0 || s.Checkpoint > count {
		return false
	}
	if s.Copy == nil {
		return true
	}

	followsCheckpoint := s.Checkpoint <= s.Copy.First && s.Copy.First <= count
	hasAllShards := len(s.Copy.Cursors) == len(s.Cursors) && len(s.Copy.Ends) == len(s.Cursors)
	return followsCheckpoint && hasAllShards
}

// encode returns the segment as lines of JSON.
func (s *segment) encode() ([]byte, error) {
	var content bytes.Buffer
	encoder := json.NewEncoder(&content)

	if err := encoder.Encode(s); err != nil {
		return nil, err
	}
	for _, change := range s.changes {
		if err := encoder.Encode(change); err != nil {
			return nil, err
		}
	}
	return content.Bytes(), nil
}

// decode is the reverse of encode.
func decode(content []byte) (segment, error) {
	if err := checkSegmentFormat(content); err != nil {
		return segment{}, err
	}

	decoder := json.NewDecoder(bytes.NewReader(content))

	var s segment
	if err := decoder.Decode(&s); err != nil {
		return segment{}, err
	}

	for {
		var change es.Change
		err := decoder.Decode(&change)
		if err == io.EOF {
			return s, nil
		}
		if err != nil {
			return segment{}, err
		}
		s.changes = append(s.changes, change)
	}
}
