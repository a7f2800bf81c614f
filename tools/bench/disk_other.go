//go:build !linux

package main

import "math"

// spread has no effect on systems other than Linux.
func spread(string) {}

// dirtyBytes returns 0: only Linux tells how much of a file has not reached the disk yet.
func dirtyBytes(string) int64 { return 0 }

// diskWritten returns NaN: only on Linux do we know which disk has a directory.
func diskWritten(string) float64 { return math.NaN() }
