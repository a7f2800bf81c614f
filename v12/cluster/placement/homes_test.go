package placement

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/rs"
	"gostore/common/hash"
	"gostore/tools/ci"
)

func blob(i int) hash.Hash { return hash.Of(fmt.Append(nil, i)) }

func disk(i int, domain any, weight int64) Change {
	return Change{ID: fmt.Sprint("disk", i), Address: fmt.Sprint("host:", i), Domain: fmt.Sprint(domain), Weight: weight}
}

func leaving(c Change) Change {
	c.Weight = 0
	return c
}

// equalDisks returns n data services, each in a failure domain of its own.
func equalDisks(n int) (changes []Change) {
	for i := range n {
		changes = append(changes, disk(i, i, 100))
	}
	return changes
}

func threeRacks(n int) (changes []Change) {
	for i := range n {
		changes = append(changes, disk(i, i%3, 100))
	}
	return changes
}

func addresses(homes [rs.Shards]Change) (p Locations) {
	for shard, home := range homes {
		p[shard] = home.Address
	}
	return p
}

// best returns the six members that should have the slots of a blob, whatever the history: those with the highest
// scores, but a third of a domain only if there are no others.
func best(m *Map, b hash.Hash) (want []string) {
	ranked, scores := m.Members(), map[string]float64{}
	for _, c := range ranked {
		scores[c.ID] = newMember(&c).score(binary.BigEndian.Uint64(b[:]))
	}
	slices.SortFunc(ranked, func(a, b Change) int { return cmp.Compare(scores[b.ID], scores[a.ID]) })
	var rest []string
	taken := map[string]int{}
	for _, c := range ranked {
		if taken[c.Domain]++; taken[c.Domain] <= MaxPerDomain {
			want = append(want, c.Address)
		} else {
			rest = append(rest, c.Address)
		}
	}
	return slices.Concat(want, rest, make([]string, rs.Shards))[:rs.Shards]
}

// requireSteps checks the homes of many blobs after each change of a history.
func requireSteps(t *testing.T, history []Change) {
	before := NewMap(nil)
	for n, change := range history {
		after, event := NewMap(history[:n+1]), change.Address+" joins"
		if change.Weight == 0 {
			event = change.Address + " leaves"
		}
		for i := range ci.Size(6, 30) {
			old, now := addresses(before.Homes(blob(i))), addresses(after.Homes(blob(i)))
			require.ElementsMatch(t, best(after, blob(i)), now[:],
				"after %s the slots are not those of the highest scores, with two for each domain if possible", event)
			for shard := range now {
				require.True(t, old[shard] == now[shard] || old[shard] == change.Address || now[shard] == change.Address,
					"after %s, another slot changes hands too: from %q to %q. Does each event see the members of its own time?",
					event, old[shard], now[shard])
			}
		}
		before = after
	}
}

// TestScore checks the number itself. The shortcuts of Homes rely on it, and a free slot has the score 0.
func TestScore(t *testing.T) {
	for b := range uint64(10) {
		m := newMember(new(disk(0, 0, 1+int64(b))))
		require.InEpsilon(t, -math.Log(m.draw(b))/m.weight, 1/m.score(b), 1e-9,
			"the score is not the inverse of the time −ln x / weight")
	}
}

// TestLoser gives each candidate as a letter for its domain, or - for a free slot, and a digit for its score.
func TestLoser(t *testing.T) {
	for text, want := range map[string]int{
		"a5 -0 b1 -0 c2 d3 e4": 1, "a1 a2 a3 b4 b5 -0 b6": 5, "-0 -0 -0 -0 -0 -0 a1": 0,
		"a2 a3 b4 b5 c6 c7 d1": 6, "a1 a3 b4 b5 c6 c7 d2": 0, "a1 b2 c7 c6 d3 e4 c5": 6,
		"a7 a6 a5 b4 b3 b2 c1": 5, "a2 a6 a5 a7 b4 b3 b8": 0, "a6 a7 a5 a8 b4 b9 b3": 6,
	} {
		var seven []slot
		for c := range strings.FieldsSeq(text) {
			if seven = append(seven, slot{score: float64(c[1] - '0')}); c[0] != '-' {
				seven[len(seven)-1].member = &member{domain: uint64(c[0])}
			}
		}
		before := slices.Clone(seven)
		require.Equal(t, want, loser(seven), "the loser of %q (domain and score, - is free) is number %d", text, want)
		require.Equal(t, before, seven, "loser changes the candidates, which its caller still needs")
	}
}

// TestLeaveKeepsOrder checks what Homes relies on after a member has left: the shared event, and the lowest score.
func TestLeaveKeepsOrder(t *testing.T) {
	for n := rs.Shards; n <= 9; n++ {
		history := append(equalDisks(n), leaving(disk(0, 0, 0)))
		for b := range uint64(20) {
			m := NewMap(history)
			s, e := slots{blobKey: b}, &m.events[n]
			for _, joined := range m.events[:n] {
				s.join(joined.member)
			}
			others := slices.Clone(e.others)
			s.leave(e, n)
			require.True(t, slices.Equal(others, e.others), "leave changes e.others, which all blobs share")
			require.Negative(t, s.indexOf(e.member), "a member keeps its slot although it has left")
			lowest := slices.MinFunc(s.all[:], func(a, b slot) int { return cmp.Compare(a.score, b.score) })
			require.InDelta(t, lowest.score, s.lowest, 0, "s.lowest is out of date: call s.give, even if nobody is left")
		}
	}
}

// TestJoining adds data services of several sizes, rack by rack and in random racks.
func TestJoining(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for _, rackOf := range []func(i int) int{
		func(i int) int { return i }, func(i int) int { return i / 7 }, func(int) int { return random.IntN(4) },
	} {
		var history []Change
		for i := range 30 {
			history = append(history, disk(i, rackOf(i), 1+random.Int64N(9)))
		}
		requireSteps(t, history)
	}
}

// TestLeaving lets data services come and go at random, in one to six racks.
func TestLeaving(t *testing.T) {
	random := rand.New(rand.NewPCG(2, 2))
	for racks := 1; racks <= 6; racks++ {
		var history []Change
		for range 150 {
			c := disk(random.IntN(18), random.IntN(racks), 1+random.Int64N(9))
			if NewMap(history).Member(c.ID).Weight > 0 {
				c = leaving(c)
			}
			history = append(history, c)
		}
		requireSteps(t, history)
	}
}

// replay is Homes without the shortcuts and the rotation. Lesson 11 shows it.
func replay(m *Map, b uint64) [rs.Shards]slot {
	s := slots{blobKey: b}
	for now, e := range m.events {
		if e.leaves {
			s.leave(&e, now)
		} else {
			s.join(e.member)
		}
	}
	return s.all
}

// TestHomesIsReplay checks that the shortcuts in Homes change no home, whatever the number of racks.
func TestHomesIsReplay(t *testing.T) {
	random := rand.New(rand.NewPCG(4, 4))
	for racks := 1; racks <= 6; racks++ {
		var history []Change
		for range 40 {
			history = append(history, disk(random.IntN(18), random.IntN(racks), random.Int64N(9))) // weight 0 leaves
			m := NewMap(history)
			for i := range 30 {
				sum := blob(i)
				b, homes := binary.BigEndian.Uint64(sum[:]), m.Homes(sum)
				for n, want := range replay(m, b) {
					got := homes[(n+int(b%rs.Shards))%rs.Shards]
					require.True(t, want.member == nil && got == Change{} || want.member != nil && got == *want.Change,
						"Homes has skipped a data service that wins a slot in the plain replay")
				}
			}
		}
	}
}

// TestComingBack checks that a canceled retirement restores all homes, and that a new weight moves shards only to or
// from that data service.
func TestComingBack(t *testing.T) {
	all := threeRacks(9)
	before, after := NewMap(all), NewMap(append(slices.Clone(all), leaving(all[4]), all[4]))
	for i := range 1000 {
		require.Equal(t, before.Homes(blob(i)), after.Homes(blob(i)))
	}
	requireSteps(t, append(slices.Clone(all), disk(4, 1, 300), disk(5, 2, 10)))
}

// TestNonsense checks that a map that somebody has edited causes no panic.
func TestNonsense(t *testing.T) {
	m := NewMap([]Change{{}, {ID: "a", Weight: -1}, {Weight: 1<<63 - 1}, {ID: "b", Weight: 1}, {ID: "b"}, {ID: "b"}})
	require.Len(t, m.Members(), 1)
	require.NotPanics(t, func() { m.Homes(blob(0)) })
}

// aged returns the history of 1,000 data services in some racks, of which so many were replaced over the years.
func aged(racks, replaced int) *Map {
	random := rand.New(rand.NewPCG(3, 3))
	var history, present []Change
	for i := range 1000 + replaced {
		c := disk(i, i%racks, 4000<<random.IntN(3))
		if i < 1000 {
			present = append(present, c)
		} else {
			old := &present[random.IntN(1000)]
			history, *old = append(history, leaving(*old)), c
		}
		history = append(history, c)
	}
	return NewMap(history)
}

// BenchmarkHomes computes homes on 1,000 data services: new ones, and after they were all replaced up to four times.
func BenchmarkHomes(b *testing.B) {
	for _, c := range [][2]int{{25, 0}, {25, 1000}, {25, 2000}, {25, 4000}, {3, 1000}, {2, 1000}} {
		m := aged(c[0], c[1])
		b.Run(fmt.Sprintf("racks=%d/changes=%d", c[0], len(m.Changes)), func(b *testing.B) {
			for i := 0; b.Loop(); i++ {
				m.Homes(blob(i))
			}
		})
	}
}
