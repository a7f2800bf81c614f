package repair

import (
	"context"
	"maps"
	"slices"
	"time"

	"gostore/chapter12/blobs/objectstream"
	"gostore/chapter12/blobs/plan"
	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/health/status"
	"gostore/chapter12/internal/task"
	"gostore/chapter12/maintenance/inventory"
	"gostore/chapter12/rs"
	"gostore/common/hash"
)

// clusterState is what a pass knows about the data services. The plan and the report both start
// from it. It does not change once the pass has gone through all blobs.
type clusterState struct {
	clocks     inventory.Clocks // of the data services that were up when the pass began; they reveal restarts
	services   []*plan.Service
	byAddress  map[string]*plan.Service // also has those that were dropped from services
	expected   map[string]*time.Time    // those that the plan waits for if they are down
	damaged    status.Damaged
	numCorrupt int64            // files found before the pass began
	usedBytes  map[string]int64 // by address
	unreadable inventory.Unreadable

	memberMap *placement.Map              // the store's members, and where each shard belongs
	members   map[string]placement.Change // by address; from the heartbeat, or else from the map
	isMapOld  bool                        // a heartbeat differs from the map
}

// observer finds out the state of the data services. It is safe for concurrent use.
type observer struct {
	dataServices dataServices
	dataClient   queryClient
	disks        disks
	state        *status.State
	deadAge      time.Duration
}

func newObserver(cfg Config, parts Parts) *observer {
	return &observer{
		dataServices: parts.DataServices,
		dataClient:   parts.DataClient,
		disks:        parts.Disks,
		state:        parts.State,
		deadAge:      cfg.DeadAge,
	}
}

// observe asks the data services about their state. With an error, it returns a state in which no
// data service is up.
func (o *observer) observe(ctx context.Context) (*clusterState, error) {
	report := o.state.Get()
	cluster := &clusterState{
		byAddress:  map[string]*plan.Service{},
		expected:   report.Expected(o.deadAge),
		damaged:    report.Damaged,
		numCorrupt: report.Corrupt,
		usedBytes:  map[string]int64{},
		unreadable: inventory.Unreadable{},
	}

	live, err := o.dataServices.Live()
	if err != nil {
		return cluster, err
	}

	statuses := task.FanOut(live, func(address string) (objectstream.Status, error) {
		return o.disks.Probe(ctx, address)
	})
	cluster.clocks, cluster.unreadable = inventory.Split(statuses)
	up := cluster.clocks.Addresses()

	canDelete := map[string]bool{}
	for address, status := range statuses {
		canDelete[address] = status.Disk.CanDelete
		cluster.usedBytes[address] = status.Disk.Used
	}

	for _, address := range cluster.upOrExpected() {
		cluster.addService(&plan.Service{
			Address:   address,
			Free:      o.dataServices.FreeForRepairs(address),
			CanDelete: canDelete[address] && report.RolledBack == "",
		})
	}
	cluster.addMap(o.dataServices)
	cluster.markDownExcept(up)

	return cluster, nil
}

// locate asks every data service that is up for its shards of a blob. It marks those that do not
// respond as down.
func (o *observer) locate(ctx context.Context, cluster *clusterState, blobHash hash.Hash) inventory.Blob {
	shardsAt := task.FanOut(cluster.responding(), func(address string) ([]int, error) {
		if cluster.unreadable.Hides(address, blobHash) {
			return nil, nil // its shards would not count, and its failure must not mark it as down
		}
		return o.dataClient.Shards(ctx, address, blobHash)
	})
	responding := slices.Sorted(maps.Keys(shardsAt))
	cluster.markDownExcept(responding)

	held := inventory.Blob{Hash: blobHash}
	for _, address := range responding {
		for _, shard := range shardsAt[address] {
			held.Shards = append(held.Shards, inventory.Shard{Number: shard, Address: address})
		}
	}
	return held
}

// changesSince reports whether anything has changed since cluster was observed. failures counts the
// data services that have stopped, restarted or lost a partition, and the files that were found
// corrupt.
func (o *observer) changesSince(ctx context.Context, cluster *clusterState) (failures int, changed bool) {
	live, err := o.dataServices.Live()
	if err != nil {
		live = nil // no data service is known to be up
	}

	statuses := task.FanOut(live, func(address string) (objectstream.Status, error) {
		return o.dataClient.Status(ctx, address)
	})
	clocks, unreadable := inventory.Split(statuses)

	newlyCorrupt := max(o.state.Get().Corrupt-cluster.numCorrupt, 0)
	failures = cluster.clocks.NumStopped(clocks) + int(newlyCorrupt)
	if failures > 0 {
		return failures, true
	}

	if failures, changed := cluster.partitionChanges(unreadable); changed {
		return failures, true
	}

	hasNewService := len(clocks) != len(cluster.clocks)
	hasNewMap := len(clocks) > 0 && o.dataServices.Map() != cluster.memberMap
	return 0, hasNewService || hasNewMap
}

// hasChanged reports whether anything has changed since cluster was observed.
func (o *observer) hasChanged(ctx context.Context, cluster *clusterState) bool {
	_, changed := o.changesSince(ctx, cluster)
	return changed
}

// hasWaitEnded reports whether cluster expects a data service back that has now been down for
// DEAD_AGE.
func (o *observer) hasWaitEnded(cluster *clusterState) bool {
	stillExpected := o.state.Get().Expected(o.deadAge)
	for address := range cluster.expected {
		if stillExpected[address] == nil {
			return true
		}
	}
	return false
}

// newJob returns what the plan needs to know about a blob of size bytes.
func (c *clusterState) newJob(held inventory.Blob, size int64) *job {
	job := &job{hash: held.Hash}
	job.Layout = rs.NewLayout(size)
	job.Files = make([]plan.File, 0, len(held.Shards))
	job.Homes = c.homes(job)
	job.Unlisted = c.unlisted(held.Hash)

	corruptFiles := c.damaged[held.Hash.Hex()]
	for _, file := range held.Shards {
		holder := c.byAddress[file.Address]
		if holder.Down || slices.Contains(job.Unlisted, holder) {
			continue
		}
		if job.IsPadding(file.Number) {
			continue // a blob of this size has no such file, so the size in the metadata is wrong
		}

		corrupt := slices.Contains(corruptFiles, status.File{Shard: file.Number, Address: file.Address})
		job.Files = append(job.Files, plan.File{Shard: file.Number, On: holder, Corrupt: corrupt})
	}
	return job
}

// nextStep asks the plan what to do with a blob. Sorting the data services for every blob would
// take too long, so it first asks whether there are any files to write or remove.
func (c *clusterState) nextStep(job *job) plan.Step {
	step := plan.Next(job.Blob, c.services)
	if len(step.Files) == 0 {
		return step
	}
	return plan.Next(job.Blob, c.inPlacementOrder(job.hash))
}

// inPlacementOrder returns the data services in the order in which a PUT would choose them for a
// blob.
func (c *clusterState) inPlacementOrder(blobHash hash.Hash) []*plan.Service {
	var candidates []placement.Change
	for _, dataService := range c.services {
		candidates = append(candidates, c.members[dataService.Address])
	}
	var noHomes placement.Locations
	addresses := placement.NewOrder(blobHash, noHomes, candidates).Addresses

	var ordered []*plan.Service
	for _, address := range addresses {
		ordered = append(ordered, c.byAddress[address])
	}
	return ordered
}

// upOrExpected returns the addresses of the data services that are up or may come back, sorted.
func (c *clusterState) upOrExpected() []string {
	addresses := c.clocks.Addresses()
	for address := range c.expected {
		addresses = append(addresses, address)
	}

	slices.Sort(addresses)
	return slices.Compact(addresses)
}

func (c *clusterState) addService(dataService *plan.Service) {
	c.services = append(c.services, dataService)
	c.byAddress[dataService.Address] = dataService
}

// markDownExcept marks the data services that have not responded as down. It drops those that the
// plan should no longer wait for.
func (c *clusterState) markDownExcept(responding []string) {
	for _, dataService := range c.services {
		if !slices.Contains(responding, dataService.Address) {
			dataService.Down = true
		}
	}

	c.services = slices.DeleteFunc(c.services, func(dataService *plan.Service) bool {
		return c.isDead(dataService) && !c.hasWeight(dataService.Address)
	})
}

// isDead reports whether a data service is down, and is not expected to come back.
func (c *clusterState) isDead(dataService *plan.Service) bool {
	return dataService.Down && c.expected[dataService.Address] == nil
}

// responding returns the addresses of the data services that are not down.
func (c *clusterState) responding() []string {
	var addresses []string
	for _, dataService := range c.services {
		if !dataService.Down {
			addresses = append(addresses, dataService.Address)
		}
	}
	return addresses
}

// allRespond reports whether no data service is down.
func (c *clusterState) allRespond() bool {
	return len(c.responding()) == len(c.services)
}
