package maintenance

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"gostore/common/files"
	"gostore/common/httpd"
)

// Nothing knows the size of a shard but its file, and a hard disk needs hours to look at ten million
// of them. Their names are hashes, so any of them are a fair sample for the others.
const (
	measureTime = 5 * time.Second // after that, the rest is estimated
	minSample   = 1000            // files
)

// footprint is the space that a data service's files take.
type footprint struct {
	DiskBytes  int64 `json:"diskBytes"`  // of the blocks, as du counts them
	FileBytes  int64 `json:"fileBytes"`  // the sum of the lengths
	IsEstimate bool  `json:"estimated"`  // from a sample
	Unreadable int   `json:"unreadable"` // files and directories that are left out
}

// Footprint serves GET /footprint/, which measures the shards in root, including those that are
// arriving or quarantined.
func Footprint(root string, dir *files.Dir) http.Handler {
	get := func(w http.ResponseWriter, r *http.Request) error {
		partitions, err := dir.AllPartitions()
		if err != nil {
			return err
		}

		result := measureRoot(r.Context(), root, partitions, time.Now().Add(measureTime))
		w.Header().Set("Content-Type", "application/json")
		return json.NewEncoder(w).Encode(result)
	}
	return httpd.Methods{http.MethodGet: get}
}

func measureRoot(ctx context.Context, root string, partitions []string, deadline time.Time) footprint {
	var total footprint
	for _, names := range [][]string{{"temp"}, {"quarantine"}, inObjects(partitions)} {
		s := sample{deadline: deadline}
		part := s.measure(ctx, root, names)

		total.DiskBytes += part.DiskBytes
		total.FileBytes += part.FileBytes
		total.IsEstimate = total.IsEstimate || part.IsEstimate
		total.Unreadable += part.Unreadable
	}
	return total
}

func inObjects(partitions []string) []string {
	var names []string
	for _, partition := range partitions {
		names = append(names, filepath.Join("objects", partition))
	}
	return names
}

// sample measures directories that have similar files.
type sample struct {
	deadline time.Time

	dirs       int   // that were listed
	dirBytes   int64 // of their own blocks
	measured   int   // files
	skipped    int   // files in those directories, after the deadline
	diskBytes  int64 // of the measured files
	fileBytes  int64
	unreadable int
}

// measure returns the footprint of some directories in root. It is incomplete if ctx is done.
func (s *sample) measure(ctx context.Context, root string, names []string) footprint {
	left := len(names)
	for _, name := range names {
		if s.isEnough() || ctx.Err() != nil {
			break
		}
		s.noteError(s.addDir(filepath.Join(root, name)))
		left--
	}

	perDir := float64(s.dirs+left) / float64(max(s.dirs, 1))
	perFile := float64(s.measured+s.skipped) / float64(max(s.measured, 1))
	return footprint{
		DiskBytes:  int64(perDir * (float64(s.dirBytes) + perFile*float64(s.diskBytes))),
		FileBytes:  int64(perDir * perFile * float64(s.fileBytes)),
		IsEstimate: left > 0 || s.skipped > 0,
		Unreadable: s.unreadable,
	}
}

func (s *sample) isEnough() bool {
	return s.measured >= minSample && time.Now().After(s.deadline)
}

func (s *sample) addDir(path string) error {
	const batch = 1024 // names

	dir, err := os.OpenFile(path, os.O_RDONLY|syscall.O_DIRECTORY, 0)
	if err != nil {
		return err
	}
	defer dir.Close() // opened for reading

	info, err := dir.Stat()
	if err != nil {
		return err
	}
	s.dirs++
	s.dirBytes += blockBytes(info)

	for {
		entries, err := dir.ReadDir(batch)
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}

		for _, entry := range entries {
			s.noteError(s.addFile(entry))
		}
	}
}

func (s *sample) addFile(entry fs.DirEntry) error {
	if s.isEnough() {
		s.skipped++
		return nil
	}

	info, err := entry.Info()
	if err != nil {
		return err
	}
	s.measured++
	s.diskBytes += blockBytes(info)
	s.fileBytes += info.Size()
	return nil
}

// noteError ignores what has been removed meanwhile.
func (s *sample) noteError(err error) {
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.unreadable++
	}
}

func blockBytes(info fs.FileInfo) int64 {
	const blockSize = 512 // of stat(2), on every file system
	return info.Sys().(*syscall.Stat_t).Blocks * blockSize
}
