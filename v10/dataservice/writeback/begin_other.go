//go:build !linux || arm

package writeback

import "os"

// beginWriteback does nothing: the fsync writes everything.
func beginWriteback(*os.File) {}
