package journal

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/tools/ci"
)

// index is a model of Elasticsearch, with pages of two documents.
type index struct {
	shards    [2][]*write // by _seq_no
	padding   []byte      // the source of every document
	meanwhile func()      // called before each search
	err       error
}

type write struct {
	id                       string
	isPending, isOverwritten bool
}

// begin gives a write its number. It becomes visible with finish.
func (x *index) begin(shard int, id string) *write {
	x.shards[shard] = append(x.shards[shard], &write{id: id, isPending: true})
	return x.shards[shard][len(x.shards[shard])-1]
}

func (x *index) finish(shard int, w *write) {
	for _, earlier := range x.shards[shard][:slices.Index(x.shards[shard], w)] {
		earlier.isOverwritten = earlier.isOverwritten || earlier.id == w.id
	}
	w.isPending = false
}

func (x *index) put(shard int, ids ...string) {
	for _, id := range ids {
		x.finish(shard, x.begin(shard, id))
	}
}

func (x *index) settled() (numbers []int64) {
	for _, writes := range x.shards {
		n := slices.IndexFunc(append(slices.Clip(writes), &write{isPending: true}), func(w *write) bool { return w.isPending })
		numbers = append(numbers, int64(n-1))
	}
	return numbers
}

// Changes returns IDs of the form ID@SEQ.
func (x *index) Changes(_ context.Context, shard int, after, upTo int64) (page []es.Change, last int64, err error) {
	if x.meanwhile != nil {
		x.meanwhile()
	}
	for n := after + 1; n <= upTo && int(n) < len(x.shards[shard]) && len(page) < 2 && x.err == nil; n++ {
		if w := x.shards[shard][n]; !w.isPending && !w.isOverwritten {
			page, last = append(page, es.Change{ID: fmt.Sprint(w.id, "@", n), Source: x.padding}), n
		}
	}
	return page, last, x.err
}

// TestReadChanges checks that no write escapes the cursors, and that a segment has a limit.
func TestReadChanges(t *testing.T) {
	x, cursors := &index{}, []int64{-1, -1}
	read := func(settled []int64) (ids []string, isAll bool) {
		s := segment{Head: Head{Cursors: cursors}}
		isAll, err := s.readChanges(t.Context(), x, settled)
		require.ErrorIs(t, err, x.err, "an error of Elasticsearch must be returned")
		for _, c := range s.changes {
			ids = append(ids, c.ID)
		}
		cursors = s.Cursors
		return ids, isAll
	}
	x.put(0, "a", "b", "c")
	x.put(1, "d")
	ids, isAll := read(x.settled())
	require.Equal(t, []string{"a@0", "b@1", "c@2", "d@0"}, ids, "a segment needs all pages of all shards")
	require.True(t, isAll, "isAll must be true after the last document")
	ids, _ = read(x.settled())
	require.Empty(t, ids, "the cursors have not moved on, so documents are read again")

	slow := x.begin(0, "slow")
	x.put(0, "fast")
	ids, _ = read(x.settled())
	require.Equal(t, []string{"fast@4"}, ids, "an acknowledged write beyond settled is missing")
	x.finish(0, slow)
	ids, _ = read(x.settled())
	require.Contains(t, ids, "slow@3", "the cursor has passed a write that was not visible yet")

	x.padding = make([]byte, maxBytes/2)
	x.put(1, "e", "f", "g")
	ids, isAll = read(x.settled())
	require.Len(t, ids, 2, "a full segment must take no more pages, or memory has no bound")
	require.False(t, isAll, "isAll must be false if documents are left")
	ids, _ = read(x.settled())
	require.Equal(t, []string{"g@3"}, ids, "the next segment must continue where the full one has ended")

	x.err = errors.New("down")
	_, isAll = read(x.settled())
	require.False(t, isAll, "isAll must be false after an error")
}

// TestSimulation writes to the index between any two searches. After each segment, a replay must have every document
// at least as new as it was at the time up to which the journal claims to be complete.
func TestSimulation(t *testing.T) {
	padding := make([]byte, maxBytes/16)
	for seed := range uint64(ci.Size(20, 300)) {
		random, x, acknowledged := rand.New(rand.NewPCG(seed, 0)), &index{padding: padding}, map[string]int{}
		x.meanwhile = func() {
			shard := random.IntN(2)
			if random.IntN(3) == 0 {
				x.begin(shard, fmt.Sprint(shard, "-", random.IntN(15)))
			}
			for n, w := range x.shards[shard] {
				if w.isPending && random.IntN(2) == 0 {
					x.finish(shard, w)
					acknowledged[w.id] = max(acknowledged[w.id], n+1)
				}
			}
		}
		s := segment{Head: Head{Cursors: x.settled()}}
		stored, promised := map[es.Blob][]es.Change{}, map[time.Time]map[string]int{}
		for round := range 100 {
			s = s.next(time.Unix(int64(round), 0))
			promised[s.Time] = maps.Clone(acknowledged)
			if round > 0 && round < 60 && random.IntN(25) == 0 {
				position := random.IntN(len(s.Earlier))
				delete(stored, s.Earlier[position])
				s.lose(position)
			}
			_, err := s.fill(t.Context(), x, x.settled(), random.IntN(5) > 0)
			require.NoError(t, err)
			s.Blob = es.Blob{Hash: [32]byte{byte(round)}, Size: int64(s.bytes)}
			stored[s.Blob] = s.changes
			replayed := map[string]int{}
			for _, blob := range s.all() {
				for _, c := range stored[blob] {
					id, number, _ := strings.Cut(c.ID, "@")
					n, _ := strconv.Atoi(number)
					replayed[id] = n + 1
				}
			}
			for id, n := range promised[s.Complete] {
				require.GreaterOrEqual(t, replayed[id], n, "seed %d, round %d, document %s", seed, round, id)
			}
		}
		require.Greater(t, s.Complete.Unix(), int64(90), "seed %d: the journal does not catch up", seed)
		require.Less(t, len(s.Earlier), 70, "seed %d: no checkpoint has ended", seed)
	}
}

// TestFollow checks that the journal tells a rollback from a split and from a recovery.
func TestFollow(t *testing.T) {
	head := func() *Head {
		return &Head{Epoch: 5, Histories: []string{"a", "b"}, Cursors: []int64{7, 7}, Checkpoint: 1, Copy: &Copy{}}
	}
	state := func(epoch int64, histories string, highest ...int64) es.State {
		s := es.State{Label: es.Label{Epoch: epoch}, Histories: strings.Split(histories, ""), Highest: highest}
		for _, n := range highest {
			s.Settled = append(s.Settled, n-1)
		}
		return s
	}
	h, marked := head(), state(5, "ab", 7, 9)
	require.NoError(t, h.follow(marked), "an index with the same histories, at or beyond the cursors, is up to date")
	require.Equal(t, head(), h, "the journal must simply continue in the same index")

	marked.Outdated = true
	for why, index := range map[string]es.State{
		"is marked as outdated": marked, "has a restored shard": state(5, "ax", 9, 9), "has lost writes": state(5, "ab", 9, 6),
		"is from before a split": state(5, "x", 9), "is from before a recovery": state(4, "wxyz", 9, 9, 9, 9),
	} {
		require.ErrorIs(t, head().follow(index), es.ErrOutdated, "the journal follows an index that %s", why)
	}
	for why, index := range map[string]es.State{
		"a split": state(5, "wxyz", 9, 9, 9, 9), "a recovery": state(6, "xy", 2, 2), "an accepted rollback": state(6, "ab", 9, 9),
	} {
		h := head()
		require.NoError(t, h.follow(index), "%s is not a rollback", why)
		want := &Head{Epoch: index.Epoch, Histories: index.Histories, Cursors: index.Settled}
		require.Equal(t, want, h, "after %s the cursors begin at Settled, and no checkpoint is valid", why)
		require.NotSame(t, &index.Settled[0], &h.Cursors[0], "the cursors will change, so they must be a copy")
	}
}

func TestNeedsCheckpoint(t *testing.T) {
	h, checkpoint := Head{Checkpoint: 1}, []es.Blob{{Size: 1 << 20}}
	require.False(t, h.needsCheckpoint(append(checkpoint, es.Blob{Size: 1 << 20})))
	require.True(t, h.needsCheckpoint(append(checkpoint, es.Blob{Size: 1<<20 + 1})))
	require.True(t, h.needsCheckpoint(append(checkpoint, make([]es.Blob, maxSince)...)))
}

// TestIsMissing checks that a recovery keeps what was written after a rollback, and brings back nothing removed.
func TestIsMissing(t *testing.T) {
	end, before, after := time.UnixMilli(100), es.Metadata{Name: "x", Added: 90}, es.Metadata{Name: "x", Added: 110}
	tombstone := func(added int64) es.Metadata { return es.Metadata{Removed: true, Added: added} }
	require.False(t, isMissing(before, before, end), "a version that both have is added twice")
	require.True(t, isMissing(before, es.Metadata{}, end), "a version with an unused number is lost")
	require.True(t, isMissing(after, before, end), "a version that has reused a number is lost, because its content is equal")
	require.False(t, isMissing(before, tombstone(90), end), "a removed version comes back")
	require.False(t, isMissing(after, tombstone(110), end), "a removed version comes back if a clock is ahead")
	require.True(t, isMissing(before, tombstone(80), end), "a version that has reused the number of a removed one is lost")
	require.False(t, isMissing(before, tombstone(0), end), "a version that chapter 11 has removed comes back")
	require.True(t, isMissing(after, tombstone(0), end), "a new version is lost under a tombstone of chapter 11")
}

// TestNamesForgeNothing checks that no name of an object adds a line to a segment, or is taken for the counter.
func TestNamesForgeNothing(t *testing.T) {
	s := new(segment).next(time.Time{})
	for _, name := range []string{"\"}\n{\"id\":\"buckets", counterID, unnamedPrefix} {
		s.add([]es.Change{{ID: name + "_1", Source: []byte("{}")}})
		require.True(t, isNews(s.changes[len(s.changes)-1]))
	}
	content, err := s.encode()
	require.NoError(t, err)
	decoded, err := decode(content)
	require.NoError(t, err)
	require.Equal(t, s.changes, decoded.changes)
	require.NotEqual(t, decoded.Salt, new(segment).next(time.Time{}).Salt)
	_, err = decode([]byte(`{"format":2}`))
	require.ErrorContains(t, err, "format 2")
}
