package main

import (
	"crypto/rand"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

const (
	smallFileSize      = 16 << 10
	volumePerSmallFile = 512 << 10 // the whole volume in small files would take minutes
	photoSize          = 3 * mib
)

// direction is what a job does with the files of its workload.
type direction string

const (
	upload   direction = "up"
	download direction = "down"
	resync   direction = "sync"  // finds that nothing has changed
	purge    direction = "purge" // deletes each version by its ID
)

// workload is a set of files, and the program that moves them. It has a job for each direction.
type workload struct {
	name       string
	program    string
	files      int64
	size       int64 // of each file, in bytes
	directions []direction
}

// workloads returns all workloads, for a volume in bytes. rclone sends a file in parts if it has
// more than 200 MiB.
func workloads(volume int64) []workload {
	smallFiles := max(1, volume/volumePerSmallFile)
	photos := max(1, volume/photoSize)
	upAndDown := []direction{upload, download}

	return []workload{
		{"small", rclone, smallFiles, smallFileSize, []direction{upload, download, resync}},
		{"versions", rclone, smallFiles, smallFileSize, []direction{upload, download, purge}},
		{"photos", rclone, photos, photoSize, upAndDown},
		{"large", rclone, 1, volume, upAndDown},
		{"restic", restic, photos, photoSize, upAndDown},
		{"aws", awsCLI, 1, volume, upAndDown},
	}
}

func (w workload) job(d direction) string { return w.name + "-" + string(d) }

// isVersioned reports whether the workload needs a bucket with versioning.
func (w workload) isVersioned() bool { return slices.Contains(w.directions, purge) }

func allJobs() (names []string) {
	for _, w := range workloads(0) {
		for _, d := range w.directions {
			names = append(names, w.job(d))
		}
	}
	return names
}

// parseJobs accepts "all", or names with commas between them.
func parseJobs(s string) ([]string, error) {
	if s == "all" {
		return allJobs(), nil
	}

	names := strings.Split(s, ",")
	for _, name := range names {
		if !slices.Contains(allJobs(), name) {
			return nil, fmt.Errorf("%q is not a job: there are %v", name, allJobs())
		}
	}
	return names, nil
}

// workloads returns the workloads that have a selected job.
func (o options) workloads() (list []workload) {
	for _, w := range workloads(o.volume) {
		selected := func(d direction) bool { return slices.Contains(o.jobs, w.job(d)) }
		if slices.ContainsFunc(w.directions, selected) {
			list = append(list, w)
		}
	}
	return list
}

// fileSet is a directory with files.
type fileSet struct {
	dir       string
	checksums map[string]uint32 // by the file's path in dir
	size      int64             // of all files, in bytes
}

// readFileSet returns the regular files in dir and below. Like rclone, it skips links.
func readFileSet(dir string) (fileSet, error) {
	files := fileSet{dir: dir, checksums: map[string]uint32{}}

	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		return files.add(name)
	})
	return files, err
}

func (s *fileSet) add(name string) error {
	f, err := os.Open(filepath.Join(s.dir, name))
	if err != nil {
		return err
	}
	defer f.Close() // nothing was written

	checksum := crc32.NewIEEE()
	size, err := io.Copy(checksum, f)
	if err != nil {
		return err
	}

	s.checksums[name] = checksum.Sum32()
	s.size += size
	return nil
}

// newFiles creates dir, and fills it with new files of random bytes.
func (w workload) newFiles(dir string) (fileSet, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return fileSet{}, err
	}

	for i := range w.files {
		name := fmt.Sprintf("file-%06d", i)
		if err := writeRandom(filepath.Join(dir, name), w.size); err != nil {
			return fileSet{}, err
		}
	}
	return readFileSet(dir)
}

// writeRandom creates a file. It syncs the file, because otherwise the kernel would write it during
// a job.
func writeRandom(path string, size int64) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	defer f.Close() // Sync reports a failed write

	if _, err := io.CopyN(f, rand.Reader, size); err != nil {
		return err
	}
	return f.Sync()
}

// verify returns an error unless dir has the same files, and no others.
func (s fileSet) verify(dir string) error {
	got, err := readFileSet(dir)
	if err != nil {
		return err
	}
	if len(got.checksums) != len(s.checksums) {
		return fmt.Errorf("downloaded %d files instead of %d", len(got.checksums), len(s.checksums))
	}

	for name, want := range s.checksums {
		if checksum, found := got.checksums[name]; !found || checksum != want {
			return fmt.Errorf("the download of %s differs from the original", name)
		}
	}
	return nil
}
