package main

import (
	"context"
	"maps"
	"slices"
	"time"

	"gostore/chapter12/apiservice/placement"
	"gostore/chapter12/maintenance/plan"
	"gostore/chapter12/rs"
	"gostore/common/hash"
)

// survey is what a pass knows about the data services. The plan and the report both start from it.
type survey struct {
	up        clocks // when the pass began
	services  []*plan.Service
	byAddress map[string]*plan.Service
	expected  map[string]*time.Time // those that the plan waits for if they are down
	damaged   damaged
	corrupt   int64 // files found so far
	ofMap     *placement.Map
	members   map[string]placement.Change // by address; from the heartbeat, or else from the map
	isMapOld  bool
	used      map[string]int64 // bytes, by address
}

// survey asks the data services about their state.
func (e *executor) survey(ctx context.Context) (s *survey, err error) {
	last := e.state.get()
	s = &survey{byAddress: map[string]*plan.Service{}, expected: last.expected(e.deadAge)}
	s.damaged, s.corrupt = last.Damaged, last.Corrupt
	if s.up, err = readClocks(ctx, e.dataServices.Live, e.dataClient); err != nil {
		return s, err
	}
	all := slices.AppendSeq(s.up.addresses(), maps.Keys(s.expected))
	slices.Sort(all)
	canDelete := askAll(s.up.addresses(), func(address string) (bool, error) {
		return true, e.dataClient.MayRemove(ctx, address, "unused")
	})
	s.used = askAll(s.up.addresses(), func(address string) (int64, error) { return e.dataClient.Used(ctx, address) })
	for _, address := range slices.Compact(all) {
		d := &plan.Service{Address: address, Free: e.dataServices.Free(address)}
		d.CanDelete = canDelete[address] && last.RolledBack == ""
		s.services, s.byAddress[address] = append(s.services, d), d
	}
	s.addMap(e.dataServices)
	s.keep(s.up.addresses())
	return s, nil
}

// keep marks all data services as down except those that have responded. It drops those that are down for good.
func (s *survey) keep(responding []string) {
	s.services = slices.DeleteFunc(s.services, func(d *plan.Service) bool {
		d.Down = d.Down || !slices.Contains(responding, d.Address)
		return s.isGone(d) && s.ofMap.Member(s.members[d.Address].ID).Weight == 0
	})
}

func (s *survey) isGone(d *plan.Service) bool { return d.Down && s.expected[d.Address] == nil }

// responding returns the addresses of the data services that are not down.
func (s *survey) responding() (addresses []string) {
	for _, d := range s.services {
		if !d.Down {
			addresses = append(addresses, d.Address)
		}
	}
	return addresses
}

// ordered returns the data services in the order in which a PUT would choose them for a blob.
func (s *survey) ordered(blob hash.Hash) (services []*plan.Service) {
	var all []placement.Change
	for _, d := range s.services {
		all = append(all, s.members[d.Address])
	}
	for _, address := range placement.NewOrder(blob, placement.Locations{}, all).Addresses {
		services = append(services, s.byAddress[address])
	}
	return services
}

// facts returns what the plan needs to know about a blob of size bytes.
func (s *survey) facts(b blob, size int64) *job {
	j := &job{hash: b.hash, Blob: plan.Blob{Layout: rs.NewLayout(size), Files: make([]plan.File, 0, len(b.shards))}}
	corrupt := s.damaged[b.hash.Hex()]
	for _, f := range b.shards {
		if on := s.byAddress[f.address]; !on.Down && !j.IsPadding(f.number) { // padding: the metadata has a wrong size
			isCorrupt := slices.Contains(corrupt, damagedFile{f.number, f.address})
			j.Files = append(j.Files, plan.File{Shard: f.number, On: on, Corrupt: isCorrupt})
		}
	}
	j.Homes = s.homes(j)
	return j
}

// since reports whether anything has changed since a survey, and how much of that may be a failure: data services that
// have stopped or restarted, and files that were found corrupt.
func (e *executor) since(ctx context.Context, s *survey) (failures int, changed bool) {
	now, _ := readClocks(ctx, e.dataServices.Live, e.dataClient) // after an error, none is known to be up
	failures = s.up.stopped(now) + int(max(e.state.get().Corrupt-s.corrupt, 0))
	return failures, failures > 0 || len(now) != len(s.up) || len(now) > 0 && e.dataServices.Map() != s.ofMap
}

func (e *executor) hasChanged(ctx context.Context, s *survey) bool {
	_, changed := e.since(ctx, s)
	return changed
}
