package elastic

import (
	"gostore/common/files"
)

// diskSettings says that this server has no watermarks: it writes until its disk is full.
func (s *Server) diskSettings(*call) (any, error) {
	return object{"defaults": object{"cluster.routing.allocation.disk.threshold_enabled": "false"}}, nil
}

// diskStats measures the file system of the index.
func (s *Server) diskStats(*call) (any, error) {
	space, err := files.SpaceAt(s.lock.Name())
	if err != nil {
		return nil, err
	}

	disk := object{
		"total_in_bytes":     space.Size,
		"free_in_bytes":      space.Size - space.Used,
		"available_in_bytes": space.Available,
	}
	node := object{"name": "embedded", "roles": []string{"data", "master"}, "fs": object{"data": []object{disk}}}
	return object{"nodes": object{"embedded": node}}, nil
}
