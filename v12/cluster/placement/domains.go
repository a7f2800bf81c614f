package placement

import "gostore/chapter12/rs"

// ExceedsDomainLimit reports whether a failure domain has more shards than a blob can lose.
func (o Order) ExceedsDomainLimit(locations Locations) bool {
	for _, address := range locations {
		if address != "" && o.countInDomain(locations[:], o.domains[address]) > MaxPerDomain {
			return true
		}
	}
	return false
}

// HasDomains reports whether there are enough failure domains for blobs to survive the loss of one.
func (m *Map) HasDomains() bool {
	domains := map[string]bool{}
	for _, member := range m.Members() {
		domains[member.Domain] = true
	}
	return len(domains)*MaxPerDomain >= rs.Shards
}
