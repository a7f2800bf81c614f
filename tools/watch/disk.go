package watch

import (
	"os"
	"path/filepath"
	"time"
)

const (
	diskInterval = 2 * time.Second // between two measurements of a disk
	maxFiles     = 5000            // counted per directory
)

// disk describes the files in a STORE_ROOT.
type disk struct {
	Files int   `json:"files"` // in objects/
	Bytes int64 `json:"bytes"` // their total size
	More  bool  `json:"more"`  // there may be more files than were counted
	// Others counts the files in each other directory that is not empty, such as temp and quarantine.
	Others map[string]int `json:"others,omitempty"`
	at     time.Time
}

// disks caches the state of the disks, by STORE_ROOT.
type disks map[string]*disk

func (d disks) of(root string) *disk {
	if known := d[root]; known == nil || time.Since(known.at) > diskInterval {
		d[root] = measure(root)
	}
	return d[root]
}

// measure counts files and bytes. Directories that cannot be read count as empty.
func measure(root string) *disk {
	found := &disk{at: time.Now(), Others: map[string]int{}}
	dirs, _ := list(root)
	for _, dir := range dirs {
		if !dir.IsDir() {
			continue
		}
		files, more := list(filepath.Join(root, dir.Name()))
		switch {
		case dir.Name() == "objects":
			files = inPartitions(filepath.Join(root, "objects"), files)
			found.Files, found.Bytes, found.More = len(files), totalSize(files), more || len(files) == maxFiles
		case len(files) > 0:
			found.Others[dir.Name()] = len(files)
		}
	}
	return found
}

// inPartitions replaces the directories among the entries of objects/ with their files. It returns at most maxFiles.
func inPartitions(objects string, entries []os.DirEntry) (files []os.DirEntry) {
	for _, entry := range entries {
		found := []os.DirEntry{entry}
		if entry.IsDir() {
			found, _ = list(filepath.Join(objects, entry.Name()))
		}
		if files = append(files, found...); len(files) >= maxFiles {
			return files[:maxFiles]
		}
	}
	return files
}

func totalSize(files []os.DirEntry) (size int64) {
	for _, file := range files {
		if info, err := file.Info(); err == nil {
			size += info.Size()
		}
	}
	return size
}

// list returns the first maxFiles files of a directory, and whether there may be more.
func list(dir string) (entries []os.DirEntry, more bool) {
	f, err := os.Open(dir)
	if err != nil {
		return nil, false
	}
	defer f.Close()                  // ignore the error: the directory was only read
	entries, _ = f.ReadDir(maxFiles) // returns an error for an empty directory
	return entries, len(entries) == maxFiles
}
