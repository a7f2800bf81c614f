package journal

import (
	"context"
	"fmt"
	"io/fs"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/common/hash"
)

// chain is a journal in memory, after a checkpoint of 1 MiB.
type chain struct {
	t        *testing.T
	hasSpace bool
	newest   segment
	stored   map[es.Blob][]byte
	written  int64 // bytes
	longest  int   // list
}

func newChain(t *testing.T) *chain {
	head := Head{Number: 1, Blob: es.Blob{Size: 1 << 20}, Checkpoint: 1}
	return &chain{t: t, hasSpace: true, newest: segment{Head: head}, stored: map[es.Blob][]byte{}}
}

func (c *chain) read(_ context.Context, blob es.Blob) (segment, error) {
	if c.stored[blob] == nil {
		return segment{}, fs.ErrNotExist
	}
	s, err := decode(c.stored[blob])
	s.Blob = blob
	return s, err
}

// add adds a segment with one document of about size bytes.
func (c *chain) add(id, size int) {
	s := c.newest.next(time.Time{})
	s.add([]es.Change{{ID: fmt.Sprint(id), Source: fmt.Appendf(nil, `"%*d"`, size, s.Number)}})
	s.explainAbsorbed(c.newest)
	s.absorb(c.t.Context(), c.read, c.hasSpace)

	content, err := s.encode()
	require.NoError(c.t, err)
	s.Blob = es.Blob{Hash: hash.Of(content), Size: int64(len(content))}
	require.Subset(c.t, s.named(), c.newest.all(), "a recovery could not fall back to the previous segment")

	c.stored[s.Blob] = content
	c.newest = s
	c.written += s.Blob.Size
	c.longest = max(c.longest, len(s.Earlier))
}

// replay returns the documents that clients have written.
func (c *chain) replay() map[string]string {
	documents := map[string]string{}
	for _, blob := range c.newest.all() {
		s, _ := c.read(c.t.Context(), blob) // a lost segment has no changes
		for _, change := range s.changes {
			if needsSegment(change) {
				documents[change.ID] = string(change.Source)
			}
		}
	}
	return documents
}

// TestTinyChanges checks that light use causes neither long lists nor a checkpoint.
func TestTinyChanges(t *testing.T) {
	c := newChain(t)
	for id := range 1000 {
		c.add(id, 200)
	}

	t.Logf("longest list %d, bytes kept %d, written %d", c.longest, totalSize(c.newest.named())-1<<20, c.written)
	require.Len(t, c.replay(), 1000)
	require.Less(t, c.longest, 50)
	require.Less(t, c.written, int64(4<<20))
	require.False(t, c.newest.needsCheckpoint(c.newest.all()))
}

// TestHotDocument checks that only the last state of a document is kept, and counts towards a checkpoint.
func TestHotDocument(t *testing.T) {
	c := newChain(t)
	for range 150 {
		c.add(0, 10_000)
		require.False(t, c.newest.needsCheckpoint(c.newest.all()))
	}
	require.Contains(t, c.replay()["0"], " 151")
}

// TestUnreadablePredecessor checks that such a segment stays in the list, and that later ones are absorbed as usual.
func TestUnreadablePredecessor(t *testing.T) {
	c := newChain(t)
	c.add(0, 200)
	lost := c.newest.Blob
	delete(c.stored, lost)
	for id := range 200 {
		c.add(id+1, 200)
	}

	require.Contains(t, c.newest.Earlier, lost, "a recovery would not notice the loss")
	require.Len(t, c.replay(), 200)
	require.Less(t, c.longest, 50)
	require.Less(t, c.written, int64(1<<20))
}

// TestAbsorbOnFullDisks checks that no segment takes much of the disks' reserve.
func TestAbsorbOnFullDisks(t *testing.T) {
	const size = 40_000

	c := newChain(t)
	c.hasSpace = false
	for id := range 30 {
		c.add(id, size)
		require.Less(t, c.newest.Blob.Size, int64(maxAbsorbedIfFull+2*size))
	}
	require.Less(t, c.longest, 15)
}

// TestAbsorbKeepsVersions checks that a version stays in the journal if another one takes its number.
func TestAbsorbKeepsVersions(t *testing.T) {
	changes := []es.Change{{ID: "buckets"}, {ID: "a_1", Source: []byte("1")}, {ID: "buckets"}, {ID: "a_1"}}
	require.Equal(t, changes[1:], withoutOverwritten(changes))
}

// TestReadAhead removes the small segments after a rehearsal has begun. It must still get their changes.
func TestReadAhead(t *testing.T) {
	c := newChain(t)
	for id := range 40 {
		c.add(id, 200)
	}
	read := c.newest.readAhead(t.Context(), c.read)
	clear(c.stored)

	for _, blob := range c.newest.all()[1:] {
		s, err := read(t.Context(), blob)
		require.NoError(t, err)
		require.NotEmpty(t, s.changes)
	}
}
