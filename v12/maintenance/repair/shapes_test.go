package repair

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/blobs/erasure"
	"gostore/chapter12/blobs/plan"
	"gostore/chapter12/cluster/heartbeat"
	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/health/status"
	"gostore/chapter12/health/verdict"
	"gostore/chapter12/maintenance/inventory"
	"gostore/chapter12/rs"
	"gostore/common/hash"
	"gostore/tools/ci"
)

// TestHealthyStoreTakesEveryBlob puts blobs of all sizes into stores of random shapes, some with
// dead machines. If the verdict finds nothing wrong with the disks, every PUT must succeed. The
// blobs must then survive what the report says they survive.
func TestHealthyStoreTakesEveryBlob(t *testing.T) {
	const blobsPerShape = 40

	numShapes := ci.Size(100, 3000)
	numHealthy := 0
	for seed := range numShapes {
		random := rand.New(rand.NewPCG(uint64(seed), 0))
		s := randomShape(random)
		if len(s.up) < rs.DataShards {
			continue // the verdict and the API service both refuse writes
		}
		situation := fmt.Sprintf("seed %d, %s", seed, s.description)

		var blobs []placedBlob
		for range blobsPerShape {
			blob, accepted := s.put(randomBlob(random))
			require.True(t, accepted, "%s: %d bytes on %q are refused", situation, blob.Size(), blob.locations)
			blobs = append(blobs, blob)
		}

		report := s.report(blobs)
		if isHealthy(report) {
			numHealthy++
			require.Equal(t, rs.ParityShards, report.MayFail, situation)
			require.True(t, report.DomainMayFail || s.numMachinesUp() < 3, "%s: no machine may fail", situation)
		}

		for _, failed := range s.allowedFailures(report) {
			for _, blob := range blobs {
				if !blob.survives(failed) {
					t.Fatalf("%s: %d bytes on %q do not survive %q", situation, blob.Size(), blob.locations, failed)
				}
			}
		}
	}
	require.Greater(t, numHealthy, numShapes/4, "too few stores are healthy to prove anything")
}

// shape is a store whose failure domains are machines.
type shape struct {
	dataServices // only Map and Last work

	description string
	memberMap   *placement.Map
	up          []placement.Change
}

// randomShape returns up to five machines, whose disks have joined in a random order. A dead
// machine is still in the map, or has left it after DEAD_AGE.
func randomShape(random *rand.Rand) *shape {
	s := &shape{}
	var joins, leaves []placement.Change
	for machine := range 1 + random.IntN(5) {
		disks := randomDisks(random, fmt.Sprint("machine", machine))
		joins = append(joins, disks...)

		state := "up"
		switch random.IntN(8) {
		case 0:
			state = "down"
		case 1:
			state = "gone"
			for _, disk := range disks {
				leaves = append(leaves, placement.Change{ID: disk.ID})
			}
		default:
			s.up = append(s.up, disks...)
		}
		s.description += fmt.Sprintf("[%d %s]", len(disks), state)
	}

	random.Shuffle(len(joins), func(i, j int) { joins[i], joins[j] = joins[j], joins[i] })
	s.memberMap = placement.NewMap(slices.Concat(joins, leaves))
	return s
}

func randomDisks(random *rand.Rand, machine string) []placement.Change {
	var disks []placement.Change
	for i := range 1 + random.IntN(6) {
		disks = append(disks, placement.Change{
			ID:      fmt.Sprint(random.Uint64()),
			Address: fmt.Sprintf("%s:%d", machine, i),
			Domain:  machine,
			Weight:  1 + random.Int64N(4),
		})
	}
	return disks
}

// randomBlob returns a blob of three, four, five or six shards, each equally often.
func randomBlob(random *rand.Rand) rs.Blob {
	size := 1 + random.Int64N(rs.DataShards*rs.MinBlock)
	return rs.NewBlob(size, hash.Of(fmt.Append(nil, random.Uint64())))
}

func (s *shape) Map() *placement.Map { return s.memberMap }

func (s *shape) Last(address string) heartbeat.Beat {
	for _, disk := range s.up {
		if disk.Address == address {
			return heartbeat.Beat{Change: disk}
		}
	}
	return heartbeat.Beat{}
}

func (s *shape) numMachinesUp() int {
	machines := map[string]bool{}
	for _, disk := range s.up {
		machines[disk.Domain] = true
	}
	return len(machines)
}

type placedBlob struct {
	rs.Blob
	locations placement.Locations
}

// put decides as an API service does, if every data service that is up stores its shard.
func (s *shape) put(blob rs.Blob) (placed placedBlob, accepted bool) {
	var homes placement.Locations
	for shard, home := range s.memberMap.Homes(blob.Hash()) {
		if slices.Contains(s.up, home) && !blob.IsPadding(shard) {
			homes[shard] = home.Address
		}
	}

	order := placement.NewOrder(blob.Hash(), homes, s.up)
	locations := placement.Locations{}.PlanWrite(blob.Layout, order)
	targets := placement.NewTargets(locations, order)

	quorum := erasure.WriteQuorum(blob.Layout)
	accepted = erasure.HasQuorum(locations, quorum) && !targets.ViolatesDomains(locations, quorum)
	return placedBlob{Blob: blob, locations: locations}, accepted
}

// survives reports whether enough shards are left without these data services.
func (b placedBlob) survives(failed []string) bool {
	left := b.locations.NumShards()
	for _, address := range failed {
		left -= b.locations.ShardsOn(address)
	}
	return left >= b.NeededShards()
}

// report counts the blobs as a repair pass does.
func (s *shape) report(blobs []placedBlob) status.Report {
	const free = 1 << 40

	cluster := &clusterState{byAddress: map[string]*plan.Service{}}
	for _, disk := range s.up {
		cluster.addService(&plan.Service{Address: disk.Address, Free: free})
	}
	responding := cluster.responding()
	cluster.addMap(s)
	cluster.markDownExcept(responding)

	now := time.Now()
	builder := newHealthBuilder(cluster, now, len(blobs))
	for _, blob := range blobs {
		job := cluster.newJob(blob.held(), blob.Size())
		step := cluster.nextStep(job)
		job.classify(step)
		builder.addBlob(job, step, nil)
	}
	builder.finish(Config{RepairRate: 1, MoveRate: 1})

	report := status.Report{Time: now, Health: builder.health}
	for address, entry := range report.DataServices {
		entry.Free = free
		entry.Heard = now
		entry.Probed = now
		report.DataServices[address] = entry
	}
	return report
}

func (b placedBlob) held() inventory.Blob {
	held := inventory.Blob{Hash: b.Hash()}
	for shard, address := range b.locations {
		if address != "" {
			held.Shards = append(held.Shards, inventory.Shard{Number: shard, Address: address})
		}
	}
	return held
}

// isHealthy returns the verdict of the checks that are about disks and shards.
func isHealthy(report status.Report) bool {
	for _, check := range verdict.Judge(report) {
		isAboutShards := check.Name == verdict.Disks || check.Name == verdict.Redundancy
		if isAboutShards && check.Result != status.OK {
			return false
		}
	}
	return true
}

// allowedFailures returns the sets of data services that may fail, according to the report.
func (s *shape) allowedFailures(report status.Report) [][]string {
	var sets [][]string
	machines := map[string][]string{}
	for i, disk := range s.up {
		machines[disk.Domain] = append(machines[disk.Domain], disk.Address)

		if report.MayFail >= 1 || report.DataServices[disk.Address].CanStop {
			sets = append(sets, []string{disk.Address})
		}
		if report.MayFail >= 2 {
			for _, other := range s.up[:i] {
				sets = append(sets, []string{disk.Address, other.Address})
			}
		}
	}

	for machine, disks := range machines {
		if report.DomainMayFail || report.Domains[machine].CanStop {
			sets = append(sets, disks)
		}
	}
	return sets
}
