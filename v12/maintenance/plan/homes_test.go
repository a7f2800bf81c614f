package plan

import (
	"testing"

	"github.com/stretchr/testify/assert"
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
