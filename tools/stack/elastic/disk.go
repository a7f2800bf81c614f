package elastic

import (
	"path/filepath"
	"syscall"
)

// diskSettings says that this server has no watermarks: it writes until its disk is full.
func (s *Server) diskSettings(*call) (any, error) {
	return object{"defaults": object{"cluster.routing.allocation.disk.threshold_enabled": "false"}}, nil
}

// diskStats measures the file system of the log.
func (s *Server) diskStats(*call) (any, error) {
	var fs syscall.Statfs_t
	if err := syscall.Statfs(filepath.Dir(s.store.log.file.Name()), &fs); err != nil {
		return nil, err
	}

	blockSize := uint64(fs.Bsize)
	disk := object{
		"total_in_bytes":     fs.Blocks * blockSize,
		"free_in_bytes":      fs.Bfree * blockSize,
		"available_in_bytes": fs.Bavail * blockSize,
	}
	node := object{"name": "embedded", "roles": []string{"data", "master"}, "fs": object{"data": []object{disk}}}
	return object{"nodes": object{"embedded": node}}, nil
}
