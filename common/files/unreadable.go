package files

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
)

// Until chapter 11, a partition that cannot be read makes its whole disk unusable. Chapter 12 finds
// such partitions with the functions in this file, and goes on without them.

// ErrUnreadable marks an error that concerns only one partition.
var ErrUnreadable = errors.New("the partition cannot be read")

// AllPartitions is like Partitions, but also returns those that are skipped or cannot be read. A
// file or a broken link in the place of a directory counts too: it must not look like an empty one.
func (d *Dir) AllPartitions() ([]string, error) {
	var partitions []string
	for _, name := range d.possiblePartitions() {
		_, err := os.Lstat(filepath.Join(d.objects, name))
		if !errors.Is(err, os.ErrNotExist) {
			partitions = append(partitions, name)
		}
	}

	if err := d.CheckRoot(); err != nil {
		return nil, err
	}
	return partitions, nil
}

// CheckPartition is CheckDir for a partition. It returns ErrGone if the whole root is gone.
func (d *Dir) CheckPartition(partition string) error {
	err := CheckDir(filepath.Join(d.objects, partition))
	if err == nil {
		return nil
	}

	if rootErr := d.CheckRoot(); rootErr != nil {
		return rootErr
	}
	return err
}

// CheckDir returns an error unless the process can open the directory at path, and look up names in
// it. It is quick, because it reads no names. The error is fs.ErrNotExist only if nothing at all
// has that path.
func CheckDir(path string) error {
	// Without O_DIRECTORY, opening a FIFO would wait for a writer.
	dir, err := os.OpenFile(path, os.O_RDONLY|syscall.O_DIRECTORY, 0)
	if errors.Is(err, os.ErrNotExist) && isLink(path) {
		return fmt.Errorf("%s is a link whose target is missing", path)
	}
	if err != nil {
		return err
	}
	defer dir.Close() // opened for reading

	// A lookup needs a permission of its own, and uses the directory's index.
	_, err = os.Lstat(filepath.Join(path, "any-name"))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	return err
}

func isLink(path string) bool {
	_, err := os.Readlink(path)
	return err == nil
}

// SetSkipped says whether Partitions leaves a partition out. A skipped partition is not synced or
// followed, and does not make the disk count as read-only. Store no file in it.
func (d *Dir) SetSkipped(partition string, skipped bool) {
	if number, ok := partitionOf(partition); ok {
		d.partitions[number].skipped.Store(skipped)
	}
}

// UseExistingPartitions is like UsePartitions, but moves no files. So it need not list objects/.
func (d *Dir) UseExistingPartitions() error {
	d.partitioned = true
	return d.syncMoves()
}
