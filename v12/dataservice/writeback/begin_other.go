//go:build !linux || arm

package writeback

import "os"

// begin does nothing: the fsync writes everything.
func begin(*os.File) {}
