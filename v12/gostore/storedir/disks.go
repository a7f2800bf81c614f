package storedir

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"gostore/chapter12/rs"
)

// Disks returns the roots of the data services.
func (d *Dir) Disks() []string {
	var roots []string
	for number := 1; number <= rs.Shards; number++ {
		roots = append(roots, filepath.Join(d.Path, "disks", strconv.Itoa(number)))
	}
	return roots
}

// RepairStoreIDs rewrites each damaged file "store" in a locked directory, and returns their paths.
// With such a file, a disk would belong to another store, and stay down forever.
//
// The file "counter" of a disk names its store too. So a file is damaged if it contradicts that
// one, and another disk confirms it. A disk that does come from another store is left alone.
func (d *Dir) RepairStoreIDs() (repaired []string, err error) {
	var storeIDs []string
	for _, root := range d.Disks() {
		storeIDs = append(storeIDs, readLine(filepath.Join(root, "store")))
	}

	var errs []error
	for i, root := range d.Disks() {
		_, inCounter, _ := strings.Cut(readLine(filepath.Join(root, "counter")), " ")
		if inCounter == "" || inCounter == storeIDs[i] || !slices.Contains(storeIDs, inCounter) {
			continue
		}

		path := filepath.Join(root, "store")
		repaired = append(repaired, path)
		errs = append(errs, writePrivate(path, inCounter+"\n"))
	}
	return repaired, errors.Join(errs...)
}

// readLine returns "" for a file that cannot be read.
func readLine(path string) string {
	content, _ := os.ReadFile(path)
	return strings.TrimSpace(string(content))
}
