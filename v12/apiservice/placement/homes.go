package placement

import (
	"encoding/binary"
	"math"
	"slices"

	"gostore/chapter12/rs"
	"gostore/common/hash"
)

// MaxPerDomain is how many shards of a blob a failure domain gets if there are enough domains: as many as the blob
// can lose.
const MaxPerDomain = rs.ParityShards

// Homes returns the data service that should hold each shard of a blob. With fewer than six members, some are empty.
//
// A blob has six slots, one per shard. Homes replays the history of the store: a data service that joins may win a
// slot, and one that leaves passes its slot on. Nobody else changes slots, so an event moves at most one shard.
func (m *Map) Homes(blob hash.Hash) (homes [rs.Shards]Change) {
	s := slots{blob: binary.BigEndian.Uint64(blob[:])}
	for now := range m.events {
		if e := &m.events[now]; e.leaves {
			s.leave(e, now)
		} else if e.mayExceed(s.blob, s.lowest) || s.crowded && s.isUnderLimit(e.member) {
			s.join(e.member)
		}
	}
	for i, slot := range s.all {
		if slot.member != nil { // rotated, or the first data service of a store would hold every shard 0
			homes[(uint64(i)+s.blob%rs.Shards)%rs.Shards] = *slot.Change
		}
	}
	return homes
}

// score returns a random number that depends only on the data service and the blob. A data service has the highest
// score of all with a probability that is proportional to its weight. This is weighted rendezvous hashing
// (Schindelhauer and Schomaker, 2005).
func (m *member) score(blob uint64) float64 {
	return m.weight / -math.Log(m.draw(blob))
}

// mayExceed is a shortcut that saves most logarithms: since −ln x ≥ 1 − x, a score is at most weight / (1 − x).
func (m *member) mayExceed(blob uint64, score float64) bool { return m.weight > score*(1-m.draw(blob)) }

// draw hashes the data service and the blob to a number between 0 and 1, with the last step of SplitMix64.
func (m *member) draw(blob uint64) float64 {
	x := m.key ^ blob
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return float64(int64(x>>11|1)) / (1 << 53)
}

// slot is the place for one shard. If it is free, member is nil and score is 0.
type slot struct {
	*member
	score float64
}

// slots are the slots of one blob.
type slots struct {
	blob    uint64 // the first bytes of its hash
	all     [rs.Shards]slot
	lowest  float64 // of all scores
	crowded bool    // a domain has more than MaxPerDomain slots
}

// join gives a new member a free slot, or lets it compete with the six that have one.
func (s *slots) join(m *member) {
	seven := [...]slot{s.all[0], s.all[1], s.all[2], s.all[3], s.all[4], s.all[5], {m, m.score(s.blob)}}
	if i := loser(seven[:]); i < rs.Shards {
		s.give(i, seven[rs.Shards])
	}
}

// loser returns which of seven candidates gets no slot: the first free slot, or else the candidate with the lowest
// score. If some domains have more than MaxPerDomain candidates, the loser is one of theirs.
func loser(seven []slot) int {
	if free := slices.IndexFunc(seven, func(c slot) bool { return c.member == nil }); free >= 0 {
		return free
	}
	worst, worstIsCrowded := 0, false
	for i, c := range seven {
		isCrowded := inDomain(seven, c.domain) > MaxPerDomain
		if isCrowded && !worstIsCrowded || isCrowded == worstIsCrowded && c.score < seven[worst].score {
			worst, worstIsCrowded = i, isCrowded
		}
	}
	return worst
}

// leave frees the slot of a member that leaves in event number now, and passes it on. It goes to the highest score
// among the members at that time whose domain is under its limit, or among all if there is none.
func (s *slots) leave(e *event, now int) {
	i := s.of(e.member)
	if i < 0 {
		return
	}
	s.all[i] = slot{}
	best, fits := slot{}, false
	for _, m := range e.others {
		mayWin := m.mayExceed(s.blob, best.score) || !fits && s.isUnderLimit(m)
		if !mayWin || m.left > 0 && m.left <= now || s.of(m) >= 0 {
			continue
		}
		underLimit, score := s.isUnderLimit(m), m.score(s.blob)
		if underLimit && !fits || underLimit == fits && score > best.score {
			best, fits = slot{m, score}, underLimit
		}
	}
	s.give(i, best)
}

func (s *slots) give(i int, to slot) {
	s.all[i], s.lowest, s.crowded = to, to.score, false
	for _, c := range s.all {
		s.lowest = min(s.lowest, c.score)
		s.crowded = s.crowded || c.member != nil && inDomain(s.all[:], c.domain) > MaxPerDomain
	}
}

// of returns the slot of a member, or −1.
func (s *slots) of(m *member) int {
	return slices.IndexFunc(s.all[:], func(c slot) bool { return c.member == m })
}

func (s *slots) isUnderLimit(m *member) bool { return inDomain(s.all[:], m.domain) < MaxPerDomain }

func inDomain(all []slot, domain uint64) (n int) {
	for _, c := range all {
		if c.member != nil && c.domain == domain {
			n++
		}
	}
	return n
}
