package elastic

import (
	"strconv"
	"strings"
)

// The values of filter_path that clusterDetails knows. Releases before 2.0 send the first.
const (
	withoutDurability = "nodes,metadata.cluster_coordination,routing_table,blocks"
	withDurability    = withoutDurability + ",metadata.indices.*.settings.index.translog.durability"
)

// clusterDetails returns the only node, the shards and durability of a list of indices, and the blocks of all indices.
func (s *Server) clusterDetails(c *call) (any, error) {
	s.store.mu.Lock()
	defer s.store.mu.Unlock()

	routing := object{}
	settings := object{}
	for name := range strings.SplitSeq(c.PathValue("indices"), ",") {
		list, _ := s.store.resolve(name) // the real server skips a missing index too
		for _, x := range list {
			shards := object{}
			for n := range x.shards() {
				primary := object{"state": "STARTED", "primary": true, "node": "embedded"}
				if x.Unassigned {
					primary = object{"state": "UNASSIGNED", "primary": true, "node": nil}
				}
				shards[strconv.Itoa(n)] = []object{primary}
			}
			routing[x.name] = object{"shards": shards}

			if x.Durability != "" {
				translog := object{"durability": x.Durability}
				settings[x.name] = object{"settings": object{"index": object{"translog": translog}}}
			}
		}
	}

	blocks := object{}
	for name, x := range s.store.indices {
		if x.Blocked {
			blocks[name] = object{"8": object{"description": "index write (api)", "levels": []string{"write"}}}
		}
	}

	metadata := object{"cluster_coordination": object{"last_committed_config": []string{"embedded"}}}
	if len(settings) > 0 && c.query.Get("filter_path") == withDurability {
		metadata["indices"] = settings
	}

	return object{
		"nodes":         object{"embedded": object{"name": "embedded", "transport_address": s.Addr()}},
		"metadata":      metadata,
		"routing_table": object{"indices": routing},
		"blocks":        object{"indices": blocks},
	}, nil
}
