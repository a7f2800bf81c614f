package elastic

import (
	"strconv"
	"strings"
)

// clusterDetails returns the only node, the shards of a list of indices, and the blocks of all indices.
func (s *Server) clusterDetails(c *call) (any, error) {
	s.store.mu.Lock()
	defer s.store.mu.Unlock()

	routing := object{}
	for name := range strings.SplitSeq(c.PathValue("indices"), ",") {
		list, _ := s.store.resolve(name) // the real server skips a missing index too
		for _, x := range list {
			shards := object{}
			for n := range x.shards() {
				shards[strconv.Itoa(n)] = []object{{"state": "STARTED", "primary": true, "node": "embedded"}}
			}
			routing[x.name] = object{"shards": shards}
		}
	}

	blocks := object{}
	for name, x := range s.store.indices {
		if x.Blocked {
			blocks[name] = object{"8": object{"description": "index write (api)", "levels": []string{"write"}}}
		}
	}

	return object{
		"nodes":         object{"embedded": object{"name": "embedded", "transport_address": s.Addr()}},
		"metadata":      object{"cluster_coordination": object{"last_committed_config": []string{"embedded"}}},
		"routing_table": object{"indices": routing},
		"blocks":        object{"indices": blocks},
	}, nil
}
