package placement

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/rs"
	"gostore/common/hash"
	"gostore/tools/ci"
)

// simulated is the number of objects in a full simulation.
const simulated = 20_000

// placer chooses the data services of a blob after a history.
type placer func(history []Change) func(hash.Hash) Locations

// byModulo is the obvious way: shard i is on data service (hash + i) % n.
func byModulo(history []Change) func(hash.Hash) Locations {
	members := NewMap(history).Members()
	return func(b hash.Hash) (p Locations) {
		for shard := range p {
			p[shard] = members[(int(binary.BigEndian.Uint32(b[:])>>1)+shard)%len(members)].Address
		}
		return p
	}
}

// byRank is chapter 10's way: shard i is on the data service with the i-th highest score.
func byRank(history []Change) func(hash.Hash) Locations {
	m := NewMap(history)
	return func(b hash.Hash) Locations {
		homes := m.Homes(b) // the best six
		return Locations(NewOrder(b, Locations{}, homes[:]).Addresses)
	}
}

func bySlots(history []Change) func(hash.Hash) Locations {
	m := NewMap(history)
	return func(b hash.Hash) Locations { return addresses(m.Homes(b)) }
}

// moved returns the percentage of all shards that one more change moves.
func moved(place placer, history []Change, change Change, objects int) float64 {
	before, after, n := place(history), place(append(slices.Clone(history), change)), 0
	for i := range objects {
		old, now := before(blob(i)), after(blob(i))
		for shard := range old {
			if old[shard] != now[shard] {
				n++
			}
		}
	}
	return 100 * float64(n) / float64(objects*rs.Shards)
}

// TestSimulation prints how many shards move when one more data service joins n equal ones, and when one of these
// leaves:
//
//	go test ./v11/apiservice/placement -run Simulation -v
func TestSimulation(t *testing.T) {
	fmt.Println("services   change    ideal   hash % n   by rank    slots")
	objects := ci.Size(3000, simulated)
	for n := 10; n <= ci.Size(100, 1000); n *= 10 {
		history := equalDisks(n)
		for _, change := range []Change{disk(n, n, 100), leaving(history[n/2])} {
			name, ideal := "joins", 100/float64(n+1)
			if change.Weight == 0 {
				name, ideal = "leaves", 100/float64(n)
			}
			slots := moved(bySlots, history, change, objects)
			fmt.Printf("%8d   %-6s %6.2f %% %8.2f %% %7.2f %% %6.2f %%\n", n, name, ideal,
				moved(byModulo, history, change, objects), moved(byRank, history, change, objects), slots)
			require.InEpsilon(t, ideal, slots, 0.2)
		}
	}
}

// TestUsage checks how evenly data services are used. It prints the largest deviation from the share that a weight
// promises.
func TestUsage(t *testing.T) {
	unequal := func(n, racks int) (changes []Change) {
		for i := range n {
			changes = append(changes, disk(i, i%racks, 4000<<(i/racks%3)))
		}
		return changes
	}
	for _, test := range []struct {
		name    string
		history []Change
		objects int
		limit   float64 // percent
	}{
		{"9 equal disks in 3 racks", threeRacks(9), 2000, 5},
		{"100 equal disks", equalDisks(100), simulated, 8},
		{"9 disks of 4, 8 and 16 TB in 3 racks", unequal(9, 3), simulated, 50},
		{"90 disks of 4, 8 and 16 TB in 10 racks", unequal(90, 10), simulated, 15},
	} {
		m, used, weights, worst := NewMap(test.history), map[string]float64{}, 0.0, 0.0
		for i := range test.objects {
			for _, home := range m.Homes(blob(i)) {
				used[home.ID]++
			}
		}
		for _, c := range test.history {
			weights += float64(c.Weight)
		}
		for _, c := range test.history {
			worst = max(worst, 100*math.Abs(used[c.ID]/float64(test.objects*rs.Shards)/(float64(c.Weight)/weights)-1))
		}
		fmt.Printf("%s, %d objects: at most %.1f %% off\n", test.name, test.objects, worst)
		require.Less(t, worst, test.limit, test.name)
	}
}
