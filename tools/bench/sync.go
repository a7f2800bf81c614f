package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

const (
	syncProbes = 5 // the median counts, because the kernel may write pages back at any time
	probeSize  = mib
)

// checkSync finds out whether a store writes an object to disk before it acknowledges the PUT, and adds the answer to
// its description. If it does not, the object's bytes are still dirty in the page cache of the files under dir.
func (t *target) checkSync(ctx context.Context, dir string) error {
	if !showsDirtyPages(dir) {
		t.about += "; cannot tell whether it syncs"
		return nil
	}
	var left []float64
	for i, b := range newBodies(false).make(syncProbes, probeSize) {
		before := dirtyBytesUnder(dir)
		if err := t.client.put(ctx, fmt.Sprintf("sync-%d", i), b); err != nil {
			return fmt.Errorf("check whether %s syncs: %w", t.name, err)
		}
		left = append(left, float64(dirtyBytesUnder(dir)-before))
	}
	if dirty := median(left); dirty > probeSize/dataShards/2 { // more than logs need, less than one shard
		t.about += fmt.Sprintf("; **does not sync**: a PUT of %s leaves %.1f MiB unwritten", sizeText(probeSize), dirty/mib)
	} else {
		t.about += "; syncs"
	}
	return nil
}

// showsDirtyPages reports whether a file in dir is dirty before an fsync and clean after it. Old kernels and some file
// systems do not tell.
func showsDirtyPages(dir string) bool {
	f, err := os.CreateTemp(dir, "sync-") // removed with dir
	if err != nil {
		return false
	}
	_, err = f.WriteString("dirty")
	before := dirtyBytes(f.Name())
	return errors.Join(err, f.Sync(), f.Close()) == nil && before > 0 && dirtyBytes(f.Name()) == 0
}

func dirtyBytesUnder(dir string) (sum int64) {
	_ = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() { // a running store removes files at any time
			sum += dirtyBytes(path)
		}
		return nil
	})
	return sum
}
