package plan

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// inRacks puts the data services into the racks that the letters name, and repeats the letters as needed.
func (w *world) inRacks(letters string) {
	for i, s := range w.services {
		s.Domain = string(letters[i%len(letters)])
	}
}

// retiring returns a world in which data service 0 retires, and has passed its slot to data service 6.
func retiring(services int) *world {
	w := healthy(services)
	w.services[0].Retiring, w.Homes[0] = true, w.services[6]
	return w
}

// TestOptions lists the options of shard 0. Data services 6 and 7 are full.
func TestOptions(t *testing.T) {
	const rest, none = " 1@1 2@2 3@3 4@4", -1
	for _, test := range []struct {
		has   string
		home  int
		want  string
		spare bool
	}{
		{"0@0" + rest, 0, "0@0", true},
		{"0@1 0@5" + rest, 5, "0@5 0@1", true},
		{"0@1 0@2! 0@6 0@7!" + rest, 5, "0@5 0@1 0@2 0@6", true},
		{"0@0!" + rest, 0, "0@0", true},
		{"0@6" + rest, 6, "0@6", true},
		{"0@6!" + rest, 6, "", true},
		{"0@1" + rest, 6, "0@1", true},
		{"0@1" + rest, none, "0@1", true},
		{"0@1 0@2!", 0, "0@0 0@1", true}, // too few shards to rebuild, but an intact one can be copied
		{"0@1! 1@1", 0, "", false},
	} {
		w := healthy(8)
		w.Files, w.Homes[0], w.services[6].Free, w.services[7].Free = w.files(test.has), nil, 0, 0
		if test.home != none {
			w.Homes[0] = w.services[test.home]
		}
		p, want := newPlanner(w.Blob, w.services), w.files(test.want)
		if test.spare {
			want = append(want, File{})
		}
		files := slices.Clone(p.Files)
		require.True(t, slices.Equal(want, p.options(0)),
			"with the files %q (! is corrupt, 6 and 7 are full) and home %d, the options of shard 0 are %q, and a spare: %t",
			test.has, test.home, test.want, test.spare)
		require.Equal(t, files, p.Files, "options changes p.Files")
	}
}

// TestCost checks each cost by itself, and that they add up. Data service 0 retires.
func TestCost(t *testing.T) {
	w := retiring(8)
	w.Homes[4], w.Homes[5] = w.services[0], nil
	w.corrupt(w.file(2, 2), 1)
	p := newPlanner(w.Blob, w.services)
	for what, test := range map[string]struct {
		file File
		want int
	}{
		"an intact file at home":              {w.file(1, 1), 0},
		"a new file at home":                  {w.file(0, 6), writeCost},
		"replacing a corrupt file at home":    {w.file(2, 2), writeCost},
		"an intact file away from home":       {w.file(4, 4), awayCost},
		"a new file beside another shard":     {w.file(1, 3), awayCost + writeCost},
		"a file on any spare":                 {File{Shard: 1}, awayCost + writeCost},
		"an intact file without a home":       {w.file(5, 5), 0},
		"a file without a home, on any spare": {File{Shard: 5}, writeCost},
		"a retiring file away from home":      {w.file(0, 0), retiringCost + awayCost},
		"a new file on a home that retires":   {w.file(4, 0), retiringCost + writeCost},
	} {
		require.Equal(t, test.want, p.cost(test.file), "the cost of %s is not %d", what, test.want)
	}
}

// TestOnlyWhatMustMoveMoves checks that a shard is copied to its new home, and the others stay.
func TestOnlyWhatMustMoveMoves(t *testing.T) {
	w := healthy(8)
	w.Homes[2] = w.services[7]
	expect(t, w, "copy 2@7, remove 2@2, nothing")
	w.Homes[0], w.Homes[1] = w.Homes[1], w.Homes[0]
	expect(t, w, "copy 0@1 1@0, remove 0@0 1@1, nothing")
}

// TestRetiringDiskIsEmptied checks that other trouble does not keep a shard on a retiring data service.
func TestRetiringDiskIsEmptied(t *testing.T) {
	t.Run("the map is old", func(t *testing.T) {
		w := healthy(7)
		w.services[0].Retiring = true
		expect(t, w, "copy 0@6, remove 0@0, wait", Reason{HomeRetiring, "0"})
	})
	t.Run("the blob is lost", func(t *testing.T) {
		w := retiring(7)
		w.Files = w.Files[:3]
		expect(t, w, "copy 0@6, remove 0@0, lost", Reason{Why: IsLost})
	})
	t.Run("the blob is lost, and the only other disk has a shard", func(t *testing.T) {
		w := healthy(2)
		w.services[0].Retiring = true
		expect(t, w, "copy 0@1, remove 0@0, lost", Reason{Why: IsLost})
	})
	t.Run("another home is down", func(t *testing.T) {
		w := retiring(8)
		w.services[1].Down = true
		expect(t, w, "copy 0@6, remove 0@0, wait", Reason{IsDown, "1"})
	})
	t.Run("its home is down", func(t *testing.T) {
		w := retiring(8)
		w.services[6].Down = true
		expect(t, w, "copy 0@7, remove 0@0, wait", Reason{IsDown, "6"})
	})
	t.Run("its home is full", func(t *testing.T) {
		w := retiring(8)
		w.services[6].Free = 0
		expect(t, w, "copy 0@7, remove 0@0, wait", Reason{HomeFull, "6"})
	})
}

// TestRetiringDiskSaysWhyNot checks the reasons why a retiring data service does not become empty.
func TestRetiringDiskSaysWhyNot(t *testing.T) {
	t.Run("read-only", func(t *testing.T) {
		w := retiring(7)
		w.services[0].Free, w.services[0].CanDelete = 0, false
		expect(t, w, "copy 0@6, wait", Reason{CannotDelete, "0"})
	})
	t.Run("one of six", func(t *testing.T) {
		w := healthy(6)
		w.services[0].Retiring, w.Homes[0] = true, nil
		expect(t, w, "wait", Reason{StillNeeded, "0"}, Reason{Why: NoHome})
	})
	t.Run("corrupt remains of a lost blob", func(t *testing.T) {
		w := retiring(7)
		w.Files = w.Files[:3]
		w.corrupt(w.file(0, 0), 1)
		expect(t, w, "lost", Reason{Why: IsLost}, Reason{StillNeeded, "0"})
	})
}

// TestThreeShardsInOneRack checks racks of 3, 2 and 2 data services, of which one in a small rack retires.
func TestThreeShardsInOneRack(t *testing.T) {
	w := retiring(7)
	w.inRacks("ccbbaaa")
	expect(t, w, "wait", Reason{StillNeeded, "0"}, Reason{SaferAway, "6"})
	w.kill(w.services[0])
	expect(t, w, "rebuild 0@6, wait", Reason{Why: TooFewDomains})
	assert.Equal(t, Safety{Services: 2}, w.Safety(), "a blob does not survive a rack that has three of its shards")
}

// TestTwoRacksAreIgnored checks that a store that cannot survive a rack does not try to.
func TestTwoRacksAreIgnored(t *testing.T) {
	w := healthy(8)
	w.inRacks("aaaaabbb")
	expect(t, w, "nothing")
	assert.False(t, w.Safety().Domain, "Safety must tell the truth about domains")
}
