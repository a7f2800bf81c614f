package cluster

import (
	"os"
	"strconv"
)

// HasOwnProc reports whether /proc/PID describes the process that we know by that ID. macOS has no
// /proc, and a PID namespace may have that of its parent, where the same IDs belong to other
// processes.
func HasOwnProc() bool {
	self, err := os.Readlink("/proc/self")
	return err == nil && self == strconv.Itoa(os.Getpid())
}
