package placement

import (
	"encoding/binary"
	"math"

	"gostore/chapter12/rs"
	"gostore/common/hash"
)

// MaxPerDomain is how many shards of a blob a failure domain gets if there are enough domains: as
// many as the blob can lose.
// A failure domain is a group of data services that may fail together, such as a rack.
const MaxPerDomain = rs.ParityShards

// Homes returns the data service that should hold each shard of a blob. With fewer than six
// members, some entries are the zero Change.
//
// A blob has six slots, one per shard. Homes replays the history of the store: a data service that
// joins may win a slot, and one that leaves passes its slot on. Nobody else changes slots, so an
// event moves at most one shard.
func (m *Map) Homes(blobHash hash.Hash) [rs.Shards]Change {
	s := slots{blobKey: keyOf(blobHash)}
	for now := range m.events {
		e := &m.events[now]
		if e.leaves {
			s.leave(e, now)
			continue
		}

		// Most newcomers cannot win a slot. Skipping them saves time, and gives the same result.
		mayWinByScore := e.mayExceed(s.blobKey, s.lowest)
		mayWinByDomain := s.crowded && s.isUnderLimit(e.member)
		if mayWinByScore || mayWinByDomain {
			s.join(e.member)
		}
	}

	// Rotate the slots, or the first data service of a store would hold every shard 0.
	rotation := int(s.blobKey % rs.Shards)
	var homes [rs.Shards]Change
	for i, slot := range s.all {
		if slot.member != nil {
			shard := (i + rotation) % rs.Shards
			homes[shard] = *slot.Change
		}
	}
	return homes
}

// keyOf returns the first eight bytes of a blob's hash as a number.
func keyOf(blobHash hash.Hash) uint64 {
	return binary.BigEndian.Uint64(blobHash[:])
}

// score returns a random number that depends only on the data service and the blob. A data service
// has the highest score of all with a probability that is proportional to its weight. This is
// weighted rendezvous hashing (Schindelhauer and Schomaker, 2005).
func (m *member) score(blobKey uint64) float64 {
	return m.weight / -math.Log(m.draw(blobKey))
}

// mayExceed returns false only if the member's score is not above the given one. It is a shortcut
// that saves most logarithms: since −ln x ≥ 1 − x, a score is at most weight / (1 − x).
func (m *member) mayExceed(blobKey uint64, score float64) bool {
	return m.weight > score*(1-m.draw(blobKey))
}

// draw hashes the data service and the blob to a number between 0 and 1, with the last step of
// SplitMix64.
func (m *member) draw(blobKey uint64) float64 {
	x := m.key ^ blobKey
	x = (x ^ (x >> 30)) * 0xbf58476d1ce4e5b9
	x = (x ^ (x >> 27)) * 0x94d049bb133111eb

	// Keep as many bits as a float64 has. Set the lowest, so that the result is never 0.
	const floatBits = 53
	x = (x >> (64 - floatBits)) | 1
	return float64(int64(x)) / (1 << floatBits)
}

// slot is the place for one shard. If it is free, member is nil and score is 0.
type slot struct {
	*member
	score float64
}

// slots are the slots of one blob.
type slots struct {
	blobKey uint64 // the first bytes of its hash
	all     [rs.Shards]slot
	lowest  float64 // the lowest score of all slots
	crowded bool    // a domain has more than MaxPerDomain slots
}

// join gives a new member a free slot, or lets it compete with the six that have one.
func (s *slots) join(m *member) {
	newcomer := slot{member: m, score: m.score(s.blobKey)}

	var candidates [rs.Shards + 1]slot
	copy(candidates[:], s.all[:])
	candidates[rs.Shards] = newcomer

	if i := loser(candidates[:]); i < rs.Shards {
		s.give(i, newcomer)
	}
}

// loser returns the index of the candidate to drop, out of six slots and a newcomer: the first free
// slot, or else the candidate with the lowest score. If some domains have more than MaxPerDomain
// candidates, only their scores are compared.
func loser(candidates []slot) int {
	for i, candidate := range candidates {
		if candidate.member == nil {
			return i
		}
	}

	worst := 0
	worstIsCrowded := false
	for i, candidate := range candidates {
		isCrowded := countInDomain(candidates, candidate.domain) > MaxPerDomain
		if worstIsCrowded && !isCrowded {
			continue
		}

		isFirstCrowded := isCrowded && !worstIsCrowded
		if isFirstCrowded || candidate.score < candidates[worst].score {
			worst = i
			worstIsCrowded = isCrowded
		}
	}
	return worst
}

// leave frees the slot of a member that leaves in event e, and passes it on. Of the members at that
// time that have no slot, the one with the highest score gets it. Members whose domain is under its
// limit come before all others. now is the position of e in the history.
func (s *slots) leave(e *event, now int) {
	freed := s.indexOf(e.member)
	if freed < 0 {
		return
	}
	s.all[freed] = slot{}

	var best slot
	bestIsUnderLimit := false
	for _, m := range e.others {
		winsByDomain := !bestIsUnderLimit && s.isUnderLimit(m)
		if !winsByDomain && !m.mayExceed(s.blobKey, best.score) {
			continue // it cannot win, so save the time for its exact score
		}

		hasLeft := m.leftAt > 0 && m.leftAt <= now
		hasSlot := s.indexOf(m) >= 0
		if hasLeft || hasSlot {
			continue
		}

		isUnderLimit := s.isUnderLimit(m)
		if bestIsUnderLimit && !isUnderLimit {
			continue
		}

		score := m.score(s.blobKey)
		if winsByDomain || score > best.score {
			best = slot{member: m, score: score}
			bestIsUnderLimit = isUnderLimit
		}
	}

	s.give(freed, best)
}

// give puts the winner into slot i, and updates lowest and crowded.
func (s *slots) give(i int, winner slot) {
	s.all[i] = winner

	s.lowest = winner.score
	s.crowded = false
	for _, slot := range s.all {
		s.lowest = min(s.lowest, slot.score)
		if slot.member != nil && countInDomain(s.all[:], slot.domain) > MaxPerDomain {
			s.crowded = true
		}
	}
}

// indexOf returns the number of a member's slot, or -1 if it has none.
func (s *slots) indexOf(m *member) int {
	for i := range s.all {
		if s.all[i].member == m {
			return i
		}
	}
	return -1
}

// isUnderLimit reports whether the member's failure domain may have another slot.
func (s *slots) isUnderLimit(m *member) bool {
	return countInDomain(s.all[:], m.domain) < MaxPerDomain
}

// countInDomain returns how many of the slots belong to members of a failure domain.
func countInDomain(all []slot, domain uint64) int {
	n := 0
	for _, slot := range all {
		if slot.member != nil && slot.domain == domain {
			n++
		}
	}
	return n
}
