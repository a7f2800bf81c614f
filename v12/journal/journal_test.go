package journal

import (
	"context"
	"errors"
	"fmt"
	"io"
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
	for seed := range uint64(ci.Size(20, 300)) {
		padding := make([]byte, maxBytes/16>>(seed%3)) // smaller segments are absorbed more often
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
		read := func(_ context.Context, blob es.Blob) (segment, error) {
			changes, found := stored[blob]
			if !found {
				return segment{}, errors.New("lost")
			}
			return segment{changes: changes}, nil
		}
		for round := range 100 {
			s = s.next(time.Unix(int64(round), 0))
			promised[s.Time] = maps.Clone(acknowledged)
			if round > 0 && round < 60 && random.IntN(25) == 0 {
				position := random.IntN(len(s.Earlier))
				delete(stored, s.Earlier[position])
				s.markLost(position)
			}
			_, err := s.fill(t.Context(), x, x.settled(), random.IntN(5) > 0)
			require.NoError(t, err)
			s.absorb(t.Context(), read, true)
			require.True(t, s.positionsFit(), "seed %d, round %d: the writer would refuse its own head", seed, round)
			s.Blob = es.Blob{Hash: [32]byte{byte(round)}, Size: int64(len(s.changes) * len(padding))}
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

// pages is a source with fixed pages. Its numbers have gaps, as overwritten documents leave them.
type pages struct {
	t       *testing.T
	numbers [][][]int64 // by shard and page
	failAt  int         // this call fails after a part of its page, as es.State may; 0: none
	failure error
	calls   int
}

func (p *pages) Changes(ctx context.Context, shard int, after, upTo int64) (page []es.Change, last int64, err error) {
	require.NotNil(p.t, ctx.Value(p), "Changes does not get ctx, so it cannot be canceled")
	p.calls++
	require.Less(p.t, p.calls, 100, "the search does not move on: ask for the page after the last number of a page")
	for _, numbers := range p.numbers[shard] {
		for _, n := range numbers {
			if after < n && n <= upTo {
				page, last = append(page, document(shard, n)), n
			}
		}
		if len(page) > 0 {
			break
		}
	}
	if p.calls == p.failAt {
		return page[:len(page)/2], last, p.failure
	}
	return page, last, nil
}

// documentSize is what segment.add counts for a document.
const documentSize = 20

func document(shard int, n int64) es.Change {
	return es.Change{ID: fmt.Sprintf("%d@%016d", shard, n), Source: []byte("{}")}
}

// read fills a segment that has room for so many bytes. Whatever happens, no cursor may pass a missing document.
func (p *pages) read(room int) (s segment, isAll bool, err error) {
	const far = 1 << 40
	p.numbers = [][][]int64{{{3, 5}, {9}, {10, 14, 15}, {20, 22}, {30}}, {}, {{far + 2}, {far + 4, far + 9}}, {{0}, {7, 8}}}
	cursors, settled, copied := []int64{2, -1, far, -1}, []int64{12, -1, far + 9, -1}, es.Change{ID: "of the checkpoint"}
	s = segment{Head: Head{Cursors: slices.Clone(cursors)}, changes: []es.Change{copied}, bytes: maxBytes - room}
	t, passed := p.t, slices.Clone(settled)
	isAll, err = s.readChanges(context.WithValue(t.Context(), p, true), p, passed)
	require.Equal(t, settled, passed, "readChanges changes the caller's slice settled")
	require.Contains(t, s.changes, copied, "the documents that the segment already had are gone")
	has := func(shard int, n int64) bool {
		return slices.ContainsFunc(s.changes, func(c es.Change) bool { return c.ID == document(shard, n).ID })
	}
	added := 0
	for shard, cursor := range s.Cursors {
		require.LessOrEqual(t, cursor, settled[shard], "a cursor has passed settled[shard]")
		require.GreaterOrEqual(t, cursor, cursors[shard], "a cursor has gone back")
		for _, n := range slices.Concat(p.numbers[shard]...) {
			if has(shard, n) {
				added++
				require.True(t, err != nil || cursor >= min(n, settled[shard]), "a cursor stays behind a page that was added")
			} else {
				require.Less(t, cursor, n, "a cursor has passed a document that is not in the segment")
				require.False(t, isAll, "isAll is true although documents are left")
			}
		}
	}
	require.Len(t, s.changes, 1+added, "a document is added twice")
	require.Equal(t, maxBytes-room+added*documentSize, s.bytes, "s.bytes does not count each document once, as s.add does")
	return s, isAll, err
}

// TestFullSegment lets a segment fill up at each document. It may begin almost full, because of a checkpoint.
func TestFullSegment(t *testing.T) {
	const documents = 15
	for room := -documentSize; room <= (documents+1)*documentSize; room += documentSize / 2 {
		p := &pages{t: t}
		s, isAll, err := p.read(room)
		require.NoError(t, err, "a full segment is not an error")
		require.True(t, isAll || s.bytes >= maxBytes, "isAll is false although s.bytes has not reached maxBytes")
		if last := s.changes[len(s.changes)-1].ID; len(s.changes) > 1 {
			require.Less(t, s.bytes-p.sizeOfPage(last), maxBytes, "a page is added although s.bytes has reached maxBytes")
		}
		require.LessOrEqual(t, p.calls, len(s.changes)+len(p.numbers), "pages are still fetched after the segment is full")
	}
}

// sizeOfPage returns the bytes of the page that ends with a document.
func (p *pages) sizeOfPage(id string) int {
	for shard, all := range p.numbers {
		for _, numbers := range all {
			if document(shard, slices.Max(numbers)).ID == id {
				return len(numbers) * documentSize
			}
		}
	}
	require.Fail(p.t, id, "only a part of a page is added")
	return 0
}

// TestFailedSearch lets each search fail in turn. If that looked like the end, the journal would lack documents.
func TestFailedSearch(t *testing.T) {
	for _, failure := range []error{es.ErrUnreachable, context.Canceled, context.DeadlineExceeded, io.EOF} {
		for failAt := 1; ; failAt++ {
			p := &pages{t: t, failAt: failAt, failure: failure}
			_, isAll, err := p.read(maxBytes)
			if p.calls < failAt {
				break
			}
			require.ErrorIs(t, err, failure, "the error of search number %d is not returned", failAt)
			require.False(t, isAll, "isAll must be false after an error")
		}
	}
}

// followingHead returns a head with all fields set, for an index in epoch 5 with the histories b and a.
func followingHead() *Head {
	return &Head{
		Number: 3, Blob: es.Blob{Size: 1}, Previous: es.Blob{Size: 2}, Time: time.Unix(2, 0), Complete: time.Unix(1, 0),
		Epoch: 5, Histories: []string{"b", "a"}, Cursors: []int64{7, 0}, Checkpoint: 1, Copy: &Copy{},
	}
}

// state returns the state of an index that has one letter of histories for each shard.
func state(epoch int64, histories string, highest ...int64) es.State {
	s := es.State{IndexMeta: es.IndexMeta{Epoch: epoch}, Histories: strings.Split(histories, ""), Highest: highest}
	for _, n := range highest {
		s.GlobalCheckpoints = append(s.GlobalCheckpoints, max(n-1, -1))
	}
	return s
}

// TestFollow checks that the journal continues in the same index, and begins anew after a split or a recovery.
func TestFollow(t *testing.T) {
	for _, accepted := range []bool{false, true} { // the label stays for the whole epoch
		for _, index := range []es.State{state(5, "ba", 7, 0), state(5, "ba", 9, 3)} {
			h := followingHead()
			index.Accepted = accepted
			require.NoError(t, h.follow(index), "an index with the same histories, at or beyond the cursors, is up to date")
			require.Equal(t, followingHead(), h, "the journal must simply continue in the same index")
		}
	}
	for why, index := range map[string]es.State{
		"a split": state(5, "zyxw", 9, 2, -1, 9), "a third shard": state(5, "bax", 9, 9, 9),
		"a recovery": state(6, "yx", 2, 2), "an accepted rollback": state(6, "ba", 9, 9),
		"two recoveries": state(7, "ba", 2, -1), "a recovery into fewer shards": state(6, "x", 2),
		"a recovery into more shards": state(6, "zyxw", 2, 2, 2, 2),
	} {
		h, want := followingHead(), followingHead()
		want.Epoch, want.Histories, want.Cursors = index.Epoch, slices.Clone(index.Histories), slices.Clone(index.GlobalCheckpoints)
		want.Checkpoint, want.Copy = 0, nil
		require.NoError(t, h.follow(index), "the index is refused after %s, which is not a rollback", why)
		require.Equal(t, want, h, "after %s, h takes Epoch, Histories and GlobalCheckpoints, and forgets only Checkpoint and Copy", why)
		require.NotSame(t, &index.GlobalCheckpoints[0], &h.Cursors[0], "the cursors will change, so they must be a copy")
	}
	h := &Head{}
	require.NoError(t, h.follow(state(0, "ba", 4, -1)), "a new journal refuses its first index")
	require.Equal(t, &Head{Histories: []string{"b", "a"}, Cursors: []int64{3, -1}}, h, "a new journal begins at GlobalCheckpoints")
}

// TestFollowRefusesRollback checks that the journal does not continue in an index that may lack something.
func TestFollowRefusesRollback(t *testing.T) {
	marked := func(s es.State) es.State { s.Outdated = true; return s }
	for why, index := range map[string]es.State{
		"is marked as outdated":                         marked(state(5, "ba", 9, 9)),
		"has a higher epoch, but is marked as outdated": marked(state(6, "xy", 9, 9)),
		"has more shards, but is marked as outdated":    marked(state(5, "wxyz", 9, 9, 9, 9)),
		"has a lower epoch":                             state(4, "ba", 9, 9),
		"has the epoch 0, which is lower too":           state(0, "ba", 9, 9),
		"has more shards, but a lower epoch":            state(4, "wxyz", 9, 9, 9, 9),
		"has another history in its first shard":        state(5, "xa", 9, 9),
		"has another history in its last shard":         state(5, "bx", 9, 9),
		"has only other histories":                      state(5, "xy", 9, 9),
		"has its histories in other shards":             state(5, "ab", 9, 9),
		"is from before a split":                        state(5, "x", 9),
		"lacks a shard":                                 state(5, "b", 9),
		"has lost a write in its first shard":           state(5, "ba", 6, 9),
		"has lost the only write in its last shard":     state(5, "ba", 9, -1),
	} {
		for _, index.Accepted = range []bool{false, true} {
			h := followingHead()
			require.ErrorIs(t, h.follow(index), es.ErrOutdated, "follow does not return es.ErrOutdated for an index that %s", why)
			require.Equal(t, followingHead(), h, "follow changes h, although it refuses an index that %s", why)
		}
	}
}

func TestNeedsCheckpoint(t *testing.T) {
	h, checkpoint := Head{Checkpoint: 1}, []es.Blob{{Size: 1 << 20}}
	require.False(t, h.needsCheckpoint(append(checkpoint, es.Blob{Size: 1 << 20})))
	require.True(t, h.needsCheckpoint(append(checkpoint, es.Blob{Size: 1<<20 + 100})))

	segments := checkpoint
	for i := range int64(2000) {
		segments = append(segments, es.Blob{Size: 300 + 72*i})
	}
	require.False(t, h.needsCheckpoint(segments), "neither the number of segments nor their lists may count")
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

	added := func(ms int64) es.Metadata { return es.Metadata{Name: "x", Added: ms} }
	require.False(t, isMissing(after, after, end), "a version that both have is added twice if a clock is ahead")
	require.False(t, isMissing(added(0), added(0), end), "a version without Added that both have is added twice")
	require.True(t, isMissing(added(0), es.Metadata{}, end), "a version without Added is lost, although its number is unused")
	require.True(t, isMissing(before, added(0), end), "a version without Added is taken for a tombstone")
	require.True(t, isMissing(before, after, end), "a version is lost because the other one of its number is newer")
	for _, other := range []int64{95, 120, es.Gap} {
		for _, m := range []es.Metadata{added(0), before, after} {
			require.True(t, isMissing(m, tombstone(other), end),
				"a version with Added %d is lost under the tombstone of another one, with Added %d", m.Added, other)
		}
	}
	require.False(t, isMissing(added(0), tombstone(0), end), "a removed version without Added comes back")
	require.False(t, isMissing(added(100), tombstone(0), end), "a version that was added exactly at end is not after it")
	require.True(t, isMissing(added(101), tombstone(0), end), "a version that was added 1 ms after end is lost")
}

// TestIsMissingComparesEverything has two versions with the same number that differ in one field only.
func TestIsMissingComparesEverything(t *testing.T) {
	version := func() es.Metadata {
		return es.Metadata{
			Name: "x", Version: 2, Size: 3, Hash: "h", Added: 90, Upload: "u", Pieces: 2,
			Meta: map[string]string{"a": "1"}, Headers: map[string]string{"b": "1"},
		}
	}
	end := time.UnixMilli(100)
	require.False(t, isMissing(version(), version(), end), "a version with Meta and Headers that both have is added twice")
	for field, change := range map[string]func(*es.Metadata){
		"Size": func(m *es.Metadata) { m.Size++ }, "Hash": func(m *es.Metadata) { m.Hash = "" },
		"Meta": func(m *es.Metadata) { m.Meta["a"] = "2" }, "Headers": func(m *es.Metadata) { m.Headers["b"] = "2" },
		"Added": func(m *es.Metadata) { m.Added++ }, "Upload": func(m *es.Metadata) { m.Upload = "v" },
		"Pieces": func(m *es.Metadata) { m.Pieces++ }, "Assembled": func(m *es.Metadata) { m.Assembled = true },
	} {
		other := version()
		change(&other)
		require.True(t, isMissing(other, version(), end) && isMissing(version(), other, end),
			"a version is lost if it differs only in %s", field)
	}
	tombstone := es.Metadata{Version: 2, Upload: "u", Added: 90, Removed: true}
	require.False(t, isMissing(version(), tombstone, end), "a removed version of an upload comes back")
	tombstone.Added = 80
	require.True(t, isMissing(version(), tombstone, end), "a version is lost under a tombstone with another Added")
	tombstone.Added = 0
	require.False(t, isMissing(version(), tombstone, end), "a version of an upload that chapter 11 has removed comes back")
}

// TestMarkersNeedNoSegment checks that the collector does not keep the journal of an idle store busy.
func TestMarkersNeedNoSegment(t *testing.T) {
	require.False(t, needsSegment(es.Change{ID: es.MarkerPrefix + "0"}))
}

// TestNamesForgeNothing checks that no name of an object adds a line to a segment, or is taken for the counter.
func TestNamesForgeNothing(t *testing.T) {
	s := new(segment).next(time.Time{})
	for _, name := range []string{"\"}\n{\"id\":\"buckets", es.CounterID, unnamedPrefix, es.MarkerPrefix} {
		s.add([]es.Change{{ID: name + "_1", Source: []byte("{}")}})
		require.True(t, needsSegment(s.changes[len(s.changes)-1]))
	}
	content, err := s.encode()
	require.NoError(t, err)
	decoded, err := decode(content)
	require.NoError(t, err)
	require.Equal(t, s.changes, decoded.changes)
	require.NotEqual(t, decoded.Salt, new(segment).next(time.Time{}).Salt)
	_, err = decode([]byte(`{"format":4}`))
	require.ErrorContains(t, err, "format 4")
	require.ErrorIs(t, err, es.ErrTooNew)
}
