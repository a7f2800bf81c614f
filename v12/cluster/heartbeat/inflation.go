package heartbeat

import "gostore/chapter12/cluster/placement"

// IsInflatedIn reports whether member has the weight that a release before 2.0 gave this disk by
// mistake.
func (b Beat) IsInflatedIn(member placement.Change) bool {
	if b.Inflation <= 1 || b.hasAbout(member.Weight) {
		return false
	}
	return b.hasAbout(b.Deflate(member.Weight))
}

// Deflate divides a weight by the Inflation, which must be positive. Only a weight of 0 becomes 0.
func (b Beat) Deflate(weight int64) int64 {
	if weight == 0 {
		return 0
	}
	return max(weight/b.Inflation, 1)
}
