package main

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"gostore/chapter11/apiservice/members"
	"gostore/chapter11/apiservice/placement"
	"gostore/chapter11/maintenance/plan"
	"gostore/chapter11/rs"
	"gostore/common/metrics"
)

// addMap adds the map, and what the heartbeats say about weights and domains.
func (s *survey) addMap(from *members.Members) {
	s.ofMap, s.members = from.Map(), map[string]placement.Change{}
	for _, m := range s.ofMap.Members() {
		if s.members[m.Address] = m; s.byAddress[m.Address] == nil && m.Weight > 0 { // silent, but not given up
			s.byAddress[m.Address] = &plan.Service{Address: m.Address}
			s.services = append(s.services, s.byAddress[m.Address])
		}
	}
	for _, d := range s.services {
		if beat := from.Last(d.Address); beat.ID != "" || s.members[d.Address].ID == "" {
			s.members[d.Address], d.Retiring = beat.Change, beat.IsRetiring()
			s.isMapOld = s.isMapOld || beat.Differs(s.ofMap.Member(beat.ID))
		}
		d.Domain = cmp.Or(s.members[d.Address].Domain, d.Address)
	}
}

// homes returns the homes of a blob's shards. A disk that was replaced, or is down for good, is not a home.
func (s *survey) homes(j *job) (homes [rs.Shards]*plan.Service) {
	for shard, home := range s.ofMap.Homes(j.hash) {
		d := s.byAddress[home.Address]
		if d != nil && s.members[d.Address].ID == home.ID && !s.isGone(d) && !j.IsPadding(shard) {
			homes[shard] = d
		}
	}
	return homes
}

// balance is what the latest pass has counted about homes and failure domains.
type balance struct {
	DomainMayFail bool                          `json:"domainMayFail"` // any one, and all blobs stay readable
	AtHome        bool                          `json:"atHome"`        // redundant, and every shard is only at home
	Moving        int64                         `json:"moving"`        // blobs of which that is not true
	MoveSeconds   int64                         `json:"moveSeconds"`   // for the next step of each, at MOVE_RATE
	Blocked       string                        `json:"blocked"`       // why some cannot move, or ""
	Domains       map[string]metrics.StopSafety `json:"domains"`       // those that have a name
}

func newBalance(s *survey) balance {
	b := balance{DomainMayFail: true, Domains: map[string]metrics.StopSafety{}}
	for _, m := range s.members {
		if m.Domain != m.ID {
			b.Domains[m.Domain] = metrics.StopSafety{CanStop: true, CanRemove: true}
		}
	}
	return b
}

func (b *balance) add(j *job) {
	if b.DomainMayFail = b.DomainMayFail && j.safety.Domain; j.action != plan.Nothing {
		b.Moving++
	}
	for _, f := range j.Files {
		if d, isNamed := b.Domains[f.On.Domain]; isNamed {
			inDomain := func(other plan.File) bool { return other.On.Domain == f.On.Domain }
			b.Domains[f.On.Domain] = j.restrict(d, j.safety.Domain, inDomain)
		}
	}
}

// concludeBalance completes the census after the last blob, for moves at rate bytes per second.
func (t *tally) concludeBalance(rate int64) {
	var blocked []string
	usable := t.ofMap.Usable()
	for _, address := range slices.Sorted(maps.Keys(t.members)) {
		m, u, d := t.members[address], t.DataServices[address], t.byAddress[address]
		switch {
		case d != nil && d.Down && t.ofMap.Member(m.ID).Weight == 0: // it has left, or moved to another address
			delete(t.DataServices, address)
			continue
		case d == nil || d.Down:
			u.State, u.CanStop, u.CanRemove, blocked = "down", true, t.Redundant, append(blocked, address+" is down")
		case d.Retiring && u.Shards == 0:
			u.State = "empty"
		case d.Retiring:
			if u.State = "retiring"; u.Shards == u.Orphans {
				blocked = append(blocked, address+" has only orphans left, and waits for the collector")
			}
		}
		u.Domain, u.Weight, u.Usable = m.Domain, m.Weight, usable[m.ID]
		if t.DataServices[address] = u; !u.CanRemove && m.Domain != m.ID {
			t.Domains[m.Domain] = metrics.StopSafety{CanStop: t.Domains[m.Domain].CanStop}
		}
	}
	for _, p := range t.Problems {
		if p.isStuck {
			blocked = append(blocked, strings.TrimPrefix(p.Address+": "+p.Reason, ": "))
		}
	}
	if t.isMapOld {
		blocked = append(blocked, "the map is not up to date")
	}
	t.Blocked, t.AtHome = strings.Join(blocked, "; "), t.Redundant && t.Moving == 0 && len(blocked) == 0
	t.MoveSeconds = t.seconds(plan.Copy, rate) + t.seconds(plan.Remove, rate)
}
